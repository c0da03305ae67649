// Reads jobs by id.
#pragma once

#include "admin/job_tables.hpp"

#include <map>

namespace rowq::detail::admin {

// Returns those of the filter's ids that exist and meet its other conditions.
[[nodiscard]] std::multimap<Id, JobInfo> read_job_infos(
    const JobTables& tables, const sql::JobView& view, const JobFilter& filter,
    std::size_t payload_bytes);

// Implements Admin::find().
[[nodiscard]] std::optional<JobDetails> find_job(const JobTables& tables, const Id& id);

} // namespace rowq::detail::admin
