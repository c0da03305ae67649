// Lists jobs page by page, with a bounded amount of work per page.
#pragma once

#include "admin/job_tables.hpp"

namespace rowq::detail::admin {

// Implements Admin::list().
[[nodiscard]] JobPage list_jobs(const JobTables& tables, const JobQuery& query);

} // namespace rowq::detail::admin
