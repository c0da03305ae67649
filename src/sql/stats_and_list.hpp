// The queries of `rowq stats`, `rowq ls` and `rowq show`. All apply the table's `where`.
#pragma once

#include "sql/dialect.hpp"

namespace rowq::detail::sql {

// Selects one row per queue: its name ("" without a queue column), the counts of due, delayed,
// running (NULL if rows do not show it), done and dead jobs, the earliest retry_after of a due job,
// and the earliest created_at of a due job that has no retry_after.
[[nodiscard]] Statement select_stats(const Dialect& dialect, const Table& table);

// Where to look for jobs.
enum class JobScope : std::uint8_t {
    table,
    queue,       // Parameter::queue
    dead_letter, // Parameter::queue or, without a queue column, the table; its jobs count as dead
};

// Selects jobs in claim order: id, queue, state, attempt, retry_after, payload, last_error, errors
// and locked_by, with NULL for columns that the table lacks. `state` is the name of a RowState, or
// empty for all. Other values throw `invalid_config`.
[[nodiscard]] Statement select_jobs(
    const Dialect& dialect, const Table& table, std::string_view state,
    JobScope scope = JobScope::table);

// Selects the job Parameter::id: the columns of select_jobs(), then all those of the catalog.
[[nodiscard]] Statement select_job(
    const Dialect& dialect, const Table& table, const Catalog& catalog, JobScope scope);

} // namespace rowq::detail::sql
