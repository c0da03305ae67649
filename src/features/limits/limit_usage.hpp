// What all processes together use of one limit: for a queue, or for one of its partition keys.
#pragma once

#include "core/storage/sql/collation.hpp"

#include <rowq/limit.hpp>
#include <rowq/value.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::limits {

// Identifies a row of usage within its queue: the queue's own, or that of one partition key.
using UsageRowId = std::int64_t;
inline constexpr UsageRowId queue_usage_row = 0;
struct AccountId {
    std::string queue;
    UsageRowId usage_row = queue_usage_row;

    [[nodiscard]] bool is_of_key() const noexcept { return usage_row != queue_usage_row; }
    // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 misreads the implicit comparison with 0
    auto operator<=>(const AccountId&) const = default;
};

// A positive hash, which is the same for all spellings that the key's column takes for equal.
[[nodiscard]] UsageRowId key_usage_row(sql::Collation collation, std::string_view key);

// What one subscription holds of a limit.
struct Holding {
    std::int64_t holder = 0;
    std::int64_t count = 0;
    Timestamp expires = {};
    bool locked = false;      // the holding also ends with its holder's lock; see HolderLocks
    std::int64_t job_set = 0; // the same for all subscriptions that can take the same jobs
    std::int64_t spare = 0;   // how many of `count` it keeps in stock, without a job

    bool operator==(const Holding&) const = default;
};
using Holdings = std::vector<Holding>;

[[nodiscard]] std::int64_t total(
    const Holdings& holdings, std::int64_t Holding::*part = &Holding::count);

// Times are by the database's clock.
struct LimitUsage {
    Timestamp refilled_at = {}; // see TokenBucket
    Timestamp last_turn = {};   // see RateTurn
    Holdings slots = {};
    // The job sets that have due jobs but no slot, in the order of their arrival. Each counts as one slot.
    Holdings waiting = {};
    Holdings stocks = {}; // see TokenStock

    [[nodiscard]] std::int64_t slots_in_use() const {
        return total(slots) - total(slots, &Holding::spare);
    }
    // From this time on, the usage is the same as none.
    [[nodiscard]] Timestamp expiry() const noexcept;
    void remove_expired(Timestamp now);

    bool operator==(const LimitUsage&) const = default;
};

// The stored form of all but `refilled_at` is a list of entries, separated by spaces. A holding is its
// members, separated by colons. The entries of `waiting`, `stocks` and `last_turn` begin with a name.
[[nodiscard]] std::string encode_usage(const LimitUsage& usage);
// Skips malformed entries, and ignores further fields, which a later version may add.
[[nodiscard]] LimitUsage decode_usage(std::string_view text);

// A token bucket whose whole state is the time at which it is full again (the generic cell rate
// algorithm). Each job takes one token. Does no I/O.
//
// A prefetched job starts up to `lead` after it took its token. The token is therefore dated at the
// end of that time, but must be available at its beginning. The starts then keep to the rate and the
// burst wherever in that time they fall. The price is that a full bucket has fewer tokens to give.
class TokenBucket {
public:
    using Duration = std::chrono::microseconds;

    // The tokens of this much time are taken together, so that their jobs share statements. That
    // is half of the default burst: a process may be as late again before the bucket overflows.
    static constexpr std::chrono::milliseconds batch_time{50};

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
    [[nodiscard]] std::int64_t burst() const noexcept { return burst_; }

    [[nodiscard]] std::int64_t tokens() const noexcept {
        const Duration debt = std::max<Duration>(refilled_at_ - now_, lead_);
        return std::max<std::int64_t>(0, (burst_ * interval_ - debt) / interval_);
    }

    // When the bucket has `count` tokens, unless some are taken first. May be in the past.
    [[nodiscard]] Timestamp time_of(std::int64_t count) const noexcept {
        return refilled_at_ - (burst_ - count) * interval_;
    }

    [[nodiscard]] Duration interval() const noexcept { return interval_; }

    // How many tokens are worth waiting for.
    [[nodiscard]] std::int64_t batch() const noexcept {
        return std::max<std::int64_t>(
            std::min<std::int64_t>(batch_time / interval_, burst_ / 2), 1);
    }

    // The tokens that can be taken while a batch is left for others. A full bucket has at least one.
    [[nodiscard]] std::int64_t surplus() const noexcept {
        const Duration excess = now_ - time_of(std::min(batch(), burst_ - 1));
        return std::clamp<std::int64_t>(excess / interval_, 0, tokens());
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

} // namespace rowq::detail::limits
