// Implements Admin::explain(): gathers the facts about a job, then decides on the reasons.
#pragma once

#include "operations/admin/job_tables.hpp"

namespace rowq::detail::admin {

[[nodiscard]] Explanation explain(const Source& source, const Id& id);
// For the doctor, which judges past runs by itself: only the reasons that hold the job back now.
[[nodiscard]] Explanation explain_present(
    const Source& source, const Id& id, const DoctorOptions& patience);

// Reads the newest records without their contents. Returns fewer if the search takes over a second,
// and none if the history is missing or may not be read.
[[nodiscard]] RunPage sample_history(const Target& target, RunFilter filter, std::size_t limit);

// Reads a job without its payload.
[[nodiscard]] std::optional<JobInfo> find_job_summary(const JobTables& tables, const Id& id);

} // namespace rowq::detail::admin
