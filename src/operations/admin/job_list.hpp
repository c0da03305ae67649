// Finds and lists jobs, with a bounded amount of work per call.
#pragma once

#include "operations/admin/job_tables.hpp"

#include <map>

namespace rowq::detail::admin {

// Cuts before a UTF-8 character instead of inside it. Returns whether the value was longer.
bool truncate_value(std::optional<std::string>& value, std::size_t bytes);

// Reads jobs by id.
// Returns those of the filter's ids that exist and meet its other conditions.
[[nodiscard]] std::multimap<Id, JobInfo> read_job_infos(
    const JobTables& tables, const sql::JobView& view, const JobFilter& filter,
    std::size_t payload_bytes);

// Implements Admin::show().
[[nodiscard]] std::optional<JobDetails> find_job(const JobTables& tables, const Id& id);

// Implements Admin::list(). Without JobQuery::progress it does bounded work, as a diagnosis needs,
// so that the page may be short.
[[nodiscard]] JobPage list_jobs(const JobTables& tables, const JobQuery& query);

} // namespace rowq::detail::admin
