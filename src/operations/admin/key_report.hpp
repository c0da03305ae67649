// Implements Admin::keys().
#pragma once

#include "operations/admin/job_tables.hpp"

namespace rowq::detail::admin {

[[nodiscard]] KeyReport key_report(const JobTables& tables, const KeyQuery& query);

} // namespace rowq::detail::admin
