#include "consume/retry_policy.hpp"

#include "base/backoff.hpp"

namespace rowq::detail::consume {

Outcome after_failure(
    const Table& table, const SubscriptionOptions& options, int attempt, double jitter) noexcept {
    if (!table.has(Role::retry_after)) return retry();
    // retry_after() clamps the bounds, which could otherwise overflow as microseconds.
    const Backoff backoff{
        retry_after(options.first_backoff).delay(), retry_after(options.max_backoff).delay()};
    return retry_after(backoff.delay(attempt, jitter));
}

std::optional<Outcome> decode_error_outcome(
    const Table& table, const SubscriptionOptions& options, int attempt, double jitter) noexcept {
    if (options.on_decode_error) return *options.on_decode_error;
    if (!options.dead_letter.empty()) return dead_letter();
    if (table.has(Role::retry_after)) return after_failure(table, options, attempt, jitter);
    return std::nullopt;
}

Outcome capped(Outcome outcome, const SubscriptionOptions& options, int attempt) noexcept {
    const bool again =
        outcome.kind() == Outcome::Kind::retry || outcome.kind() == Outcome::Kind::retry_after;
    return again && options.max_attempts && attempt >= *options.max_attempts ? dead_letter()
                                                                             : outcome;
}

} // namespace rowq::detail::consume
