#include "features/limits/token_stock.hpp"

namespace rowq::detail::limits {

using namespace std::chrono_literals;

namespace {

// With a smaller burst, a stock for one claim would take a noticeable part of the rate.
constexpr std::int64_t min_burst = 100;
constexpr auto max_refill_time = 1s;
// A backlog empties the bucket well within this time, if it can reach the rate at all.
constexpr auto min_time_of_plenty = 1s;
// If the traffic is above half of the rate, a stock empties the bucket, and delays jobs until it is gone.
// A claim that outgrows the stock gets nothing. Both must stay rare.
constexpr auto time_after_shortage = 5min;
// An entry must outlast the second in which tokens are taken, the wait of a prefetched job and the refill time.
constexpr auto min_validity = 3s;

TokenStock::Duration refill_time(const Rate& rate) noexcept {
    return rate.effective_burst() * TokenBucket(rate, {}, {}).interval();
}

} // namespace

bool TokenStock::suits(const Rate& rate) noexcept {
    return rate.effective_burst() >= min_burst && refill_time(rate) <= max_refill_time;
}

void TokenStock::refill(
    LimitUsage& usage, TokenBucket& bucket, std::int64_t holder, std::int64_t jobs, bool wanted,
    Timestamp now) {
    used_.erase(used_.begin(), used_.upper_bound(now));
    auto& stocks = usage.stocks;
    auto own = std::ranges::find(stocks, holder, &Holding::holder);
    if (own == stocks.end()) own = stocks.insert(own, {.holder = holder});

    const std::int64_t needed = resting(now) + jobs;
    const std::int64_t room = bucket.burst() / 2 - (total(stocks) - own->count);
    const auto size = needed <= own->count ? own->count : std::min(needed + needed / 2, room);
    const std::int64_t cost = 2 * std::max<std::int64_t>(size - own->count, 0);
    const std::int64_t plenty = bucket.tokens() - bucket.burst() / 4;
    const bool fits = needed <= size && size <= room && cost <= plenty;
    if (!opens_at_) opens_at_ = now + min_time_of_plenty;
    if (plenty < 0 || (is_open_ && !fits)) opens_at_ = now + time_after_shortage;
    is_open_ = wanted && fits && size > 0 && now >= opens_at_;

    own->count = size_ = is_open_ ? size : std::min(own->count, resting(now));
    if (is_open_) bucket.take(cost);
    if (is_open_ && own->expires < now + min_validity) own->expires = now + min_validity + 1s;
    if (size_ == 0) stocks.erase(own);
}

Timestamp TokenStock::take(std::int64_t jobs, const Rate& rate, Timestamp latest_start) {
    const Timestamp rested_at = latest_start + refill_time(rate);
    used_[rested_at] += jobs;
    return rested_at;
}

void TokenStock::put_back(std::int64_t jobs, Timestamp rested_at) noexcept {
    if (const auto found = used_.find(rested_at); found != used_.end()) found->second -= jobs;
}

std::int64_t TokenStock::resting(Timestamp now) const noexcept {
    std::int64_t tokens = 0;
    for (auto one = used_.upper_bound(now); one != used_.end(); ++one) tokens += one->second;
    return tokens;
}

} // namespace rowq::detail::limits
