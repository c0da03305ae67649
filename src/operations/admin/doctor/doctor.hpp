// Implements Admin::doctor() and Admin::statements().
#pragma once

#include "operations/admin/source.hpp"

#include <rowq/diagnosis.hpp>
#include <rowq/error.hpp>

#include <vector>

namespace rowq::detail::admin {

[[nodiscard]] DoctorReport doctor(const Source& source, const DoctorOptions& options);
[[nodiscard]] std::vector<StatementPlan> statements(const Source& source);

// The doctor's findings about where the tables are and who may write them. Reads only the catalog.
[[nodiscard]] std::vector<Finding> setup_findings(const Source& source);

} // namespace rowq::detail::admin
