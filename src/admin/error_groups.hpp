// Groups dead jobs by their last error.
#pragma once

#include "admin/job_tables.hpp"

namespace rowq::detail::admin {

// Implements Admin::dead_by_error().
[[nodiscard]] std::vector<ErrorGroup> error_groups(
    const JobTables& tables, const std::optional<std::string>& queue);

} // namespace rowq::detail::admin
