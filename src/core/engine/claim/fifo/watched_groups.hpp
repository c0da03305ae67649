// Claims from the FIFO groups that a KeyWatch offers, in place of a walk over all of them.
#pragma once

#include "core/engine/claim/claims.hpp"

#include <mutex>
#include <optional>

namespace rowq::detail::claim {

// Like a RoundRobinCursor, each claim starts after the group that the previous one reached. Thread safe.
class WatchedGroups {
public:
    // Both must outlive this object.
    WatchedGroups(const Queue& queue, Claims& strategy) noexcept
        : queue_(queue), strategy_(strategy) {}

    // Call after KeyWatch::catch_up(). The result is empty only after all candidates were tried. Throws Error.
    [[nodiscard]] ClaimResult claim(ClaimRequest request);

private:
    const Queue& queue_;
    Claims& strategy_;
    std::mutex mutex_;
    std::optional<Id> position_; // empty if the previous claim has tried every candidate
};

} // namespace rowq::detail::claim
