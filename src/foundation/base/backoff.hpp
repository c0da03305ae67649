// Exponential backoff, shared by everything that retries.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace rowq::detail {

struct Backoff {
    std::chrono::microseconds first;
    std::chrono::microseconds max;

    // Returns `first`, doubled for each attempt after the first and capped at `max`. `jitter`, in
    // [0, 1), shortens the result by up to half.
    [[nodiscard]] constexpr std::chrono::microseconds delay(
        int attempt, double jitter = 0) const noexcept {
        auto full = std::min(first, max);
        for (int i = 1; i < attempt && full.count() > 0 && full < max; ++i)
            full += std::min(full, max - full);
        return full - std::chrono::duration_cast<std::chrono::microseconds>(full * (jitter / 2));
    }
};

// A random `jitter` for Backoff::delay(), for code that has no injected source of randomness.
// It is a multiplicative hash of the time, so forked processes do not repeat each other's values.
[[nodiscard]] inline double random_jitter() noexcept {
    const auto ticks = std::chrono::steady_clock::now().time_since_epoch().count();
    return static_cast<double>(static_cast<std::uint64_t>(ticks) * 0x9e3779b97f4a7c15U >> 11U) *
           0x1p-53;
}

} // namespace rowq::detail
