// The statements of rowq::Admin on rowq_promises and rowq_waits.
#pragma once

#include "features/workflow/sql/workflow.hpp"

namespace rowq::detail::sql {

// Selects the promises of the groups whose names follow `after`, in name order.
[[nodiscard]] Statement select_groups(
    const WorkflowSql& w, const std::string& after, bool only_open, std::size_t limit);
// Selects, as owners, the members of a job group that are pending or may have been redriven, newest first.
[[nodiscard]] Statement select_cancellable_members(const WorkflowSql& w, const std::string& group);

// Selects a job's steps, newest first: the name, the beginning of the value, whether there is a
// value, the time in microseconds, the state and the StoredCall.
[[nodiscard]] Statement select_steps(
    const WorkflowSql& w, const std::string& job, std::size_t value_bytes, std::size_t limit);

// Selects the promises of a job's unread signals, oldest first, and perhaps some of jobs with similar ids.
[[nodiscard]] Statement select_signals_of(
    const WorkflowSql& w, const std::string& job, std::size_t limit);

// These select waits, for WorkflowSql::read_waits(). The first two include those that have ended.
[[nodiscard]] Statement select_waits_of(
    const WorkflowSql& w, const std::string& job, std::size_t limit);
[[nodiscard]] Statement select_waits_for(
    const WorkflowSql& w, const std::string& target, std::size_t limit);
[[nodiscard]] Statement select_active_waits(
    const WorkflowSql& w, bool newest_first, std::size_t limit);

// These two test select_if_job_may_go_on() for many jobs. The first selects the id of each that is
// still held, and the attempt that has its lease, or 0 if the row cannot tell. The second selects ids as text.
[[nodiscard]] Statement select_running_attempts(const WorkflowSql& w, std::span<const Id> jobs);
[[nodiscard]] Statement select_jobs_to_cancel(const WorkflowSql& w);

// Selects the unread signals of all jobs, without their values.
[[nodiscard]] Statement select_all_signals(const WorkflowSql& w);
// Selects the active waits whose sleep or timeout has ended, oldest first.
[[nodiscard]] Statement select_timed_out_waits(
    const WorkflowSql& w, Timestamp now, std::size_t limit);

} // namespace rowq::detail::sql
