// Decides why a job is not running. Does no I/O.
#pragma once

#include "admin/explain/facts.hpp"

#include <vector>

namespace rowq::detail::admin {

// Returns at least one reason, the decisive one first. docs/interfaces/explain.md lists the codes.
[[nodiscard]] std::vector<Reason> decide_reasons(const JobFacts& facts);

} // namespace rowq::detail::admin
