// Exponential backoff, shared by everything that retries.
#pragma once

#include <algorithm>
#include <chrono>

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

} // namespace rowq::detail
