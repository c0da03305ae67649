// Parses and formats durations.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

namespace rowq::cli {

// Parses "500ms", "30s", "5m" or "2h"; fractions are allowed. Throws UsageError naming `option`.
[[nodiscard]] std::chrono::milliseconds parse_duration(
    std::string_view option, const std::string& text);

// Formats a relative time, such as "3s ago" or "in 2m".
[[nodiscard]] std::string format_relative_time(std::chrono::microseconds from_now);

} // namespace rowq::cli
