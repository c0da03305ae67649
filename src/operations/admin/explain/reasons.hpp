// Decides why a job is not running. Does no I/O.
#pragma once

#include "operations/admin/explain/facts.hpp"

#include <vector>

namespace rowq::detail::admin {

// Returns at least one reason, the decisive one first. docs/reference/explain.md lists the codes.
[[nodiscard]] std::vector<Reason> decide_reasons(const JobFacts& facts);

// Returns "45 s", "3 min", "5 h" or "12 days".
[[nodiscard]] std::string rounded_duration(std::chrono::microseconds duration);

} // namespace rowq::detail::admin
