#include "features/workflow/sql/job_groups.hpp"

#include "features/workflow/sql/fragments.hpp"

#include <fmt/format.h>

namespace rowq::detail::sql {

Statement select_members(const WorkflowSql& w, const std::string& group, bool with_values) {
    return w.table().statement(w.promises_where("job_group = " + Sql::value(group), with_values));
}

// One statement, so that a member that changes its state is not missed. Members tend to end in the
// order of their pushes, so a scan from the newest passes few entries of finished ones.
Statement sample_members(
    const WorkflowSql& w, const std::string& group, std::span<const ResultState> states,
    std::size_t limit) {
    std::vector<Sql> parts;
    for (const auto state : states)
        parts.push_back(
            "SELECT * FROM (" +
            w.promises_where(
                "job_group = " + Sql::value(group) + " AND state = " + state_code(state), false,
                "rowq_promises_job_group") +
            " ORDER BY ordinal DESC" + limited_to(limit) + ") AS members_" + state_code(state));
    return w.table().statement(separated(parts, " UNION ALL "));
}

Statement count_members(const WorkflowSql& w, const std::string& group) {
    return w.table().statement(
        "SELECT state, count(*), max(changed_us) FROM " + w.promises() +
        where({"job_group = " + Sql::value(group), w.in_table()}) + " GROUP BY state");
}

// One index probe per state, all in one snapshot. Without the equal columns in ORDER BY, MySQL would
// sort the members.
Statement blocking_members(const WorkflowSql& w, NameList group_owners) {
    using enum ResultState;
    std::vector<std::string> probes;
    for (const auto state : {pending, dropped, dead, cancelled, deleted, expired})
        probes.push_back(fmt::format(
            "(SELECT '{state}' || owner FROM {promises}{hint}"
            " WHERE job_group = SUBSTR(rowq_group.owner, {start}) AND state = {state} AND {table}"
            " ORDER BY job_group DESC, state DESC, ordinal DESC LIMIT 1)",
            fmt::arg("state", state_code(state)), fmt::arg("promises", w.promises()),
            fmt::arg("hint", w.control().pick("", " FORCE INDEX (rowq_promises_job_group)", "")),
            fmt::arg("start", owner::job_group.size() + 1), fmt::arg("table", w.in_table())));
    return w.table().statement(
        "SELECT owner, COALESCE(" + joined(probes, ", ") + ") FROM " + w.promises() +
        " AS rowq_group" + where({is_named_in("owner", group_owners), w.in_table()}));
}

Statement leave_job_group(const WorkflowSql& w, const Promise& member, Timestamp now) {
    return w.table().statement(
        "UPDATE " + w.promises() + " SET job_group = NULL, check_us = " + time_value(now) +
        w.where_key(member) + " AND (job_group = " + Sql::value(member.job_group) + ") IS TRUE");
}

} // namespace rowq::detail::sql
