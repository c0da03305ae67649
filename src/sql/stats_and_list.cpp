#include "sql/stats_and_list.hpp"

#include "sql/predicates.hpp"

#include <rowq/error.hpp>

namespace rowq::detail::sql {

namespace {

enum class State : std::uint8_t { done, running, delayed, due, dead, any };

State state_named(std::string_view name) {
    if (name.empty()) return State::any;
    if (name == "done") return State::done;
    if (name == "running") return State::running;
    if (name == "delayed") return State::delayed;
    if (name == "due") return State::due;
    if (name == "dead") return State::dead;
    throw Error(
        ErrorCode::invalid_config, "there is no state \"" + std::string(name) +
                                       "\": the states are due, delayed, running, done and dead");
}

// True if the table has the column needed to recognize the state.
bool records_state(const TableSql& t, State state) {
    if (state == State::done) return t.has(Role::processed_at);
    if (state == State::running) return t.has(Role::locked_until);
    return state != State::delayed || t.has(Role::retry_after);
}

// The condition that a job is in the state; empty if all are. Each job is exactly one of done,
// running, delayed or due. An unfinished job in a dead-letter queue or table is also dead.
Sql in_state(const TableSql& t, State state) {
    if (!records_state(t, state)) return "false";
    const auto is = [&](Role role, const Sql& test) {
        return t.has(role) ? t.column(role) + test : Sql();
    };
    const auto past = [&](Role role) {
        if (!t.has(role)) return Sql();
        return "(" + is(role, " IS NULL") + " OR " + is(role, " <= " + Parameter::now) + ")";
    };
    const Sql pending = is(Role::processed_at, " IS NULL"), future = " > " + Parameter::now;
    switch (state) {
    case State::done: return is(Role::processed_at, " IS NOT NULL");
    case State::dead: return conjunction({pending, is(Role::queue, " = " + Parameter::queue)});
    case State::running: return conjunction({pending, is(Role::locked_until, future)});
    case State::delayed:
        return conjunction({pending, past(Role::locked_until), is(Role::retry_after, future)});
    case State::due:
        return conjunction({pending, past(Role::locked_until), past(Role::retry_after)});
    case State::any: break;
    }
    return {};
}

// An expression for the name of a row's state.
Sql state_of_row(const TableSql& t) {
    Sql cases;
    for (const char* name : {"done", "running", "delayed"}) {
        if (records_state(t, state_named(name)))
            cases << " WHEN " << in_state(t, state_named(name)) << " THEN " << literal(name);
    }
    return cases.empty() ? "'due'" : "CASE" + cases + " ELSE 'due' END";
}

// Uses CASE because MySQL has no FILTER clause.
Sql count_in_state(const TableSql& t, State state) {
    if (!records_state(t, state)) return state == State::running ? "NULL" : "0";
    const Sql condition = in_state(t, state);
    return condition.empty() ? "count(*)" : "count(CASE WHEN " + condition + " THEN 1 END)";
}

} // namespace

Statement select_stats(const Dialect& dialect, const Table& table) {
    const TableSql t{dialect, table};
    Sql text = "SELECT " + (t.has(Role::queue) ? t.column(Role::queue) : "''");
    for (const State state : {State::due, State::delayed, State::running, State::done})
        text << ", " << count_in_state(t, state);
    if (t.has(Role::retry_after))
        text << ", min(CASE WHEN " << in_state(t, State::due) << " THEN "
             << t.column(Role::retry_after) << " END)";
    else
        text << ", NULL";
    return t.statement(
        text + " FROM " + t.name + (t.has(Role::queue) ? " GROUP BY 1 ORDER BY 1" : ""));
}

Statement select_jobs(const Dialect& dialect, const Table& table, std::string_view state) {
    const TableSql t{dialect, table};
    const auto column = [&](Role role) { return t.has(role) ? t.column(role) : "NULL"; };
    const State wanted = state_named(state);
    const std::vector<Sql> columns{
        t.id,
        column(Role::queue),
        wanted == State::dead ? "'dead'" : state_of_row(t),
        column(Role::attempt),
        column(Role::retry_after),
        column(Role::payload)};
    return t.statement(
        "SELECT " + separated(columns, ", ") + " FROM " + t.name + where({in_state(t, wanted)}) +
        " ORDER BY " + t.claim_order() + " LIMIT " + Parameter::limit);
}

} // namespace rowq::detail::sql
