#include "consume/retry_policy.hpp"

#include "base/backoff.hpp"

namespace rowq::detail::consume {

Outcome after_failure(const SubscriptionOptions& options, int attempt, double jitter) noexcept {
    // retry_after() clamps the bounds, which could otherwise overflow as microseconds.
    const Backoff backoff{
        retry_after(options.first_backoff).delay(), retry_after(options.max_backoff).delay()};
    return retry_after(backoff.delay(attempt, jitter));
}

std::optional<Outcome> decode_error_outcome(
    const TableSpec& table, const SubscriptionOptions& options, int attempt, double jitter) noexcept {
    if (options.on_decode_error) return *options.on_decode_error;
    if (!options.dead_letter.empty() || table.has_dead_state()) return dead_letter();
    if (table.has(Role::due_at)) return after_failure(options, attempt, jitter);
    return std::nullopt;
}

Outcome capped(Outcome outcome, const SubscriptionOptions& options, int attempt) noexcept {
    return is_retry(outcome) && options.max_attempts && attempt >= *options.max_attempts
               ? dead_letter()
               : outcome;
}

} // namespace rowq::detail::consume
