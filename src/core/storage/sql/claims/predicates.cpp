// The conditions that all dialects share.
#include "core/storage/sql/claims/predicates.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/claims/custom_sql.hpp"
#include "core/storage/sql/states/job_view.hpp"
#include "core/storage/sql/states/unique_slots.hpp"

#include <algorithm>

namespace rowq::detail::sql {

namespace {

// COALESCE accepts NULL as the empty list, and keeps planners from choosing an index by the list.
Sql not_in_list(const Sql& value, ListSyntax syntax, const Sql& list) {
    return "COALESCE(" + value + syntax.before + list + syntax.after + ", true)";
}

Sql id_not_in(const TableSql& t, Parameter list) {
    Sql condition =
        t.table.has_binary_ids()
            ? not_in_list(t.id, {" NOT IN (", ")"}, t.binary_ids(list))
            : not_in_list(t.id, t.dialect.id_not_listed(), list + t.list_suffix(Role::id));
    if (!t.dialect.probes_empty_lists()) return condition;
    return Sql("(") + list + " IS NULL OR " + condition + ")";
}

Sql is_only_job(const TableSql& t) {
    const auto& id = t.table.only_job();
    return id ? t.readable(t.table.column(Role::id)) + " = " + constant(parameter(*id)) : "";
}

Sql queue_value(std::string_view group) {
    return group.empty() ? Sql(Parameter::queue) : Sql(group);
}

Sql has_accessed_key(const TableSql& t) {
    if (t.table.key_access() == KeyAccess::one_key) return has_key(t, Parameter::key);
    if (t.table.key_access() != KeyAccess::null_key) return {};
    return t.column(Role::partition_key) + " IS NULL";
}

Sql queue_matches(const TableSql& t, const Sql& comparison) {
    if (!t.has(Role::queue)) return has_accessed_key(t);
    return conjunction(
        {in_subscription_queue(t), t.queue_name(t.table.column(Role::queue)) + comparison,
         has_accessed_key(t)});
}

// Returns the role that an ordered scan must match as a range, if any; see OrderedScan. It is the
// last column before the sort columns in the claim index, so the scan still ends with the range.
std::optional<Role> range_role(const TableSql& t) {
    const auto [index, skips_finished] = t.claim_index();
    if (!t.dialect.index_features().prefers_primary_key || index == nullptr ||
        t.table.sorts_by_priority() || t.sorts_by_due_time() || t.table.reads_by_key())
        return std::nullopt;
    const bool by_status = index->predicate.empty() && t.has(Role::status) && skips_finished &&
                           !t.table.has_several_pending();
    if (index->predicate.empty() && !by_status && !t.table.strict_order()) return std::nullopt;
    std::optional<Role> last;
    for (const auto& name : index->columns) {
        if (name == t.table.column(t.table.order_role())) break;
        if (t.has(Role::queue) && name == t.table.column(Role::queue)) last = Role::queue;
        if (by_status && name == t.table.column(Role::status)) last = Role::status;
    }
    return last;
}

Sql is_unset(const TableSql& t, Role role) {
    return t.has(role) ? t.column(role) + " IS NULL" : "";
}

Sql is_unfinished_with(const TableSql& t, const Sql& status) {
    return conjunction(
        {status, is_unset(t, Role::processed_at), is_unset(t, Role::failed_at), passes_filter(t)});
}

Sql has_pending_status(const TableSql& t) {
    if (!t.has(Role::status) || range_role(t) != Role::status) return t.status_is(Status::pending);
    const std::string pending = constant(t.table.value(Status::pending));
    return t.column(Role::status) + " BETWEEN " + pending + " AND " + pending;
}

// The job's next attempt lies between `first(limit)` and the limit of its kind. Leaves out the kinds for which
// `first` is empty, and is empty if no kind remains. "+ 0" converts SQLite's text to a number.
Sql has_attempt_from(const TableSql& t, std::optional<int> (*first)(int limit)) {
    const auto& limits = t.table.attempt_limits();
    std::vector<Sql> alternatives;
    for (const int limit : limits.all()) {
        const auto from = first(limit);
        if (!from) continue;
        const bool is_common = limit == limits.common;
        std::vector<std::string> kinds; // for the common limit, those that do not have it
        for (const auto& [kind, own] : limits.by_kind) {
            if (is_common || own == limit) kinds.push_back(kind);
        }
        alternatives.push_back(conjunction(
            {t.attempt_number() + " + 0 BETWEEN " + std::to_string(*from) + " AND " +
                 std::to_string(limit),
             is_common && !kinds.empty() ? "NOT " + has_kind(t, kinds) : has_kind(t, kinds)}));
    }
    return alternatives.empty() ? Sql() : "(" + separated(alternatives, " OR ") + ")";
}

} // namespace

Sql in_queue(const TableSql& t, std::string_view group) {
    return queue_matches(t, " = " + queue_value(group));
}

// If one key has most of the jobs, PostgreSQL would answer "key = x" by filtering the queue's claim
// index, and read all those jobs to find another key. Only the key index can serve a sorted range.
bool sorts_by_key(const TableSql& t) {
    return t.table.reads_by_key() && t.dialect.index_features().prefers_primary_key &&
           t.claim_index().index != nullptr;
}

Sql has_key(const TableSql& t, const Sql& value) {
    const std::string key = t.column(Role::partition_key);
    return sorts_by_key(t) ? key + " BETWEEN " + value + " AND " + value : key + " = " + value;
}

Sql in_subscription_queue(const TableSql& t) {
    const auto* queue = t.table.queue_column();
    return queue == nullptr ? Sql()
                            : t.dialect.quote(*queue) + " = " + Parameter::subscription_queue;
}

Sql in_subscription(const TableSql& t) {
    if (!t.table.all_fifo_groups()) return in_queue(t);
    const Sql alive = is_not_dead_letter(t, t.column(Role::queue));
    return alive.empty() ? queue_matches(t, " IS NOT NULL") : alive;
}

Sql is_not_dead_letter(const TableSql& t, const Sql& group) {
    if (t.dead_letter.empty() || t.table.ordered_by_key()) return {};
    return group + " <> " + Parameter::destination;
}

// If an expression names the FIFO group, the order starts with the group column. Otherwise MySQL
// would sort all rows of the group.
OrderedScan ordered_scan(const TableSql& t, std::string_view group) {
    const auto range = range_role(t);
    const bool as_range = range == Role::queue;
    const Sql value = queue_value(group);
    std::string prefix = as_range || !group.empty() ? t.column(Role::queue) + ", " : "";
    if (range == Role::status) prefix += t.column(Role::status) + ", ";
    if (sorts_by_key(t)) prefix += t.column(Role::partition_key) + ", ";
    return {
        queue_matches(t, as_range ? " BETWEEN " + value + " AND " + value : " = " + value),
        " ORDER BY " + prefix + t.claim_order()};
}

Sql has_due_time(const TableSql& t, DueTime time) {
    if (!t.has(Role::due_at) || time == DueTime::any) return {};
    const std::string column = t.column(Role::due_at);
    if (time == DueTime::null) return column + " IS NULL";
    Sql past = column + " <= " + t.time(Role::due_at, Parameter::now);
    if (t.table.only_job() && !shares_lock_keys(t.table)) // see make_due()
        past = "(" + past + " OR " + column + " IS NOT NULL AND NOT " + has_wait_mark(t) + " AND " +
               is_only_job(t) + ")";
    if (time == DueTime::past || !t.nullable(Role::due_at)) return past;
    return "(" + column + " IS NULL OR " + past + ")";
}

Sql passes_filter(const TableSql& t) {
    const auto condition = custom_condition(t.dialect, t.table.condition());
    return condition.empty() ? "" : "(" + condition + ")";
}

Sql is_pending(const TableSql& t) { return is_unfinished_with(t, has_pending_status(t)); }

Sql may_be_head(const TableSql& t, DueTime time) {
    if (!t.table.strict_order())
        return conjunction(
            {has_due_time(t, time), is_pending(t), is_not_skipped(t), is_not_deferred(t)});
    if (!t.table.dead_head_blocks()) return conjunction({is_pending(t), waits_for_no_later_job(t)});
    return conjunction(
        {has_pending_status(t), is_unset(t, Role::processed_at), passes_filter(t),
         waits_for_no_later_job(t)});
}

Sql may_be_leased(const TableSql& t) {
    return is_unfinished_with(
        t, t.status_is(t.table.writes_running() ? Status::running : Status::pending));
}

Sql is_abandoned(const TableSql& t) {
    return conjunction(
        {may_be_leased(t),
         t.column(Role::locked_until) + " <= " + t.lease_time(Parameter::lease_cutoff)});
}

Sql is_abandoned_job(const TableSql& t) {
    return conjunction({t.equals(Role::id, Parameter::id), is_abandoned(t)});
}

Sql has_lease(const TableSql& t) {
    return t.column(Role::locked_until) + " > " + t.lease_time(Parameter::first_lease);
}

Sql has_no_active_lease(const TableSql& t) {
    if (!t.has(Role::locked_until)) return {};
    const std::string lease = t.column(Role::locked_until);
    return "(" + lease + " IS NULL OR " + lease + " <= " + t.lease_time(Parameter::lease_cutoff) +
           ")";
}

Sql is_not_skipped(const TableSql& t) {
    return t.has(Role::due_at) ? Sql() : id_not_in(t, Parameter::skipped_ids);
}

// The closing mark makes trailing spaces count on MySQL, whose collations ignore them. CASE keeps
// planners from guessing that few rows match, and sorting the queue instead of reading its head.
Sql has_kind(const TableSql& t, std::span<const std::string> kinds) {
    if (kinds.empty()) return {};
    std::vector<std::string> names;
    for (const auto& kind : kinds) names.push_back(literal(kind + "."));
    return "CASE WHEN (COALESCE(" + t.as_text(t.column(Role::kind)) + ", '') || '.')" +
           std::string(t.dialect.exact_collation()) + " IN (" + joined(names, ", ") +
           ") THEN true ELSE false END";
}

Sql has_handler(const TableSql& t) { return has_kind(t, t.table.claimed_kinds()); }

Sql is_still_due(const TableSql& t, DueTime time) {
    return conjunction(
        {has_due_time(t, time), is_pending(t), has_no_active_lease(t), is_not_deferred(t),
         has_handler(t)});
}

Sql is_due(const TableSql& t, DueTime time, const Sql& extra) {
    return conjunction(
        {is_still_due(t, time), is_only_job(t), extra, id_not_in(t, Parameter::excluded_ids)});
}

// Leaves out at least the jobs for which ScheduledJob::is_suspect() may hold.
Sql is_no_skipped_suspect(const TableSql& t) {
    if (!t.table.claims_count_attempts()) return {};
    const auto first = [](int limit) { return std::optional(first_suspect_attempt(limit)); };
    return "NOT (" +
           conjunction(
               {t.table.has_crash_marker() ? t.column(Role::locked_until) + " IS NOT NULL" : "",
                t.attempt_number() + " + 0 > " + Parameter::suspects_above,
                has_attempt_from(t, first)}) +
           ")";
}

Sql is_claimable(const TableSql& t, DueTime time, const Sql& extra) {
    Sql due = conjunction({is_due(t, time, extra), is_no_skipped_suspect(t)});
    if (!t.table.excludes_keys()) return due;
    const std::string key =
        t.as_text(t.column(Role::partition_key)).append(t.dialect.exact_collation());
    return conjunction({not_in_list(key, t.dialect.not_listed(), Parameter::partition_keys), due});
}

Sql is_not_held(const TableSql& t) {
    return not_in_list(
        t.as_text(t.column(Role::queue)).append(t.dialect.exact_collation()),
        t.dialect.not_listed(), Parameter::held_fifo_groups);
}

Sql is_listed(const TableSql& t, Role role, const Sql& list) {
    const auto* column = t.find(role);
    const auto [before, after] =
        t.dialect.list_elements(column != nullptr ? column->type : "bigint");
    const Sql elements = before + list + after;
    return t.column(role) + (t.dialect.index_features().may_filter_keys
                                 ? " = ANY(ARRAY(" + elements + "))"
                                 : " IN (" + elements + ")");
}

Sql is_not_last_attempt(const TableSql& t) {
    const auto last = [](int limit) {
        return limit > 1 && limit != AttemptLimits::unlimited ? std::optional(limit) : std::nullopt;
    };
    const Sql is_last = t.has(Role::attempt) ? has_attempt_from(t, last) : Sql();
    return is_last.empty() ? is_last : "NOT " + is_last;
}

} // namespace rowq::detail::sql
