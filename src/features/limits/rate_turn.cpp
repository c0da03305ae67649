#include "features/limits/rate_turn.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::limits {

std::int64_t RateTurn::take(
    std::int64_t wanted, TokenBucket& bucket, Timestamp& last_turn, Timestamp now) noexcept {
    if (wanted == 0) return 0;
    if (std::exchange(booked_, {}).count() > 0) {
        ends_at_ = now + TokenBucket::batch_time;
        taken_ = 0;
    }
    const bool in_turn = now < ends_at_;
    // A turn far beyond the horizon comes from a damaged row, or from a clock that was set back.
    const bool others_wait = last_turn > now && last_turn < now + 2 * horizon;
    const auto granted =
        std::min(wanted, others_wait && !in_turn ? bucket.surplus() : bucket.tokens());
    bucket.take(granted);
    if (in_turn) taken_ += granted;

    // Booking the next turn now saves a write, but a subscription whose workers are all busy might miss that turn.
    // So it books only if the bucket can keep the tokens of one missed turn for the others.
    const bool books_ahead = in_turn && others_wait && granted > 1 && bucket.batch() > 1;
    if (granted == wanted && !books_ahead) {
        next_visit_ = others_wait || bucket.tokens() > 0 ? now : bucket.time_of(bucket.batch());
        return granted;
    }
    // The previous turn began late, so the first token of this one is late too.
    if (in_turn && taken_ == 0 && bucket.time_of(1) < ends_at_) {
        next_visit_ = bucket.time_of(1);
        return 0;
    }
    // More workers become free before the next turn, so it is no smaller than the previous one.
    const auto demand = in_turn ? taken_ + wanted - granted : std::max(taken_, wanted);
    const auto tokens = std::min(demand, bucket.batch());
    const auto length = tokens * bucket.interval();
    const auto start = std::max(bucket.time_of(tokens), others_wait ? last_turn + length : now);
    ends_at_ = {};
    if (start <= now + horizon) {
        next_visit_ = last_turn = start;
        booked_ = length;
    } else {
        next_visit_ = std::max<Timestamp>(now + horizon, bucket.time_of(1));
    }
    return granted;
}

void RateTurn::cancel(Timestamp& last_turn) noexcept {
    last_turn = std::max(last_turn - std::exchange(booked_, {}), Timestamp{});
    next_visit_ = {};
}

} // namespace rowq::detail::limits
