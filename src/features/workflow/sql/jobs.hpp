// The statements with which workflows read and change the job table.
#pragma once

#include "features/workflow/sql/death_hooks.hpp"
#include "features/workflow/sql/workflow.hpp"

namespace rowq::detail::sql {

// See select_stored_jobs(). Ignores the table's `where`.
[[nodiscard]] Statement select_jobs(
    const WorkflowSql& w, std::span<const Id> ids, PromiseLock lock = {});
// Like select_jobs(), with the job's headers even if they have no marker.
[[nodiscard]] Statement select_job_and_headers(const WorkflowSql& w, const Id& job);
// Sets the job's headers, unless they are no longer `old`.
[[nodiscard]] Statement replace_headers(
    const WorkflowSql& w, const Id& job, const std::string& old, const std::string& headers);
// Changes nothing, but fails unless the user may update the headers.
[[nodiscard]] Statement update_no_headers(const WorkflowSql& w);
// Selects the id, marked_headers() and the incarnation of these jobs, in any session.
[[nodiscard]] Statement select_markers(const WorkflowSql& w, std::span<const Id> ids);
// Selects when the oldest job was pushed that is unfinished, or has failed and has steps:
// a value of created_at or, without that
// column, the time of the oldest step in microseconds.
[[nodiscard]] Statement select_oldest_job(const WorkflowSql& w);
// Applies change_to() to the job Parameter::id.
[[nodiscard]] Statement change_job(const WorkflowSql& w, lifecycle::State state);
// Inserts the hook's job for the job Parameter::id. The columns that it does not copy have the
// parameters of a push.
[[nodiscard]] Statement insert_death_hook(const WorkflowSql& w, const DeathHook& hook);
// The SQL with which an operator moves the sequence of ids past the jobs that have a row or a promise. Empty
// if the ids are not integers.
[[nodiscard]] std::optional<std::string> raise_id_sequence(const WorkflowSql& w);

// See former_dead_letters.hpp. The values are those of the column is_table.
enum class DeadLetterType : std::uint8_t { queue = 0, table = 1 };
[[nodiscard]] std::string select_former_dead_letters(
    const ControlSql& control, DeadLetterType type);
// Selects those of the ids that exist in a table with the job table's columns.
[[nodiscard]] Statement select_ids_in(
    const WorkflowSql& w, std::string_view table, std::span<const Id> ids);

} // namespace rowq::detail::sql
