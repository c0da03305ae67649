// When the workers of a subscription claim, if each job holds a session. A wake-up or a poll sends one worker. Each
// worker that finds a job lets two more try, so a backlog soon occupies all.
#pragma once

#include "core/engine/consume/schedule/intake.hpp"

namespace rowq::detail::consume {

// Does no I/O, and has no state of its own.
class SessionRules {
public:
    using Time = runtime::Time;

    explicit SessionRules(const Intake& intake) noexcept : intake_(intake) {}

    // When a free worker claims. Time::max(): not before the state has changed.
    [[nodiscard]] Time claim_due(Time now) const noexcept {
        if (intake_.claims() >= intake_.pacer.max_claims()) return Time::max();
        if (intake_.next_claim() > now) return intake_.next_claim();
        return intake_.claimable(0) > 0 || intake_.drains_without_workers() ? now : Time::max();
    }

    // Whether a busy worker claims as it settles. It must be sure to keep its place, so the pool must have no other
    // member and miss no worker.
    [[nodiscard]] bool claims_with_settlement(Time now) const noexcept {
        if (intake_.budget.is_shared() || intake_.budget.lacks_workers()) return false;
        if (intake_.jobs.batches() || intake_.jobs.ready_tasks() > 0) return false;
        return intake_.pacer.has_backlog() && intake_.next_claim() <= now;
    }

private:
    const Intake& intake_;
};

} // namespace rowq::detail::consume
