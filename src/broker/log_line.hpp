// Formats and writes log lines, for log_observer() and the CLI.
#pragma once

#include "base/json_object.hpp"

#include <rowq/observer.hpp>
#include <rowq/value.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace rowq::detail {

enum class LogLevel : std::uint8_t { debug, info, warning, error };

struct LogLine {
    LogLevel level = LogLevel::info;
    std::string message = {};     // untrusted
    const Event* event = nullptr; // the event that the line is about, if any
};

// Describes an event. Routine events have the level `debug`. The result refers to `event`.
[[nodiscard]] LogLine log_line_of(const Event& event);

// The level of an event's line, without the cost of describing it.
[[nodiscard]] LogLevel log_level_of(const Event& event) noexcept;

// The JSON members `event`, `id`, `attempt`, `count`, `outcome`, `text`, `wait_seconds`,
// `run_seconds` and `claim_seconds`, as far as the event has them.
[[nodiscard]] JsonMembers event_members(const Event& event);

// Returns one line without its newline and without control characters.
[[nodiscard]] std::string format_log_line(LogFormat format, Timestamp time, const LogLine& line);

// Writes the line to standard error with the current time. Ignores failures. Thread safe.
void write_log(LogFormat format, const LogLine& line) noexcept;

} // namespace rowq::detail
