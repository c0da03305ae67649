#include "storage/sql/workflow/workflow.hpp"

#include "foundation/base/uuid.hpp"
#include "foundation/base/value_conversions.hpp"
#include "storage/sql/states/state_changes.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <bit>

namespace rowq::detail::sql {

namespace {

// In the order of WorkflowSql::values(). The key comes first.
std::vector<std::string> promise_columns() {
    return {"scope",    "name",    "state",     "value", "changed_us", "keep_ms",
            "check_us", "ordinal", "job_group", "queue", "kind",       "dead_letter"};
}
std::vector<std::string> wait_columns() {
    return {"job_id", "scope", "relation", "ticket", "ordinal", "until_us", "due_us", "check_us"};
}

Value in_microseconds(Timestamp time) { return std::int64_t{time.time_since_epoch().count()}; }
Sql time_value(Timestamp time) { return Sql::value(in_microseconds(time)); }
Value null_if_empty(const std::string& text) { return text.empty() ? Value() : Value(text); }
Value bytes_or_null(const std::optional<std::string>& value) {
    return value ? Value(copy_bytes(*value)) : Value();
}
std::string state_code(ResultState state) { return std::to_string(static_cast<int>(state)); }
std::string limited_to(std::size_t rows) { return " LIMIT " + std::to_string(rows); }

// Repeats the last name up to a power of two, so that there are few distinct statements.
Sql is_named_in(const char* column, WorkflowSql::Names names) {
    if (names.empty()) return "1 = 0";
    Sql text = Sql(column) + " IN (";
    for (std::size_t i = 0; i < std::bit_ceil(names.size()); ++i)
        text << (i > 0 ? ", " : "") << Sql::value(names[std::min(i, names.size() - 1)]);
    return text + ")";
}

// A number that this version does not know becomes `unknown`.
template <class Enum>
Enum stored_enum(const Value& value, Enum last, Enum unknown) {
    const auto number = as_integer(value).value_or(-1);
    return number >= 0 && number <= static_cast<int>(last) ? static_cast<Enum>(number) : unknown;
}

} // namespace

WorkflowSql::WorkflowSql(ControlSql control, TableSpec table, Catalog catalog)
    : control_(std::move(control)), table_(std::move(table)), catalog_(std::move(catalog)) {
    const auto promise = promise_columns(), wait = wait_columns();
    add_promises = inserts(promises_, promise, 2, {});
    replace_promises = inserts(promises_, promise, 2, Names(promise).subspan(2));
    // An outcome in the job's dead-letter queue does not change its result. MySQL's assignments see
    // the earlier ones, so the column of the condition comes last.
    const auto incoming = [&](const char* column) {
        return fmt::format(
            fmt::runtime(control_.pick("excluded.{}", "VALUES({})", "excluded.{}")), column);
    };
    resolve_promises = inserts(
        promises_, promise, 2,
        std::vector<std::string>{"state", "value", "changed_us", "check_us", "dead_letter"},
        fmt::format(
            "({0}.dead_letter = {1} AND ({2} IS NULL OR {3} <> {4})) IS NOT TRUE", promises_table,
            incoming("queue"), incoming("dead_letter"), incoming("state"),
            state_code(ResultState::dead)));
    add_wakeup = std::make_shared<const std::vector<db::Query>>(
        1, db::Query(fmt::format(
               "INSERT INTO {} (due_us, id, subjects, table_name) VALUES ({}, {}, {}, {})",
               control_.qualified(wakeups_table), t_.dialect.placeholder(1),
               t_.dialect.placeholder(2), t_.dialect.placeholder(3), control_.job_table_key())));
    add_waits = inserts(waits_, wait, 3, {});
    replace_waits = inserts(waits_, wait, 3, Names(wait).subspan(3));
}

// INSERT IGNORE, unlike an update that changes nothing, counts no row and takes only a shared lock.
WorkflowSql::Inserts WorkflowSql::inserts(
    const std::string& table, Names columns, std::size_t key_size, Names updated,
    std::string_view condition) const {
    constexpr std::size_t max_rows = 128;
    const bool on_conflict = t_.dialect.capabilities().on_conflict,
               ignores = !on_conflict && updated.empty();
    std::vector<std::string> assignments;
    for (const auto& column : updated)
        assignments.push_back(
            on_conflict ? fmt::format("{0} = excluded.{0}", column)
            : condition.empty()
                ? fmt::format("{0} = VALUES({0})", column)
                : fmt::format("{0} = IF({1}, VALUES({0}), {0})", column, condition));
    auto conflict = control_.on_duplicate(
        fmt::format("{}, table_name", fmt::join(columns.first(key_size), ", ")),
        joined(assignments, ", "));
    if (on_conflict && !condition.empty()) conflict.append(" WHERE ").append(condition);
    auto text = fmt::format(
        "INSERT {}INTO {} ({}, table_name) VALUES", ignores ? "IGNORE " : "", table,
        fmt::join(columns, ", "));
    auto queries = std::make_shared<std::vector<db::Query>>();
    for (std::size_t row = 1, parameter = 1; row <= max_rows; ++row) {
        text += row > 1 ? ", (" : " (";
        for (std::size_t i = 0; i < columns.size(); ++i)
            text += t_.dialect.placeholder(parameter++) + ", ";
        text += control_.job_table_key() + ")";
        if (std::has_single_bit(row)) queries->emplace_back(ignores ? text : text + conflict);
    }
    return queries;
}

db::Parameters WorkflowSql::values(const Promise& promise) {
    return std::vector<Value>{
        promise.owner,
        promise.name,
        static_cast<std::int64_t>(promise.state),
        bytes_or_null(promise.value),
        in_microseconds(promise.changed_at),
        std::int64_t{promise.keep.count()},
        in_microseconds(promise.check_at),
        promise.ordinal,
        null_if_empty(promise.job_group),
        null_if_empty(promise.queue),
        null_if_empty(promise.kind),
        null_if_empty(promise.note)};
}

db::Parameters WorkflowSql::values(const Wait& wait) {
    return {
        wait.job,
        wait.owner,
        static_cast<std::int64_t>(wait.relation),
        wait.version,
        wait.ordinal,
        wait.until ? in_microseconds(*wait.until) : Value(),
        in_microseconds(wait.due_at),
        in_microseconds(wait.check_at)};
}

std::vector<Promise> WorkflowSql::read_promises(const db::Result& rows) {
    using std::chrono::microseconds, std::chrono::milliseconds;
    std::vector<Promise> found;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto row = rows.row(i);
        const auto text = [&](std::size_t column) { return as_text(row[column]).value_or(""); };
        found.push_back(
            {text(0), text(1), stored_enum(row[2], ResultState::expired, ResultState::pending),
             as_text(row[3]), clamped_time<microseconds>(row[4]),
             std::chrono::floor<milliseconds>(
                 clamped_time<milliseconds>(row[5]).time_since_epoch()),
             clamped_time<microseconds>(row[6]), as_integer(row[7]).value_or(0), text(8), text(9),
             text(10), text(11)});
    }
    return found;
}

std::vector<Wait> WorkflowSql::read_waits(const db::Result& rows) {
    std::vector<Wait> found;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto row = rows.row(i);
        const auto time = clamped_time<std::chrono::microseconds>;
        found.push_back(
            {as_text(row[0]).value_or(""), as_text(row[1]).value_or(""),
             stored_enum(row[2], Wait::Relation::awaits_any, Wait::Relation::after),
             as_integer(row[3]).value_or(0), as_integer(row[4]).value_or(0),
             as_integer(row[5]) ? std::optional(time(row[5])) : std::nullopt, time(row[6]),
             time(row[7])});
    }
    return found;
}

Sql WorkflowSql::promises_where(
    const Sql& condition, bool with_values, std::string_view index) const {
    auto columns = promise_columns();
    if (!with_values)
        columns[3] =
            "CASE WHEN state <> " + state_code(ResultState::done) + " THEN value END AS value";
    const bool hints = t_.dialect.index_features().hints && !index.empty();
    return "SELECT " + joined(columns, ", ") + " FROM " + promises_ +
           (hints ? fmt::format(" FORCE INDEX ({})", index) : "") + where({condition, in_table_});
}

Sql WorkflowSql::waits_where(const Sql& condition) const {
    return "SELECT " + joined(wait_columns(), ", ") + " FROM " + waits_ +
           where({condition, in_table_});
}

Sql WorkflowSql::where_key(const Promise& promise) const {
    return where(
        {"scope = " + Sql::value(promise.owner), "name = " + Sql::value(promise.name), key_end_});
}

Sql WorkflowSql::where_key(const Wait& wait) const {
    return where(
        {"job_id = " + Sql::value(wait.job), "scope = " + Sql::value(wait.owner),
         "relation = " + std::to_string(static_cast<int>(wait.relation)), key_end_});
}

Statement WorkflowSql::select_promises(Names owners, bool with_values, Lock lock) const {
    Sql condition = is_named_in("scope", owners);
    if (lock != Lock::none) condition << " AND name = '' AND " << key_end_; // locks no gap
    Sql text = promises_where(condition, with_values, "PRIMARY");
    if (lock == Lock::against_deletion) text << control_.pick(" FOR KEY SHARE", "", "");
    if (lock == Lock::shared) text << control_.pick(" FOR SHARE", " LOCK IN SHARE MODE", "");
    if (lock == Lock::exclusive_or_skip) text << control_.pick(skip_locked, skip_locked, "");
    return t_.statement(text);
}

Statement WorkflowSql::select_promise(const Promise& key) const {
    return t_.statement(promises_where(
        "scope = " + Sql::value(key.owner) + " AND name = " + Sql::value(key.name), true));
}

Statement WorkflowSql::select_first_promise(const std::string& owner) const {
    return t_.statement(
        promises_where("scope = " + Sql::value(owner), true) + " ORDER BY ordinal, name LIMIT 1");
}

Statement WorkflowSql::select_promises_ending_in(
    const std::string& owner, const std::string& end_of_name) const {
    return t_.statement(promises_where(
        "scope = " + Sql::value(owner) + " AND name LIKE " + Sql::value("%" + end_of_name), true));
}

Statement WorkflowSql::last_ordinal(const std::string& owner) const {
    return t_.statement(
        "SELECT max(ordinal) FROM " + promises_ +
        where({"scope = " + Sql::value(owner), in_table_}));
}

Statement WorkflowSql::select_members(const std::string& group, bool with_values) const {
    return t_.statement(promises_where("job_group = " + Sql::value(group), with_values));
}

// One statement, so that a member that changes its state is not missed. Members tend to end in the
// order of their pushes, so a scan from the newest passes few entries of finished ones.
Statement WorkflowSql::sample_members(
    const std::string& group, std::span<const ResultState> states, std::size_t limit) const {
    std::vector<Sql> parts;
    for (const auto state : states)
        parts.push_back(
            "SELECT * FROM (" +
            promises_where(
                "job_group = " + Sql::value(group) + " AND state = " + state_code(state), false,
                "rowq_promises_job_group") +
            " ORDER BY ordinal DESC" + limited_to(limit) + ") AS members_" + state_code(state));
    return t_.statement(separated(parts, " UNION ALL "));
}

Statement WorkflowSql::count_members(const std::string& group) const {
    return t_.statement(
        "SELECT state, count(*), max(changed_us) FROM " + promises_ +
        where({"job_group = " + Sql::value(group), in_table_}) + " GROUP BY state");
}

// One index probe per state, all in one snapshot. Without the equal columns in ORDER BY, MySQL would
// sort the members.
Statement WorkflowSql::blocking_members(Names group_owners) const {
    using enum ResultState;
    std::vector<std::string> probes;
    for (const auto state : {pending, dropped, dead, cancelled, deleted, expired})
        probes.push_back(fmt::format(
            "(SELECT '{state}' || scope FROM {promises}{hint}"
            " WHERE job_group = SUBSTR(rowq_group.scope, {start}) AND state = {state} AND {table}"
            " ORDER BY job_group DESC, state DESC, ordinal DESC LIMIT 1)",
            fmt::arg("state", state_code(state)), fmt::arg("promises", promises_),
            fmt::arg("hint", control_.pick("", " FORCE INDEX (rowq_promises_job_group)", "")),
            fmt::arg("start", owner::job_group.size() + 1), fmt::arg("table", in_table_)));
    return t_.statement(
        "SELECT scope, COALESCE(" + joined(probes, ", ") + ") FROM " + promises_ +
        " AS rowq_group" + where({is_named_in("scope", group_owners), in_table_}));
}

Statement WorkflowSql::promises_to_check(Timestamp now, std::size_t limit) const {
    return t_.statement(
        promises_where(table_key_ + " AND check_us <= " + time_value(now)) + " ORDER BY check_us" +
        limited_to(limit));
}

Statement WorkflowSql::change_state(const Promise& promise, ResultState expected) const {
    return t_.statement(
        "UPDATE " + promises_ + " SET state = " + state_code(promise.state) +
        ", dead_letter = NULL, value = " + Sql::value(bytes_or_null(promise.value)) +
        ", changed_us = " + time_value(promise.changed_at) +
        ", check_us = " + time_value(promise.check_at) + where_key(promise) +
        " AND state + 0 = " + state_code(expected));
}

Statement WorkflowSql::remove_step(const Promise& step) const {
    return t_.statement(
        "DELETE FROM " + promises_ + where_key(step) +
        " AND ordinal + 0 = " + Sql::value(step.ordinal));
}

Statement WorkflowSql::leave_job_group(const Promise& member, Timestamp now) const {
    return t_.statement(
        "UPDATE " + promises_ + " SET job_group = NULL, check_us = " + time_value(now) +
        where_key(member) + " AND (job_group = " + Sql::value(member.job_group) + ") IS TRUE");
}

// Here and below, "+ 0" keeps planners from choosing an index by that column.
Statement WorkflowSql::waits_of(Names jobs, bool only_active) const {
    return t_.statement(
        waits_where(is_named_in("job_id", jobs) + (only_active ? " AND ticket + 0 > 0" : "")));
}

Statement WorkflowSql::parent_waits_of(const std::string& job) const {
    return t_.statement(waits_where("job_id = " + Sql::value(job) + " AND relation + 0 IN (1, 2)"));
}

Statement WorkflowSql::active_waits_for(Names owners) const {
    return t_.statement(waits_where(is_named_in("scope", owners) + " AND ticket + 0 > 0"));
}

Statement WorkflowSql::waiting_for(Names owners) const {
    return t_.statement(
        "SELECT job_id FROM " + waits_ +
        where({is_named_in("scope", owners), "ticket + 0 > 0", in_table_}));
}

// On MySQL, the lock makes this wait for the pushes that Lock::against_deletion does not cover.
Statement WorkflowSql::needed_owners(Names owners) const {
    return t_.statement(
        "SELECT DISTINCT scope FROM " + waits_ +
        control_.pick("", " FORCE INDEX (rowq_waits_scope)", "") +
        where({is_named_in("scope", owners), in_table_}) +
        control_.pick("", " LOCK IN SHARE MODE", ""));
}

Statement WorkflowSql::active_waits_from(std::int64_t version, std::size_t limit) const {
    return t_.statement(
        "SELECT ticket, job_id FROM " + waits_ +
        where({"ticket > 0", "ticket <= " + Sql::value(version), table_key_}) +
        " ORDER BY ticket DESC" + limited_to(limit));
}

Statement WorkflowSql::waits_to_check(Timestamp now, std::size_t limit) const {
    return t_.statement(
        waits_where(table_key_ + " AND check_us <= " + time_value(now)) +
        " ORDER BY check_us DESC" + limited_to(limit));
}

Statement WorkflowSql::end_waits(
    const std::string& job, Timestamp check_at, std::optional<std::int64_t> version) const {
    const Sql is_active = version ? "ticket + 0 = " + Sql::value(*version) : "ticket + 0 > 0";
    return t_.statement(
        "UPDATE " + waits_ + " SET ticket = 0, check_us = " + time_value(check_at) +
        where({"job_id = " + Sql::value(job), is_active, in_table_}));
}

// The hints keep MySQL from scanning the table, and waiting for every lock in it.
Statement WorkflowSql::postpone_promises(Names owners, Timestamp now, Timestamp check_at) const {
    return t_.statement(
        "UPDATE " + promises_ + control_.pick("", " FORCE INDEX (PRIMARY)", "") +
        " SET check_us = " + time_value(check_at) +
        where({is_named_in("scope", owners), "check_us + 0 <= " + time_value(now), in_table_}));
}

Statement WorkflowSql::postpone_ended_waits(Names jobs, Timestamp now, Timestamp check_at) const {
    return t_.statement(
        "UPDATE " + waits_ + control_.pick("", " FORCE INDEX (PRIMARY)", "") +
        " SET check_us = " + time_value(check_at) +
        where(
            {is_named_in("job_id", jobs), "ticket + 0 <= 0", "check_us + 0 <= " + time_value(now),
             in_table_}));
}

Statement WorkflowSql::postpone(const Wait& wait, Timestamp check_at) const {
    return t_.statement(
        "UPDATE " + waits_ + " SET check_us = " + time_value(check_at) + where_key(wait) +
        " AND ticket + 0 = " + Sql::value(wait.version));
}

Statement WorkflowSql::remove(const Promise& promise) const {
    return t_.statement(
        "DELETE FROM " + promises_ + where_key(promise) +
        " AND check_us + 0 <= " + time_value(promise.check_at));
}

Statement WorkflowSql::remove(const Wait& wait) const {
    return t_.statement(
        "DELETE FROM " + waits_ + where_key(wait) +
        " AND check_us + 0 <= " + time_value(wait.check_at));
}

Statement WorkflowSql::select_jobs(
    std::span<const Id> ids, Lock lock, std::string_view from) const {
    return t_.statement(
        select_stored_jobs({t_}, from) + where({id_among(t_, ids)}) +
        (lock == Lock::none ? "" : t_.lock_or_skip(RowChange::keeps_keys)));
}

Statement WorkflowSql::select_markers(std::span<const Id> ids) const {
    std::vector<Sql> list;
    for (std::size_t i = 0; i < std::bit_ceil(ids.size()); ++i)
        list.push_back(id_value(ids[std::min(i, ids.size() - 1)]));
    return t_.statement(
        "SELECT " + t_.id + ", " + marked_headers(t_) + " AS rowq_headers FROM " + t_.name +
        " WHERE " + t_.id + " IN (" + separated(list, ", ") + ")");
}

Sql WorkflowSql::id_value(const Id& job) const {
    return Sql::value(
        table_.has_binary_ids() ? Value(parse_uuid(rowq::to_string(job)).value_or(Bytes()))
                                : parameter(job));
}

// A claim counts its attempt, so the row shows the next one. The loss of a lock needs no test, because the
// worker sees its connection close.
Sql WorkflowSql::where_job_may_go_on(const Id& job, int attempt, bool reads_requests) const {
    Sql condition = "1 = 1";
    if (reads_requests)
        condition =
            "NOT EXISTS (SELECT 1 FROM " + control_.qualified(requests_table) +
            where(
                {table_key_, fmt::format("action IN ('{}')", fmt::join(cancel_actions, "', '")),
                 "job_id = " + Sql::value(rowq::to_string(job))}) +
            ")";
    if (t_.uses(ClaimStrategy::lease)) {
        Sql is_held = t_.column(Role::locked_until) + " IS NOT NULL";
        if (t_.has(Role::attempt))
            is_held << " AND " << t_.attempt_number()
                    << " - 1 <= " << Sql::value(std::int64_t{attempt});
        condition << " AND EXISTS (SELECT 1 FROM " << t_.name
                  << where({t_.id + " = " + id_value(job), "(" + is_held + ") IS TRUE"}) << ")";
    }
    return control_.pick("", " FROM DUAL", "") + where({condition});
}

Statement WorkflowSql::select_if_job_may_go_on(
    const Id& job, int attempt, bool reads_requests) const {
    return t_.statement("SELECT 1" + where_job_may_go_on(job, attempt, reads_requests));
}

Statement WorkflowSql::add_step_if_job_may_go_on(
    const Promise& step, const Id& job, int attempt, bool reads_requests) const {
    Sql text = control_.pick("INSERT INTO ", "INSERT IGNORE INTO ", "INSERT INTO ") + promises_ +
               " (" + joined(promise_columns(), ", ") + ", table_name) SELECT ";
    for (auto& value : values(step)) text << Sql::value(std::move(value)) << ", ";
    text << control_.job_table_key() << where_job_may_go_on(job, attempt, reads_requests)
         << control_.pick(" ON CONFLICT DO NOTHING", "", " ON CONFLICT DO NOTHING");
    return t_.statement(text);
}

Statement WorkflowSql::select_oldest_job() const {
    if (!t_.has(Role::created_at))
        return "SELECT min(changed_us) FROM " + promises_ + " WHERE scope LIKE 'steps:%' AND " +
               in_table_;
    const auto in_relation_to_done = [&](const char* comparison) {
        return job_state({t_}) + comparison + std::to_string(static_cast<int>(JobState::done));
    };
    const Sql is_unfinished = in_relation_to_done(" < "), has_failed = in_relation_to_done(" > ");
    const Sql has_steps = "EXISTS (SELECT 1 FROM " + promises_ + " WHERE scope = 'steps:' || " +
                          t_.as_text(t_.name + "." + t_.id) + " AND " + in_table_ + ")";
    return t_.statement(
        "SELECT min(" + t_.column(Role::created_at) + ") FROM " + t_.name + " WHERE " +
        is_unfinished + " OR " + has_failed + " AND " + has_steps);
}

Statement WorkflowSql::change_job(lifecycle::State state) const {
    return t_.statement(change_to(t_, state) + where({t_.equals(Role::id, Parameter::id)}));
}

} // namespace rowq::detail::sql
