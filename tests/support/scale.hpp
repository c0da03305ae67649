// Test sizes and timeouts. Sanitizer builds do less work and wait longer.
#pragma once

#include <chrono>
#include <cstdlib>

namespace rowq::test {

#if defined(ROWQ_SANITIZED)
inline constexpr int slowdown = 10;
#else
inline constexpr int slowdown = 1;
#endif

// Reduces a row count in sanitizer builds.
[[nodiscard]] constexpr int scaled(int rows) noexcept { return rows / slowdown; }

// The default timeout. It is generous, so that only a hang reaches it.
inline constexpr std::chrono::seconds soon{slowdown == 1 ? 30 : 90};

// Short enough to expire during a test, but long enough to be renewed on a busy machine.
inline constexpr std::chrono::milliseconds short_lease{slowdown == 1 ? 2'000 : 5'000};

// The duration of each torture test, as set by `tools/stages torture`. Zero selects the short default.
[[nodiscard]] inline std::chrono::seconds torture() {
    const char* const seconds = std::getenv("ROWQ_TORTURE");
    return std::chrono::seconds(seconds != nullptr ? std::atoi(seconds) : 0);
}

} // namespace rowq::test
