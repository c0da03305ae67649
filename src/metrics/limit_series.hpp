// Turns the limits of a table into a bounded number of series.
#pragma once

#include "metrics/families.hpp"

#include <rowq/limit.hpp>

#include <span>
#include <string_view>

namespace rowq::detail::metrics {

// Reports the first 200 limits. Partition keys get no series of their own.
void collect_limits(
    std::string_view table, std::span<const LimitStatus> limits, Families& families);

} // namespace rowq::detail::metrics
