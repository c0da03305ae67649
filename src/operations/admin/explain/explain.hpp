// Implements Admin::explain(): gathers the facts about a job, then decides on the reasons.
#pragma once

#include "operations/admin/job_tables.hpp"

namespace rowq::detail::admin {

[[nodiscard]] Explanation explain(const Source& source, const Id& id);

// Reads a job without its payload, from the job table or the dead-letter table.
[[nodiscard]] std::optional<JobInfo> find_job_summary(const JobTables& tables, const Id& id);

} // namespace rowq::detail::admin
