// When leases are renewed, as functions of the lease length.
#pragma once

#include <algorithm>
#include <chrono>

namespace rowq::detail::claim {

struct RenewalTiming {
    using Duration = std::chrono::microseconds;
    Duration lease;

    // A renewal is due when any lease has this much time left.
    [[nodiscard]] Duration due_margin() const { return lease / 2; }
    // A renewal includes all leases with at most this much time left, so they share a statement.
    [[nodiscard]] Duration batch_margin() const { return lease * 3 / 4; }
    // The minimum time between renewals, since one that just failed would probably fail again.
    [[nodiscard]] Duration pause() const {
        return std::min<Duration>(std::chrono::seconds(1), lease / 8);
    }
};

} // namespace rowq::detail::claim
