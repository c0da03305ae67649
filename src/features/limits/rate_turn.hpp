// Lets the subscriptions that wait for a rate take turns.
#pragma once

#include "features/limits/limit_usage.hpp"

namespace rowq::detail::limits {

// If every waiting process came back for the next token, all would write the same row at the same
// moment, and all but one in vain. So a subscription that gets fewer tokens than it wants books a
// turn: it moves LimitUsage::last_turn on by the time in which its tokens accrue, and stays away
// until then. The cost per job then does not depend on the number of processes.
//
// A turn only says when to ask. Tokens always come from the TokenBucket, so the rate holds even if a
// process misses its turn or knows nothing of turns.
//
// One subscription's state. Times are by the database's clock. Does no I/O.
class RateTurn {
public:
    // No turn is booked further ahead, which bounds the delay that stopped processes can cause.
    static constexpr std::chrono::seconds horizon{1};

    // Takes up to `wanted` tokens and returns how many. Books a turn if they are too few.
    [[nodiscard]] std::int64_t take(
        std::int64_t wanted, TokenBucket& bucket, Timestamp& last_turn, Timestamp now) noexcept;
    // Gives up the booked turn, if there is one.
    void cancel(Timestamp& last_turn) noexcept;
    // When to call take() again. May be in the past.
    [[nodiscard]] Timestamp next_visit() const noexcept { return next_visit_; }

private:
    Timestamp next_visit_{};
    TokenBucket::Duration booked_{}; // by how much the coming turn has moved `last_turn`
    // A turn lasts for a moment, because row and advisory locks take one token per claim.
    Timestamp ends_at_{};
    std::int64_t taken_ = 0; // in the current or latest turn
};

} // namespace rowq::detail::limits
