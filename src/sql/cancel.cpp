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
    const Sql filter = passes_filter(t); // IS TRUE keeps this a lookup by id
    const Sql row =
        where({t.equals(Role::id, Parameter::id), filter.empty() ? filter : filter + " IS TRUE"});
    const Sql unleased = has_no_active_lease(t);
    const Sql find = "SELECT " + state_of_row(t) + ", " +
                     (unleased.empty() ? "0" : "CASE WHEN " + unleased + " THEN 0 ELSE 1 END") +
                     ", " + (t.has(Role::payload) ? t.column(Role::payload) : "NULL") + " FROM " +
                     t.name + row;
    return {
        t.statement(find), t.statement(find + t.dialect.bulk_syntax().locking),
        t.statement(cancel_change(t) + row), t.statement("DELETE FROM " + t.name + row)};
}

// IS TRUE keeps this a lookup by id.
Statement probe_claim(const TableSql& t) {
    std::string value = "NULL";
    if (t.uses(ClaimStrategy::advisory)) value = t.dialect.advisory_key_is_free(t);
    if (value.empty()) value = t.lock_key();
    const Sql due = in_state(t, RowState::due);
    return t.statement(
        "SELECT " + value + " FROM " + t.name +
        where({t.equals(Role::id, Parameter::id), due.empty() ? due : "(" + due + ") IS TRUE"}));
}

Statement select_failure_columns(const TableSql& t) {
    const Role role = t.has(Role::last_error) ? Role::last_error : Role::errors;
    return t.statement(
        "SELECT " + state_of_row(t) + ", " + (t.has(role) ? t.column(role) : "NULL") + " FROM " +
        t.name + " WHERE " + t.equals(Role::id, Parameter::id));
}

} // namespace rowq::detail::sql
