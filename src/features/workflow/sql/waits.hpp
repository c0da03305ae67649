// The statements on rowq_waits.
#pragma once

#include "features/workflow/sql/workflow.hpp"

namespace rowq::detail::sql {

[[nodiscard]] Statement waits_of(const WorkflowSql& w, NameList jobs, bool only_active);
[[nodiscard]] Statement waits_between(
    const WorkflowSql& w, const std::string& job, NameList owners);
[[nodiscard]] Statement parent_waits_of(const WorkflowSql& w, const std::string& job);
[[nodiscard]] Statement active_waits_for(const WorkflowSql& w, NameList owners);
[[nodiscard]] Statement waiting_for(
    const WorkflowSql& w, NameList owners); // selects the waiting jobs' ids
[[nodiscard]] Statement needed_owners(
    const WorkflowSql& w, NameList owners); // those that have a wait
// Selects the version and job of active waits, in descending order from `version`.
[[nodiscard]] Statement active_waits_from(
    const WorkflowSql& w, std::int64_t version, std::size_t limit);
// Newest first, so that a timeout does not queue behind the backlog of retention.
[[nodiscard]] Statement waits_to_check(const WorkflowSql& w, Timestamp now, std::size_t limit);
// With a `version`, leaves the waits alone if the job has begun to wait again.
[[nodiscard]] Statement end_waits(
    const WorkflowSql& w, const std::string& job, Timestamp check_at,
    std::optional<std::int64_t> version = {});
// Changes only the rows whose check_at is not after `now`.
[[nodiscard]] Statement postpone_ended_waits(
    const WorkflowSql& w, NameList jobs, Timestamp now, Timestamp check_at);
// These two do nothing if the row has changed since it was read.
[[nodiscard]] Statement postpone_wait(const WorkflowSql& w, const Wait& wait, Timestamp check_at);
[[nodiscard]] Statement remove_wait(const WorkflowSql& w, const Wait& wait);

} // namespace rowq::detail::sql
