// The statements that store a job's steps.
#pragma once

#include "features/workflow/sql/workflow.hpp"

namespace rowq::detail::sql {

[[nodiscard]] Statement remove_step(
    const WorkflowSql& w, const Promise& step); // but no later one of its name
// A running job *may go on* unless a cancel request names it, or its lease has passed to a later attempt.
[[nodiscard]] Statement select_if_job_may_go_on(
    const WorkflowSql& w, const Id& job, int attempt, bool reads_requests);
// Like WorkflowSql::add_promises, with that condition.
[[nodiscard]] Statement add_step_if_job_may_go_on(
    const WorkflowSql& w, const Promise& step, const Id& job, int attempt, bool reads_requests);

// These two have no parameters, so that any client of the application can run them. The first replaces the state,
// value and ordinal of a row that still has the ordinal of `from`. The second selects a row if it has this ordinal.
[[nodiscard]] std::string change_step_as_text(
    const WorkflowSql& w, const Promise& from, const Promise& to);
[[nodiscard]] std::string select_step_as_text(const WorkflowSql& w, const Promise& step);

// Selects a row if the job has stored a step, or its start. Its value is 1 if the job's deadline is lifted.
[[nodiscard]] Statement select_any_step(
    const TableSql& t, const ControlSql& control, const Id& job);

} // namespace rowq::detail::sql
