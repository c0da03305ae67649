// What all processes together use of one limit: for a queue, or for one of its partition keys.
#pragma once

#include <rowq/limit.hpp>
#include <rowq/value.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::admission {

// The concurrency slots that one subscription holds.
struct SlotShare {
    std::int64_t holder = 0;
    std::int64_t slots = 0;
    Timestamp expires = {};
    bool locked = false; // the share also ends with its holder's lock; see HolderLock

    bool operator==(const SlotShare&) const = default;
};

// Times are by the database's clock.
struct LimitUsage {
    Timestamp refilled_at = {}; // see TokenBucket
    std::vector<SlotShare> shares = {};

    [[nodiscard]] std::int64_t slots() const noexcept;
    // From this time on, the usage is the same as none.
    [[nodiscard]] Timestamp expiry() const noexcept;

    bool operator==(const LimitUsage&) const = default;
};

// The stored form of the shares is "holder:slots:expiry:locked" for each, separated by spaces.
[[nodiscard]] std::string encode_shares(const std::vector<SlotShare>& shares);
// Skips malformed entries, and ignores further fields, which a later version may add.
[[nodiscard]] std::vector<SlotShare> decode_shares(std::string_view text);

// A token bucket whose whole state is the time at which it is full again (the generic cell rate
// algorithm). Each job takes one token. Does no I/O.
//
// A prefetched job starts up to `lead` after it took its token. The token is therefore dated at the
// end of that time, but must be available at its beginning. The starts then keep to the rate and the
// burst wherever in that time they fall. The price is that a full bucket has fewer tokens to give.
class TokenBucket {
public:
    using Duration = std::chrono::microseconds;

    // The bucket may be emptier than `rate` allows, because the rate was raised or the clock was
    // set back. It then counts as just empty. The tolerance covers a `now` that is slightly stale.
    TokenBucket(const Rate& rate, Timestamp refilled_at, Timestamp now, Duration lead = {}) noexcept
        : interval_(interval_of(rate)),
          lead_(std::min(lead, max_lead(rate))),
          burst_(rate.effective_burst()),
          refilled_at_(refilled_at),
          now_(now) {
        constexpr std::chrono::seconds tolerance{1};
        const Timestamp empty = now + burst_ * interval_;
        if (refilled_at_ > empty + tolerance) refilled_at_ = empty;
    }

    // The lead that costs half of the burst. It is zero if the burst is one job.
    [[nodiscard]] static Duration max_lead(const Rate& rate) noexcept {
        return rate.effective_burst() / 2 * interval_of(rate);
    }

    [[nodiscard]] Timestamp refilled_at() const noexcept { return refilled_at_; }

    [[nodiscard]] std::int64_t tokens() const noexcept {
        const Duration debt = std::max<Duration>(refilled_at_ - now_, lead_);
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
        if (count > 0) refilled_at_ = std::max(refilled_at_, now_ + lead_) + count * interval_;
    }

    // Returns tokens that were taken at `taken_at`, less the refill since then. Had they never been
    // taken, the bucket might have been full and gained nothing in that time.
    void refund(std::int64_t count, Timestamp taken_at) noexcept {
        const Duration amount = count * interval_;
        refilled_at_ -= amount - std::clamp(now_ - taken_at, Duration::zero(), amount);
    }

private:
    [[nodiscard]] static Duration interval_of(const Rate& rate) noexcept {
        return Duration((Duration(rate.period).count() - 1) / rate.jobs + 1);
    }

    Duration interval_; // between two tokens, rounded up
    Duration lead_;
    std::int64_t burst_;
    Timestamp refilled_at_;
    Timestamp now_;
};

} // namespace rowq::detail::admission
