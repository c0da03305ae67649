#include "sql/stats_and_list.hpp"

#include "sql/job_states.hpp"
#include "sql/predicates.hpp"

namespace rowq::detail::sql {

namespace {

// Uses CASE because MySQL has no FILTER clause.
Sql count_in_state(const TableSql& t, RowState state) {
    if (!records_state(t.table, state)) return state == RowState::running ? "NULL" : "0";
    const Sql condition = in_state(t, state);
    return condition.empty() ? "count(*)" : "count(CASE WHEN " + condition + " THEN 1 END)";
}

Sql earliest_of_due_jobs(const TableSql& t, Role role) {
    if (!t.has(role)) return "NULL";
    Sql due = in_state(t, RowState::due);
    if (role != Role::retry_after && t.has(Role::retry_after))
        due << " AND " << t.column(Role::retry_after) << " IS NULL";
    if (due.empty()) return "min(" + t.column(role) + ")";
    return "min(CASE WHEN " + due + " THEN " + t.column(role) + " END)";
}

std::string queue_of_row(const TableSql& t) {
    return t.has(Role::queue) ? t.queue_name(t.table.column(Role::queue)) : "''";
}

Sql select_job_summary(const TableSql& t, JobScope scope) {
    Sql text = "SELECT " + t.id + ", " + queue_of_row(t) + ", ";
    text << (scope == JobScope::dead_letter ? "'dead'" : state_of_row(t));
    for (const Role role :
         {Role::attempt, Role::retry_after, Role::payload, Role::last_error, Role::errors,
          Role::locked_by})
        text << ", " << (t.has(role) ? t.column(role) : "NULL");
    return text;
}

Sql in_job_scope(const TableSql& t, JobScope scope) {
    if (scope == JobScope::table) return passes_filter(t);
    return conjunction({in_queue(t), scope == JobScope::queue ? passes_filter(t) : is_pending(t)});
}

} // namespace

Statement select_stats(const Dialect& dialect, const Table& table) {
    const TableSql t{dialect, table};
    Sql text = "SELECT " + queue_of_row(t);
    for (const auto state :
         {RowState::due, RowState::delayed, RowState::running, RowState::done, RowState::dead})
        text << ", " << count_in_state(t, state);
    for (const Role role : {Role::retry_after, Role::created_at})
        text << ", " << earliest_of_due_jobs(t, role);
    return t.statement(
        text + " FROM " + t.name + where({passes_filter(t)}) +
        (t.has(Role::queue) ? " GROUP BY 1 ORDER BY 1" : ""));
}

Statement select_jobs(
    const Dialect& dialect, const Table& table, std::string_view state, JobScope scope) {
    const TableSql t{dialect, table};
    const bool any_state = state.empty() || scope == JobScope::dead_letter;
    return t.statement(
        select_job_summary(t, scope) + " FROM " + t.name +
        where({in_job_scope(t, scope), any_state ? Sql() : in_state(t, state_named(state))}) +
        " ORDER BY " + t.claim_order() + " LIMIT " + Parameter::limit);
}

Statement select_job(
    const Dialect& dialect, const Table& table, const Catalog& catalog, JobScope scope) {
    const TableSql t{dialect, table, catalog};
    Sql text = select_job_summary(t, scope);
    for (const auto& column : catalog.columns) text << ", " << dialect.quote(column.name);
    return t.statement(
        text + " FROM " + t.name +
        where({t.equals(Role::id, Parameter::id), in_job_scope(t, scope)}));
}

} // namespace rowq::detail::sql
