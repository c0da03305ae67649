// A job's past is in two places. The history has its runs, but may be off, pruned or unreadable. Its
// row has only its failures, and may be gone. `rowq show` and the dashboard combine the two.
#pragma once

#include <rowq/admin.hpp>

namespace rowq::cli {

struct JobRuns {
    std::vector<RunRecord> runs = {};           // newest first; at most one has a payload
    bool more = false;                          // older runs are left out
    std::vector<RecordedFailure> failures = {}; // those of the row that `runs` lacks, oldest first
    std::optional<Timestamp> oldest = {};       // see RunPage::oldest
    std::string error = {};                     // why the history cannot be read

    // How a job without a row has ended, such as "done".
    [[nodiscard]] std::string_view final_state() const;
};

// Throws Error only if the database is unreachable.
[[nodiscard]] JobRuns read_job_runs(
    const Admin& admin, const Id& id, const std::optional<JobDetails>& row);

// Says why a run may have no record: the history is off, or goes back only to `oldest`.
[[nodiscard]] std::string history_extent(
    const Admin& admin, const std::optional<std::string>& queue, std::optional<Timestamp> oldest);

// Parses names that are separated by commas. "failures" stands for those of is_failure(). Throws
// Error `invalid_config`.
[[nodiscard]] std::vector<RunOutcome> parse_run_outcomes(std::string_view names);

// Returns a line such as "succeeded at .., attempt 1, waited 2s, ran 40ms, on host:7".
[[nodiscard]] std::string run_summary(const RunRecord& run);

// Prints the queue, kind, keys, headers and payload of a record as fields.
void print_job_of_run(const RunRecord& run);
// Prints its error and its log as fields.
void print_run_output(const RunRecord& run);

inline constexpr std::size_t run_label_width = 9;

} // namespace rowq::cli
