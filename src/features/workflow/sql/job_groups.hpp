// The statements on the members of job groups.
#pragma once

#include "features/workflow/sql/workflow.hpp"

namespace rowq::detail::sql {

[[nodiscard]] Statement select_members(
    const WorkflowSql& w, const std::string& group, bool with_values);
// Selects the members of a group that have one of these states: the `limit` newest for each.
[[nodiscard]] Statement sample_members(
    const WorkflowSql& w, const std::string& group, std::span<const ResultState> states,
    std::size_t limit);
// Selects for each state of a group's members: the state, their number and their latest change.
[[nodiscard]] Statement count_members(const WorkflowSql& w, const std::string& group);
// Selects each of these groups' owners, with a pending member or else a failed one. The member is
// the digit of its state followed by its owner, or NULL if all members are done.
[[nodiscard]] Statement blocking_members(const WorkflowSql& w, NameList group_owners);
[[nodiscard]] Statement leave_job_group(const WorkflowSql& w, const Promise& member, Timestamp now);

} // namespace rowq::detail::sql
