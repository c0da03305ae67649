#include "features/workflow/sql/workflow_queries.hpp"

#include "core/storage/sql/claims/predicates.hpp"
#include "features/workflow/sql/fragments.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace rowq::detail::sql {

namespace {

std::string has_result_state(ResultState state) { return "state = " + state_code(state); }

Statement first_rows_of(const WorkflowSql& w, const Sql& select, std::size_t limit) {
    return w.table().statement(select + limited_to(limit));
}

} // namespace

Statement select_groups(
    const WorkflowSql& w, const std::string& after, bool only_open, std::size_t limit) {
    std::string end(owner::job_group); // follows every text that starts with the prefix
    ++end.back();
    const Sql condition = conjunction(
        {"owner > " + Sql::value(owner::of(owner::job_group, after)), "owner < " + Sql::value(end),
         only_open ? has_result_state(ResultState::pending)
                   : "NOT (" + has_result_state(ResultState::deleted) + ")"});
    return first_rows_of(
        w, w.promises_where(condition, false, "PRIMARY") + " ORDER BY owner", limit);
}

// The row of a dead letter looks unfinished.
Statement select_cancellable_members(const WorkflowSql& w, const std::string& group) {
    const auto states = "(" + has_result_state(ResultState::pending) + " OR " +
                        has_result_state(ResultState::cancelled) + " OR " +
                        has_result_state(ResultState::dead) + " AND dead_letter IS NULL)";
    return w.table().statement(
        "SELECT owner FROM " + w.control().qualified(promises_table) +
        where({"job_group = " + Sql::value(group), states, w.in_table()}) +
        " ORDER BY ordinal DESC");
}

Statement select_steps(
    const WorkflowSql& w, const std::string& job, std::size_t value_bytes, std::size_t limit) {
    return first_rows_of(
        w,
        "SELECT name, SUBSTR(value, 1, " + std::to_string(value_bytes) +
            "), value IS NOT NULL, changed_us, state, call_type, call_name, call_key, call_use,"
            " failed_attempts, until_us FROM " +
            w.control().qualified(promises_table) +
            where({"owner = " + Sql::value(owner::of(owner::steps, job)), w.in_table()}) +
            " ORDER BY ordinal DESC",
        limit);
}

// The job's id is at the end of the owner, so this scans the table's unread signals.
Statement select_signals_of(const WorkflowSql& w, const std::string& job, std::size_t limit) {
    auto pattern = job;
    std::ranges::replace_if(
        pattern, [](char c) { return c == '%' || c == '\\'; }, '_');
    return first_rows_of(
        w,
        w.promises_where(
            "owner > 'signal:' AND owner < 'signal;' AND owner LIKE " + Sql::value("%\n" + pattern),
            true) +
            " ORDER BY ordinal",
        limit);
}

Statement select_all_signals(const WorkflowSql& w) {
    return w.table().statement(w.promises_where("owner > 'signal:' AND owner < 'signal;'"));
}

Statement select_waits_of(const WorkflowSql& w, const std::string& job, std::size_t limit) {
    return first_rows_of(
        w, w.waits_where("job_id = " + Sql::value(job)) + " ORDER BY version + 0 DESC, ordinal",
        limit);
}

Statement select_waits_for(const WorkflowSql& w, const std::string& target, std::size_t limit) {
    return first_rows_of(w, w.waits_where("owner = " + Sql::value(target)), limit);
}

Statement select_active_waits(const WorkflowSql& w, bool newest_first, std::size_t limit) {
    return first_rows_of(
        w,
        w.waits_where(w.table_key() + " AND version > 0") + " ORDER BY version" +
            (newest_first ? " DESC" : ""),
        limit);
}

Statement select_timed_out_waits(const WorkflowSql& w, Timestamp now, std::size_t limit) {
    const Sql condition = conjunction(
        {w.table_key(), "check_us <= " + time_value(now), "until_us <= " + time_value(now),
         "version + 0 > 0"});
    return first_rows_of(w, w.waits_where(condition) + " ORDER BY check_us", limit);
}

Statement select_running_attempts(const WorkflowSql& w, std::span<const Id> jobs) {
    const auto& t = w.table();
    const bool leases = t.uses(ClaimStrategy::lease);
    const auto attempt = leases && t.has(Role::attempt) ? t.attempt_number() + " - 1" : "0";
    const Sql is_held = leases ? "(" + has_lease(t) + ") IS TRUE" : Sql();
    return t.statement(
        "SELECT " + t.id + ", " + attempt + " FROM " + t.name +
        where({id_among(t, jobs), is_held}));
}

Statement select_jobs_to_cancel(const WorkflowSql& w) {
    return fmt::format(
        "SELECT job_id FROM {} WHERE {}", w.control().qualified(cancel_requests_table),
        w.table_key());
}

} // namespace rowq::detail::sql
