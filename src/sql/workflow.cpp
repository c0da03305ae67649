#include "sql/workflow.hpp"

#include "base/value_conversions.hpp"
#include "sql/cancel.hpp"
#include "sql/column_types.hpp"
#include "sql/unique_keys.hpp"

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
    // MySQL's assignments see the earlier ones, so the column of the condition comes last.
    resolve_promises = inserts(
        promises_, promise, 2,
        std::vector<std::string>{"state", "value", "changed_us", "check_us", "dead_letter"},
        fmt::format(
            "({}.dead_letter = {} IS NULL) IS NOT TRUE", promises_table,
            control_.pick(
                "excluded.queue AND excluded.dead_letter", "VALUES(queue) AND VALUES(dead_letter)",
                "excluded.queue AND excluded.dead_letter")));
    add_waits = inserts(waits_, wait, 3, {});
    replace_waits = inserts(waits_, wait, 3, Names(wait).subspan(3));
}

// INSERT IGNORE, unlike an update that changes nothing, counts no row and takes only a shared lock.
WorkflowSql::Inserts WorkflowSql::inserts(
    const std::string& table, Names columns, std::size_t key_size, Names updated,
    std::string_view condition) const {
    constexpr std::size_t max_rows = 128;
    const bool is_mysql = !t_.dialect.capabilities().on_conflict,
               ignores = is_mysql && updated.empty();
    std::vector<std::string> assignments;
    for (const auto& column : updated)
        assignments.push_back(
            !is_mysql ? fmt::format("{0} = excluded.{0}", column)
            : condition.empty()
                ? fmt::format("{0} = VALUES({0})", column)
                : fmt::format("{0} = IF({1}, VALUES({0}), {0})", column, condition));
    auto conflict = control_.on_duplicate(
        fmt::format("{}, table_name", fmt::join(columns.first(key_size), ", ")),
        joined(assignments, ", "));
    if (!is_mysql && !condition.empty()) conflict.append(" WHERE ").append(condition);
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
        promise.scope,
        promise.name,
        static_cast<std::int64_t>(promise.state),
        bytes_or_null(promise.value),
        in_microseconds(promise.changed_at),
        std::int64_t{promise.keep.count()},
        in_microseconds(promise.check_at),
        promise.ordinal,
        null_if_empty(promise.group),
        null_if_empty(promise.queue),
        null_if_empty(promise.kind),
        null_if_empty(promise.dead_letter)};
}

db::Parameters WorkflowSql::values(const Wait& wait) {
    return {
        wait.job,
        wait.scope,
        static_cast<std::int64_t>(wait.relation),
        wait.ticket,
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
            {text(0), text(1), stored_enum(row[2], ResultState::deleted, ResultState::pending),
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
             stored_enum(row[2], Wait::Relation::after_any, Wait::Relation::after),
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
        {"scope = " + Sql::value(promise.scope), "name = " + Sql::value(promise.name), key_end_});
}

Sql WorkflowSql::where_key(const Wait& wait) const {
    return where(
        {"job_id = " + Sql::value(wait.job), "scope = " + Sql::value(wait.scope),
         "relation = " + std::to_string(static_cast<int>(wait.relation)), key_end_});
}

Statement WorkflowSql::select_promises(Names scopes, bool with_values, Lock lock) const {
    Sql condition = is_named_in("scope", scopes);
    if (lock != Lock::none) condition << " AND name = '' AND " << key_end_; // locks no gap
    Sql text = promises_where(condition, with_values, "PRIMARY");
    if (lock == Lock::against_deletion) text << control_.pick(" FOR KEY SHARE", "", "");
    if (lock == Lock::shared) text << control_.pick(" FOR SHARE", " LOCK IN SHARE MODE", "");
    if (lock == Lock::exclusive_or_skip) text << control_.pick(skip_locked, skip_locked, "");
    return t_.statement(text);
}

Statement WorkflowSql::select_promise(const Promise& key) const {
    return t_.statement(promises_where(
        "scope = " + Sql::value(key.scope) + " AND name = " + Sql::value(key.name), true));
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

Statement WorkflowSql::promises_to_check(Timestamp now, std::size_t limit) const {
    return t_.statement(
        promises_where(table_key_ + " AND check_us <= " + time_value(now)) + " ORDER BY check_us" +
        limited_to(limit));
}

Statement WorkflowSql::change_state(const Promise& promise, ResultState expected) const {
    return t_.statement(
        "UPDATE " + promises_ + " SET state = " + state_code(promise.state) +
        ", value = " + Sql::value(bytes_or_null(promise.value)) + ", changed_us = " +
        time_value(promise.changed_at) + ", check_us = " + time_value(promise.check_at) +
        where_key(promise) + " AND state + 0 = " + state_code(expected));
}

Statement WorkflowSql::remove_step(const Promise& step) const {
    return t_.statement(
        "DELETE FROM " + promises_ + where_key(step) +
        " AND ordinal + 0 = " + Sql::value(step.ordinal));
}

Statement WorkflowSql::leave_group(const Promise& member, Timestamp now) const {
    return t_.statement(
        "UPDATE " + promises_ + " SET job_group = NULL, check_us = " + time_value(now) +
        where_key(member) + " AND (job_group = " + Sql::value(member.group) + ") IS TRUE");
}

// Here and below, "+ 0" keeps planners from choosing an index by that column.
Statement WorkflowSql::waits_of(Names jobs, bool only_active) const {
    return t_.statement(
        waits_where(is_named_in("job_id", jobs) + (only_active ? " AND ticket + 0 > 0" : "")));
}

Statement WorkflowSql::parent_waits_of(const std::string& job) const {
    return t_.statement(waits_where("job_id = " + Sql::value(job) + " AND relation + 0 > 0"));
}

Statement WorkflowSql::waiting_for(Names scopes) const {
    return t_.statement(
        "SELECT job_id FROM " + waits_ +
        where({is_named_in("scope", scopes), "ticket + 0 > 0", in_table_}));
}

// On MySQL, the lock makes this wait for the pushes that Lock::against_deletion does not cover.
Statement WorkflowSql::needed_scopes(Names scopes) const {
    return t_.statement(
        "SELECT DISTINCT scope FROM " + waits_ +
        control_.pick("", " FORCE INDEX (rowq_waits_scope)", "") +
        where({is_named_in("scope", scopes), in_table_}) +
        control_.pick("", " LOCK IN SHARE MODE", ""));
}

Statement WorkflowSql::parked_jobs(std::int64_t ticket, std::size_t limit) const {
    return t_.statement(
        "SELECT ticket, job_id FROM " + waits_ +
        where({"ticket > 0", "ticket <= " + Sql::value(ticket), table_key_}) +
        " ORDER BY ticket DESC" + limited_to(limit));
}

Statement WorkflowSql::next_wait_check() const {
    return t_.statement(
        "SELECT check_us FROM " + waits_ + where({table_key_}) + " ORDER BY check_us LIMIT 1");
}

Statement WorkflowSql::waits_to_check(Timestamp now, std::size_t limit) const {
    return t_.statement(
        waits_where(table_key_ + " AND check_us <= " + time_value(now)) +
        " ORDER BY check_us DESC" + limited_to(limit));
}

Statement WorkflowSql::end_waits(const std::string& job, Timestamp check_at) const {
    return t_.statement(
        "UPDATE " + waits_ + " SET ticket = 0, check_us = " + time_value(check_at) +
        where({"job_id = " + Sql::value(job), "ticket + 0 > 0", in_table_}));
}

Statement WorkflowSql::postpone(const Promise& promise, Timestamp check_at) const {
    return t_.statement(
        "UPDATE " + promises_ + " SET check_us = " + time_value(check_at) + where_key(promise) +
        " AND check_us + 0 <= " + time_value(promise.check_at));
}

Statement WorkflowSql::postpone(const Wait& wait, Timestamp check_at) const {
    return t_.statement(
        "UPDATE " + waits_ + " SET check_us = " + time_value(check_at) + where_key(wait) +
        " AND check_us + 0 <= " + time_value(wait.check_at));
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
    // A ClientSession may key rows by column name, so each expression has its own.
    const Sql due_at = t_.has(Role::due_at) ? t_.column(Role::due_at) : "NULL";
    const Sql created_at =
        t_.has(Role::created_at) ? t_.dialect.stable_text(t_.column(Role::created_at)) : "''";
    const Sql key = groups_by_key(table_.ordering()) && table_.keyed()
                        ? t_.dialect.stable_text(t_.column(Role::partition_key))
                        : "''";
    const Sql columns = separated(
        {t_.id, job_state({t_}) + " AS rowq_state", queue_of_job(t_) + " AS rowq_queue",
         due_at + " AS rowq_due_at", created_at + " AS rowq_created_at",
         last_error_of_job(t_) + " AS rowq_error", key + " AS rowq_key"},
        ", ");
    return t_.statement(
        "SELECT " + columns + " FROM " + (from.empty() ? t_.name : t_.dialect.quote_table(from)) +
        where({id_among(t_, ids)}) +
        (lock == Lock::none ? "" : t_.lock_or_skip(RowChange::keeps_keys)));
}

Statement WorkflowSql::update_job(const Sql& update) const {
    return t_.statement(update + where({t_.equals(Role::id, Parameter::id)}));
}

Statement WorkflowSql::set_due_time(Timestamp due_at) const {
    return update_job(
        "UPDATE " + t_.name + " SET " + t_.equals(Role::due_at, due_time_value(t_, due_at)));
}

Statement WorkflowSql::doom() const {
    return update_job(
        cancel_change(t_, CancelEffect::mark_dead) + ", " +
        t_.equals(Role::due_at, due_time_value(t_, doomed_time)));
}

Statement WorkflowSql::revive() const {
    std::vector assignments{
        t_.equals(Role::due_at, due_time_value(t_, parked_time)),
        t_.equals(Role::failed_at, "NULL"), t_.equals(Role::processed_at, "NULL")};
    if (t_.has(Role::status))
        assignments.push_back(t_.equals(Role::status, constant(table_.value(Status::pending))));
    if (t_.has(Role::unique_slot))
        assignments.push_back(t_.equals(Role::unique_slot, redriven_slot(t_, false)));
    return update_job("UPDATE " + t_.name + " SET " + separated(assignments, ", "));
}

} // namespace rowq::detail::sql
