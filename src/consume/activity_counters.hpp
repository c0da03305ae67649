// Counts a subscription's events for the per-minute counters in the control tables.
#pragma once

#include "control/shared_state.hpp"

#include <rowq/observer.hpp>

#include <algorithm>
#include <mutex>
#include <utility>

namespace rowq::detail::consume {

// Thread safe.
class ActivityCounters {
public:
    void count(const Event& event) {
        if (event.kind == Event::Kind::started) count_start(event);
        if (event.kind == Event::Kind::settled && event.outcome) count_outcome(*event.outcome);
    }

    // Returns what was counted since the last call.
    [[nodiscard]] control::Counters take() {
        const std::lock_guard lock(mutex_);
        return std::exchange(counters_, {});
    }

private:
    void count_start(const Event& event) {
        const std::lock_guard lock(mutex_);
        ++counters_.started;
        if (!event.wait_time) return;
        const auto wait = std::chrono::round<std::chrono::milliseconds>(*event.wait_time).count();
        ++counters_.waits;
        counters_.total_wait_ms += wait;
        counters_.max_wait_ms = std::max(counters_.max_wait_ms, wait);
    }

    void count_outcome(Outcome outcome) {
        const std::lock_guard lock(mutex_);
        switch (outcome.kind()) {
        case Outcome::Kind::ack:
        case Outcome::Kind::drop: ++counters_.succeeded; break;
        case Outcome::Kind::retry:
        case Outcome::Kind::retry_after: ++counters_.retried; break;
        case Outcome::Kind::dead_letter: ++counters_.dead; break;
        case Outcome::Kind::snooze: break;
        }
    }

    std::mutex mutex_;
    control::Counters counters_;
};

} // namespace rowq::detail::consume
