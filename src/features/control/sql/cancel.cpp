#include "features/control/sql/cancel.hpp"

#include "core/storage/sql/claims/predicates.hpp"
#include "core/storage/sql/claims/settlement.hpp"
#include "features/unique/sql/unique_keys.hpp"

#include <algorithm>

namespace rowq::detail::sql {

Statement cancel_claimed(const TableSql& t, CancelEffect effect) {
    const Sql attempt = effect == CancelEffect::mark_dead ? set_last_attempt(t) : Sql();
    return t.statement(separated({cancel_change(t, effect), attempt}, ", ") + where_claimed_row(t));
}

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

bool shares_lock_keys(const TableSpec& table) {
    return !table.lock_key().empty() && std::ranges::none_of(table.lock_key(), [&](auto& part) {
        return part.is_column && part.text == table.column(Role::id);
    });
}

// IS TRUE keeps this a lookup by id.
Statement probe_claim(const TableSql& t) {
    std::string value = "NULL";
    if (t.uses(ClaimStrategy::advisory)) value = t.dialect.advisory_key_is_free(t);
    if (value.empty()) value = t.lock_key();
    const Sql due = conjunction(
        {shares_lock_keys(t.table) ? in_state(t, RowState::due) : is_pending(t),
         is_not_deferred(t)});
    return t.statement(
        "SELECT " + value + " FROM " + t.name +
        where({t.equals(Role::id, Parameter::id), due.empty() ? due : "(" + due + ") IS TRUE"}));
}

Statement make_due(const TableSql& t) {
    const std::string due = t.column(Role::due_at);
    const Sql now = t.time(Role::due_at, Parameter::now);
    return t.statement(
        "UPDATE " + t.name + " SET " + due + " = " + now +
        where({t.equals(Role::id, Parameter::id), due + " > " + now, "NOT " + has_wait_mark(t)}));
}

} // namespace rowq::detail::sql
