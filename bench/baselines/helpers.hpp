// Helpers shared by the baseline loops.
#pragma once

#include <fmt/chrono.h>

#include <chrono>
#include <ctime>
#include <string>

namespace rowq::bench {

// Formats a time in UTC, for example "2026-12-20 01:44:38.000000".
inline std::string format_utc(std::chrono::system_clock::time_point instant) {
    const auto micros =
        std::chrono::floor<std::chrono::microseconds>(instant.time_since_epoch()).count();
    return fmt::format(
        "{:%Y-%m-%d %H:%M:%S}.{:06}", fmt::gmtime(static_cast<std::time_t>(micros / 1'000'000)),
        micros % 1'000'000);
}

} // namespace rowq::bench
