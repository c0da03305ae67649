// The settlement statements that all dialects share.
#include "core/storage/sql/claims/settlement.hpp"

#include "core/storage/sql/schema/column_types.hpp"
#include "core/storage/sql/states/state_changes.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::sql {

namespace {

constexpr int max_history_entries = 10;
// More than rowq's own entries can take, and low enough for one more to fit MySQL's `text`.
constexpr int max_history_bytes = 48'000;

// The history with room for one more entry, on MySQL, MariaDB and SQLite. `length` names the
// function that counts an array's elements.
std::string trimmed_history(const std::string& text, std::string_view length) {
    return fmt::format(
        "CASE WHEN {0} IS NULL OR length({0}) > {2} OR NOT json_valid({0}) THEN '[]'"
        " WHEN lower(json_type({0})) <> 'array' THEN '[]'"
        " WHEN {1}({0}) >= {3} THEN json_remove({0}, '$[0]') ELSE {0} END",
        text, length, max_history_bytes, max_history_entries);
}

// Keeps any status but `running`, so that a retry does not revive a job that its owner cancelled.
std::string status_after_lease(const TableSql& t) {
    return "CASE WHEN " + t.status_is(Status::running) + " THEN " +
           constant(t.table.value(Status::pending)) + " ELSE " + t.column(Role::status) + " END";
}

SettlementPlan::Steps update_steps(const TableSql& t, const std::vector<Sql>& assignments) {
    if (separated(assignments, "").empty()) return {};
    return {update_claimed_row(t, assignments)};
}

} // namespace

Sql value_after_failure(const TableSql& t, Role role) {
    if (role == Role::errors) return t.dialect.appended_error(t.column(role));
    return "COALESCE(" + t.truncated(role, Parameter::last_error) + ", " + t.column(role) + ")";
}

Sql set_failure(const TableSql& t) {
    std::vector<Sql> assignments;
    for (const Role role : {Role::last_error, Role::errors}) {
        if (t.has(role)) assignments.push_back(t.equals(role, value_after_failure(t, role)));
    }
    return separated(assignments, ", ");
}

SettlementPlan::FailureLimits failure_limits(const TableSql& t) {
    SettlementPlan::FailureLimits limits;
    for (const Role role : {Role::last_error, Role::errors}) {
        const auto* column = t.find(role);
        if (column == nullptr) continue;
        limits.character_bytes = std::min(limits.character_bytes, column->max_character_bytes);
        // tinytext holds 255 bytes. Outside UTF-8, even an ASCII character may take four.
        if (column->type == "tinytext")
            limits.last_error_bytes = column->max_character_bytes > 1 ? 255 : 63;
        // SQL would keep the start of a long error, which may not name its cause.
        constexpr int shortest_useful = 50; // below this, no cause fits either
        for (const auto length : {declared_length(*column), t.table.max_error_length()}) {
            if (length && *length >= shortest_useful && role == Role::last_error)
                limits.last_error_bytes =
                    std::min(limits.last_error_bytes, static_cast<std::size_t>(*length));
        }
    }
    if (const auto* attempt = t.find(Role::attempt)) limits.attempt = max_counter(*attempt);
    return limits;
}

// Avoids "CASE value WHEN ..", which Citus corrupts when it evaluates an UPDATE's parameters.
Sql postgres_appended_error(const std::string& column) {
    return Sql("COALESCE(jsonb_path_query_array(CASE WHEN jsonb_typeof(") + column +
           ") = 'array' THEN " + column + " ELSE '[]' END || CAST(" + Parameter::error_entry +
           " AS jsonb), '$[last - " + std::to_string(max_history_entries - 1) + " to last]'), " +
           column + ")";
}

Sql mysql_appended_error(const std::string& column) {
    const std::string text = "CONVERT(" + column + " USING utf8mb4)";
    return Sql("COALESCE(json_merge_preserve(") + trimmed_history(text, "json_length") +
           ", CONVERT(" + Parameter::error_entry + " USING utf8mb4)), " + text + ")";
}

Sql sqlite_appended_error(const std::string& column) {
    return "CASE WHEN " + Parameter::error_entry + " IS NULL THEN " + column +
           " ELSE json_insert(" +
           trimmed_history("CAST(" + column + " AS text)", "json_array_length") +
           ", '$[#]', json(" + Parameter::error_entry + ")) END";
}

Sql where_claimed_row(const TableSql& t) {
    Sql text = " WHERE " + t.id + " = " + Parameter::id;
    if (t.uses(ClaimStrategy::lease))
        text << " AND " << t.column(Role::locked_until) << t.dialect.token_equals()
             << t.lease_time(Parameter::token);
    if (t.table.locks_separately()) text << t.dialect.locked_row_condition();
    return conjunction({text, t.has_incarnation(), t.unique_id});
}

Statement update_claimed_row(const TableSql& t, const std::vector<Sql>& assignments) {
    return t.statement(
        "UPDATE " + t.name + " SET " + separated(assignments, ", ") + where_claimed_row(t));
}

Sql clear_lease(const TableSql& t, const Sql& lease) {
    if (!t.uses(ClaimStrategy::lease)) return {};
    return separated(
        {t.equals(Role::locked_until, lease), t.equals(Role::locked_by, "NULL"),
         t.table.writes_running() ? t.equals(Role::status, status_after_lease(t)) : Sql()},
        ", ");
}

Sql end_expired_lease(const TableSql& t) {
    return clear_lease(
        t, t.table.has_crash_marker() ? t.lease_time(Parameter::crash_mark) : "NULL");
}

Sql set_requeued(const TableSql& t) {
    return t.table.fifo() ? end_expired_lease(t)
                          : t.equals(Role::status, constant(t.table.value(Status::pending)));
}

Sql set_last_attempt(const TableSql& t) {
    if (!t.has(Role::attempt)) return {};
    return t.equals(
        Role::attempt,
        "COALESCE(" + Parameter::failed_attempt + ", " + t.column(Role::attempt) + ")");
}

MovedColumns moved_columns(const TableSql& t) {
    std::vector<std::string> names;
    std::vector<Sql> values;
    for (const auto& column : t.catalog.columns) {
        if (column.computed) continue;
        const auto is = [&](Role role) {
            return t.has(role) && t.table.column(role) == column.name;
        };
        names.push_back(t.dialect.quote(column.name));
        values.push_back(
            is(Role::locked_until) || is(Role::locked_by) || is(Role::unique_slot) ? "NULL"
                                                                                   : names.back());
        if (is(Role::status) && t.table.writes_running()) values.back() = status_after_lease(t);
        if (is(Role::attempt) && t.uses(ClaimStrategy::row_lock)) values.back() = t.next_attempt();
        for (const Role role : {Role::last_error, Role::errors}) {
            if (is(role)) values.back() = value_after_failure(t, role);
        }
    }
    return {
        joined(names, ", "), separated(values, ", "),
        "(SELECT count(*) FROM (" + t.dialect.catalog_columns(t.table).text() +
            ") AS rowq_columns) = " + std::to_string(t.catalog.columns.size())};
}

// With row locks, the settlement counts the attempt. With other strategies the claim has done so,
// and a release refunds it.
SettlementPlan settlement_plan(const TableSql& t) {
    const bool counts = t.has(Role::attempt) && t.uses(ClaimStrategy::row_lock);
    const Sql refund = t.table.claims_count_attempts()
                           ? t.equals(Role::attempt, t.column(Role::attempt) + " - 1")
                           : Sql();
    const Sql started =
        t.uses(ClaimStrategy::lease)
            ? Sql()
            : t.equals(Role::started_at, t.time(Role::started_at, Parameter::claimed_at));
    const Sql end_attempt =
        separated({counts ? t.set_next_attempt() : clear_lease(t), set_failure(t), started}, ", ");
    const Sql delay = t.equals(Role::due_at, t.time(Role::due_at, Parameter::due_at));
    const Statement remove = t.statement("DELETE FROM " + t.name + where_claimed_row(t));

    SettlementPlan plan;
    plan.failure_limits = failure_limits(t);
    plan.ack = {
        t.table.keeps_done_jobs() ? update_claimed_row(t, {set_finished(t, Status::done), started})
                                  : remove};
    plan.retry = update_steps(t, {end_attempt});
    plan.retry_after = update_steps(t, {delay, end_attempt});
    plan.release =
        update_steps(t, {clear_lease(t, t.lease_time(Parameter::released_lease)), refund});
    plan.release_later = t.has(Role::due_at)
                             ? update_steps(t, {delay, refund, clear_lease(t), set_failure(t)})
                             : plan.release;
    if (t.dead_letter.empty()) {
        if (t.table.has_dead_state())
            plan.dead_letter = update_steps(
                t, {set_finished(t, Status::dead), set_last_attempt(t), set_failure(t), started});
    } else if (t.table.moves_dead_letters_to_queue()) {
        const auto* queue = t.table.queue_column();
        const auto column = queue != nullptr ? t.dialect.quote(*queue) : t.column(Role::queue);
        plan.dead_letter = update_steps(
            t, {column + " = " + Parameter::destination, end_attempt,
                t.equals(Role::unique_slot, "NULL")});
    } else {
        const auto moved = moved_columns(t);
        const Sql copy = "INSERT INTO " + t.dialect.quote_table(t.dead_letter) + " (" +
                         moved.names + ") SELECT " + moved.values + " FROM " + t.name +
                         where_claimed_row(t) + " AND " + moved.unchanged;
        plan.dead_letter = {t.statement(copy), remove};
    }
    return plan;
}

Statement cancel_claimed(const TableSql& t, CancelEffect effect) {
    const Sql attempt = effect == CancelEffect::mark_dead ? set_last_attempt(t) : Sql();
    return t.statement(separated({cancel_change(t, effect), attempt}, ", ") + where_claimed_row(t));
}

} // namespace rowq::detail::sql
