// Helpers shared by the baseline loops.
#pragma once

#include <fmt/chrono.h>

#include <chrono>
#include <cstddef>
#include <ctime>
#include <functional>
#include <future>
#include <string>
#include <vector>

namespace rowq::bench {

inline void run_on_threads(std::size_t count, const std::function<void()>& work) {
    std::vector<std::future<void>> threads;
    for (std::size_t i = 0; i < count; ++i) threads.push_back(std::async(std::launch::async, work));
    for (auto& each : threads) each.get();
}

// Formats a time in UTC, for example "2026-12-20 01:44:38.000000".
inline std::string format_utc(std::chrono::system_clock::time_point instant) {
    const auto micros =
        std::chrono::floor<std::chrono::microseconds>(instant.time_since_epoch()).count();
    return fmt::format(
        "{:%Y-%m-%d %H:%M:%S}.{:06}", fmt::gmtime(static_cast<std::time_t>(micros / 1'000'000)),
        micros % 1'000'000);
}

} // namespace rowq::bench
