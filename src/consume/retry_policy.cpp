// Exponential backoff, default outcomes and the attempt limit.
#include "consume/retry_policy.hpp"

#include <algorithm>

namespace rowq::detail::consume {

std::chrono::milliseconds backoff(
    int attempt, std::chrono::milliseconds first, std::chrono::milliseconds longest) noexcept {
    auto delay = first;
    for (int i = 1; i < attempt && delay.count() > 0 && delay < longest; ++i) delay *= 2;
    return std::min(delay, longest);
}

Outcome after_failure(
    const Table& table, const SubscriptionOptions& options, int attempt, double jitter) noexcept {
    if (!table.has(Role::retry_after)) return retry();
    const std::chrono::duration<double, std::milli> delay(
        backoff(attempt, options.first_backoff, options.max_backoff));
    return retry_after(delay * (1 - jitter / 2));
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
