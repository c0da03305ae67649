// The arithmetic of a rate limit.
#pragma once

#include <rowq/limit.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace rowq::detail::claim {

// A token bucket whose whole state is the time at which it is full again (the generic cell rate
// algorithm). Each job takes one token. Does no I/O.
class TokenBucket {
public:
    using Duration = std::chrono::microseconds;

    // The bucket may be emptier than `rate` allows, because the rate was raised or the clock was
    // set back. It then counts as just empty. The tolerance covers a `now` that is slightly stale.
    TokenBucket(const Rate& rate, Timestamp refilled_at, Timestamp now) noexcept
        : interval_((Duration(rate.period).count() - 1) / rate.jobs + 1),
          burst_(rate.effective_burst()),
          refilled_at_(refilled_at),
          now_(now) {
        constexpr std::chrono::seconds tolerance{1};
        const Timestamp empty = now + burst_ * interval_;
        if (refilled_at_ > empty + tolerance) refilled_at_ = empty;
    }

    [[nodiscard]] Timestamp refilled_at() const noexcept { return refilled_at_; }

    [[nodiscard]] std::int64_t tokens() const noexcept {
        const Duration debt = std::max(refilled_at_ - now_, Duration::zero());
        return std::max<std::int64_t>(0, (burst_ * interval_ - debt) / interval_);
    }

    // When the bucket has `count` tokens, unless some are taken first. May be in the past.
    [[nodiscard]] Timestamp time_of(std::int64_t count) const noexcept {
        return refilled_at_ - (burst_ - count) * interval_;
    }

    // How long to wait before trying again. At high rates that is for several tokens, which then
    // share their statements.
    [[nodiscard]] Duration wait() const noexcept {
        constexpr std::chrono::milliseconds min_wait{10};
        if (tokens() > 0) return Duration::zero();
        const auto count = std::min<std::int64_t>(min_wait / interval_, burst_ / 2);
        return time_of(std::max<std::int64_t>(count, 1)) - now_;
    }

    void take(std::int64_t count) noexcept {
        if (count > 0) refilled_at_ = std::max(refilled_at_, now_) + count * interval_;
    }

    // Returns tokens that were taken at `taken_at`, less the refill since then. Had they never been
    // taken, the bucket might have been full and gained nothing in that time.
    void refund(std::int64_t count, Timestamp taken_at) noexcept {
        const Duration amount = count * interval_;
        refilled_at_ -= amount - std::clamp(now_ - taken_at, Duration::zero(), amount);
    }

private:
    Duration interval_; // between two tokens, rounded up
    std::int64_t burst_;
    Timestamp refilled_at_;
    Timestamp now_;
};

} // namespace rowq::detail::claim
