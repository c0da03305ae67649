#include "features/control/sql/cancel.hpp"

#include "core/storage/sql/claims/predicates.hpp"
#include "core/storage/sql/claims/settlement.hpp"

namespace rowq::detail::sql {

CancelStatements cancel_statements(const JobView& view, CancelEffect effect) {
    const TableSql& t = view.t;
    const Sql filter = passes_filter(t); // IS TRUE keeps this a lookup by id
    const Sql row =
        where({t.equals(Role::id, Parameter::id), filter.empty() ? filter : filter + " IS TRUE"});
    const Sql unleased = has_no_active_lease(t);
    const Sql columns = separated(
        {t.id, job_state(view),
         unleased.empty() ? "0" : "CASE WHEN " + unleased + " THEN 0 ELSE 1 END",
         t.has(Role::created_at) ? t.column(Role::created_at) : "NULL",
         t.has(Role::payload) ? "SUBSTR(" + payload_as_string(t) + ", 1, 10000)" : "NULL",
         queue_of_job(t)},
        ", ");
    const Sql find = "SELECT " + columns + " FROM " + t.name + row;
    return {
        t.statement(find), t.statement(find + t.lock_or_skip(row_change(effect))),
        t.statement(cancel_change(t, effect) + row)};
}

Statement make_due(const TableSql& t) {
    const std::string due = t.column(Role::due_at);
    const Sql now = t.time(Role::due_at, Parameter::now);
    return t.statement(
        "UPDATE " + t.name + " SET " + due + " = " + now +
        where({t.equals(Role::id, Parameter::id), due + " > " + now, "NOT " + has_wait_mark(t)}));
}

} // namespace rowq::detail::sql
