// Parses and formats durations and times.
#pragma once

#include <rowq/value.hpp>

#include <chrono>
#include <string>
#include <string_view>

namespace rowq::cli {

// Parses "500ms", "30s", "5m" or "2h"; fractions are allowed. Throws UsageError naming `option`.
[[nodiscard]] std::chrono::milliseconds parse_duration(
    std::string_view option, const std::string& text);

// Formats a relative time, such as "3s ago" or "in 2m".
[[nodiscard]] std::string format_relative_time(std::chrono::microseconds from_now);

// Formats a duration with about three digits, such as "0.4ms", "1.25s" or "7d".
[[nodiscard]] std::string format_duration(std::chrono::microseconds duration);

// Parses a date and time. Requires an offset, because either guess, UTC or local time, could run a job
// hours early. Throws UsageError.
[[nodiscard]] Timestamp parse_due_time(std::string_view option, const std::string& text);

// Parses a duration before `now`, "today", "yesterday", or a date with an optional time. A day stands
// for its start. The time zone is the local one unless the text has one. Throws UsageError.
[[nodiscard]] Timestamp parse_past_time(
    std::string_view option, const std::string& text, Timestamp now);

// Formats a time in the local time zone, such as "2026-11-30 16:04:05 CET".
[[nodiscard]] std::string format_local_time(Timestamp time);

} // namespace rowq::cli
