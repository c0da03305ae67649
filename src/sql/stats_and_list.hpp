// The queries of `rowq stats` and `rowq ls`, which count and list jobs by state.
#pragma once

#include "sql/dialect.hpp"

namespace rowq::detail::sql {

// Selects one row per queue: its name ("" without a queue column), the counts of due, delayed,
// running (NULL without leases) and done jobs, and the due time of the oldest due job (NULL
// without retry_after).
[[nodiscard]] Statement select_stats(const Dialect& dialect, const Table& table);

// Selects jobs in claim order: id, queue, state, attempt, due time and payload, with NULL for
// columns that the table lacks.
// `state` filters by "due", "delayed", "running" or "done"; empty selects all. "dead" selects
// the unfinished jobs of a dead letter and labels them so. Other values throw `invalid_config`.
[[nodiscard]] Statement select_jobs(
    const Dialect& dialect, const Table& table, std::string_view state);

} // namespace rowq::detail::sql
