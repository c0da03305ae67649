#include "sql/job_states.hpp"

namespace rowq::detail::sql {

namespace {

// "(a OR b)". Leaves out empty conditions.
Sql either_of(const Sql& first, const Sql& second) {
    if (first.empty() || second.empty()) return first + second;
    return "(" + first + " OR " + second + ")";
}

} // namespace

bool records_state(const Table& table, RowState state) {
    if (state == RowState::done) return table.keeps_done_jobs();
    if (state == RowState::dead) return table.has_dead_state();
    if (state == RowState::running)
        return table.has(Role::locked_until) || table.has(Status::running);
    return state == RowState::due || table.has(Role::retry_after);
}

Sql in_state(const TableSql& t, RowState state) {
    if (!records_state(t.table, state)) return "false";
    const auto is = [&](Role role, const Sql& test) {
        return t.has(role) ? t.column(role) + test : Sql();
    };
    const auto unset = [&](Role role) { return is(role, " IS NULL"); };
    const auto past = [&](Role role) { return is(role, " <= " + t.time(role, Parameter::now)); };
    const auto future = [&](Role role) { return is(role, " > " + t.time(role, Parameter::now)); };
    const Sql pending = t.status_is(Status::pending), running = t.status_is(Status::running);
    const Sql open = conjunction({either_of(pending, running), unset(Role::processed_at)});
    const Sql alive = conjunction({open, unset(Role::failed_at)});

    if (state == RowState::done)
        return t.has(Role::status) ? t.status_is(Status::done)
                                   : is(Role::processed_at, " IS NOT NULL");
    if (state == RowState::dead) {
        const Sql failed = is(Role::failed_at, " IS NOT NULL");
        return either_of(
            t.status_is(Status::dead), failed.empty() ? failed : conjunction({open, failed}));
    }
    // If a row has a lease, the lease tells whether it is running. Otherwise its status does.
    const auto unleased = [&](const Sql& status) {
        return conjunction({status, unset(Role::locked_until)});
    };
    if (state == RowState::running)
        return conjunction(
            {alive,
             either_of(future(Role::locked_until), running.empty() ? running : unleased(running))});
    return conjunction(
        {alive, either_of(unleased(pending), past(Role::locked_until)),
         state == RowState::delayed
             ? future(Role::retry_after)
             : either_of(unset(Role::retry_after), past(Role::retry_after))});
}

} // namespace rowq::detail::sql
