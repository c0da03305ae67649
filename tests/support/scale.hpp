// How much and how long: less work and more patience under a sanitizer.
#pragma once

#include <chrono>
#include <cstdlib>

namespace rowq::test {

#if defined(ROWQ_SANITIZED)
inline constexpr int slowdown = 10;
#else
inline constexpr int slowdown = 1;
#endif

// A large number of rows, smaller where each takes longer.
[[nodiscard]] constexpr int scaled(int rows) noexcept { return rows / slowdown; }

// How long a test waits for what should happen soon: far more than it takes, so that only a hang reaches it.
inline constexpr std::chrono::seconds soon{slowdown == 1 ? 30 : 90};

// For leases that end, or would end, while a test looks on; long enough to be renewed in time on a machine that is busy.
inline constexpr std::chrono::milliseconds short_lease{slowdown == 1 ? 2'000 : 5'000};

// `make torture` says how long each cell of the matrix is to suffer; nothing: as briefly as every test.
[[nodiscard]] inline std::chrono::seconds torture() {
    const char* const seconds = std::getenv("ROWQ_TORTURE");
    return std::chrono::seconds(seconds != nullptr ? std::atoi(seconds) : 0);
}

} // namespace rowq::test
