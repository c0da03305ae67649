// Combines the job counts of each queue with its pauses and workers.
#pragma once

#include "operations/admin/job_tables.hpp"

namespace rowq::detail::admin {

// Implements Admin::stats().
[[nodiscard]] TableStats table_stats(const JobTables& tables, const StatsOptions& options);

} // namespace rowq::detail::admin
