// A job's past is in two places. The history has its runs, but may be off, pruned or unreadable. Its
// row has only its failures, and may be gone. `rowq show` and the dashboard combine the two.
#pragma once

#include <rowq/admin.hpp>

namespace rowq::dashboard {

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

// Parses names that are separated by commas. "failures" stands for those of is_failure(). Throws
// Error `invalid_config`.
[[nodiscard]] std::vector<RunOutcome> parse_run_outcomes(std::string_view names);

} // namespace rowq::dashboard
