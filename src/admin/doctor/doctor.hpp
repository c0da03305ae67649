// Implements Admin::doctor() and Admin::statements().
#pragma once

#include "admin/source.hpp"

#include <rowq/diagnosis.hpp>
#include <rowq/error.hpp>

#include <vector>

namespace rowq::detail::admin {

[[nodiscard]] DoctorReport doctor(const Source& source, const DoctorOptions& options);
[[nodiscard]] std::vector<StatementPlan> statements(const Source& source);

// The finding for an error while connecting.
[[nodiscard]] Finding unreachable_database(const Error& error);

} // namespace rowq::detail::admin
