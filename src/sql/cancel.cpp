#include "sql/cancel.hpp"

#include "sql/failure_columns.hpp"
#include "sql/job_states.hpp"
#include "sql/predicates.hpp"
#include "sql/settlement.hpp"

namespace rowq::detail::sql {

Sql cancel_change(const TableSql& t) {
    const Sql update = "UPDATE " + t.name + " SET ";
    if (t.table.has_dead_state())
        return update + separated({set_finished(t, Status::dead), set_failure(t)}, ", ");
    if (t.table.keeps_done_jobs())
        return update + separated({set_finished(t, Status::done), set_failure(t)}, ", ");
    return "DELETE FROM " + t.name;
}

CancelStatements cancel_statements(const TableSql& t) {
    const Sql row = where({t.equals(Role::id, Parameter::id), passes_filter(t)});
    const Sql unleased = has_no_active_lease(t);
    const bool advisory = t.uses(ClaimStrategy::advisory);
    const Sql find = "SELECT " + state_of_row(t) + ", " +
                     (unleased.empty() ? "0" : "CASE WHEN " + unleased + " THEN 0 ELSE 1 END") +
                     ", " + (t.has(Role::payload) ? t.column(Role::payload) : "NULL") + ", " +
                     (advisory ? t.lock_key() : "NULL") + " FROM " + t.name + row;
    CancelStatements statements{
        t.statement(find), t.statement(find + t.dialect.bulk_syntax().locking), std::nullopt,
        t.statement(cancel_change(t) + row), t.statement("DELETE FROM " + t.name + row)};
    const auto is_free = advisory ? t.dialect.advisory_key_is_free(t) : "";
    if (!is_free.empty()) // CASE keeps the server from trying the keys of other rows
        statements.key_is_free = t.statement(
            "SELECT 1 FROM " + t.name + " WHERE " + t.equals(Role::id, Parameter::id) +
            " AND CASE WHEN " + t.equals(Role::id, Parameter::id) + " THEN " + is_free + " END");
    return statements;
}

Statement select_failure_columns(const TableSql& t) {
    const Role role = t.has(Role::last_error) ? Role::last_error : Role::errors;
    return t.statement(
        "SELECT " + state_of_row(t) + ", " + (t.has(role) ? t.column(role) : "NULL") + " FROM " +
        t.name + " WHERE " + t.equals(Role::id, Parameter::id));
}

} // namespace rowq::detail::sql
