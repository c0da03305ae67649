// The records of the history as `rowq history` and `rowq show` print them.
#pragma once

#include <rowq/admin.hpp>

namespace rowq::cli {

// Says why a run may have no record: the history is off, or goes back only to `oldest`.
[[nodiscard]] std::string history_extent(
    const Admin& admin, const std::optional<std::string>& queue, std::optional<Timestamp> oldest);

// Returns a line such as "succeeded at .., attempt 1, waited 2s, ran 40ms, on host:7".
[[nodiscard]] std::string run_summary(const RunRecord& run);

// Prints the queue, kind, keys, headers and payload of a record as fields.
void print_job_of_run(const RunRecord& run);
// Prints its error and its log as fields.
void print_run_output(const RunRecord& run);

inline constexpr std::size_t run_label_width = 9;

} // namespace rowq::cli
