// Detects pauses of the whole machine, during which leases can expire without being renewed.
#pragma once

#include "support/history.hpp"

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <thread>
#include <vector>

namespace rowq::test {

class Stalls {
public:
    struct Stall {
        std::int64_t from;
        std::int64_t until;
    };

    // Returns the stalls detected so far.
    [[nodiscard]] std::vector<Stall> all() const {
        const std::lock_guard lock(mutex_);
        return stalls_;
    }

private:
    void watch(const std::stop_token& stop) {
        constexpr std::int64_t shortest = 300'000'000;
        std::unique_lock lock(mutex_);
        for (auto last = monotonic_ns(); !stop.stop_requested();) {
            changed_.wait_for(lock, stop, std::chrono::milliseconds(20), [] { return false; });
            const auto now = monotonic_ns();
            if (now - last > shortest) stalls_.push_back({last, now});
            last = now;
        }
    }

    mutable std::mutex mutex_;
    std::condition_variable_any changed_;
    std::vector<Stall> stalls_;
    std::jthread monitor_{[this](const std::stop_token& stop) { watch(stop); }};
};

} // namespace rowq::test
