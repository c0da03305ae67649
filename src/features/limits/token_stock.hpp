// Lets a subscription use a part of a high rate without asking the database for each claim.
//
// A token from the bucket must be used at once, or the starts could exceed the burst. So each claim
// would have to write the usage row, and could prefetch almost nothing. But the rate is the burst once
// per *refill time*, the time that an empty bucket needs to fill. A subscription may therefore keep some
// tokens of the burst for itself, and use each again a refill time after its job has started.
//
// The stocks of all subscriptions have at most half of the burst, and so use at most half of the rate.
// While there is any, a token from the bucket costs two, which leaves everyone else the other half.
// Stocks are given up as soon as the bucket runs low, so that a rate that is reached is used in full.
#pragma once

#include "features/limits/limit_usage.hpp"

#include <map>
#include <optional>

namespace rowq::detail::limits {

// One subscription's stock. Times are by the database's clock. Does no I/O.
class TokenStock {
public:
    using Duration = TokenBucket::Duration;

    // Whether a rate is high enough, and its refill time short enough, for stocks.
    [[nodiscard]] static bool suits(const Rate& rate) noexcept;
    // How many tokens of the bucket one job costs.
    [[nodiscard]] static std::int64_t price(const LimitUsage& usage) noexcept {
        return usage.stocks.empty() ? 1 : 2;
    }

    // Updates the subscription's entry in `usage`, and pays for its growth from `bucket`. The stock is
    // open afterwards if it is `wanted`, the rate is far from being reached, and it has `jobs` free tokens.
    void refill(
        LimitUsage& usage, TokenBucket& bucket, std::int64_t holder, std::int64_t jobs, bool wanted,
        Timestamp now);
    // Whether tokens may be taken. The caller must also have refilled it within the last second.
    [[nodiscard]] bool is_open() const noexcept { return is_open_; }
    [[nodiscard]] bool has(std::int64_t jobs, Timestamp now) const noexcept {
        return is_open_ && resting(now) + jobs <= size_;
    }
    [[nodiscard]] bool is_empty() const noexcept { return size_ == 0; }

    // Takes tokens for jobs that start by `latest_start`. Returns the time that put_back() needs.
    Timestamp take(std::int64_t jobs, const Rate& rate, Timestamp latest_start);
    void put_back(std::int64_t jobs, Timestamp rested_at) noexcept;

private:
    [[nodiscard]] std::int64_t resting(Timestamp now) const noexcept;

    std::int64_t size_ = 0;
    bool is_open_ = false;
    std::map<Timestamp, std::int64_t> used_; // by the time from which they may be used again
    std::optional<Timestamp> opens_at_;      // empty until the first refill()
};

} // namespace rowq::detail::limits
