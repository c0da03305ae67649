// Chooses the outcome for a job that failed, cannot be decoded or has run out of attempts.
#pragma once

#include "table/description.hpp"

#include <rowq/outcome.hpp>
#include <rowq/subscription.hpp>

#include <chrono>
#include <optional>

namespace rowq::detail::consume {

[[nodiscard]] constexpr bool is_retry(Outcome outcome) noexcept {
    return outcome.kind() == Outcome::Kind::retry || outcome.kind() == Outcome::Kind::retry_after;
}

[[nodiscard]] constexpr bool has_delay(Outcome outcome) noexcept {
    return outcome.kind() == Outcome::Kind::retry_after || outcome.kind() == Outcome::Kind::snooze;
}

// The default outcome after a handler throws. `jitter`, in [0, 1), cuts the delay by up to half.
[[nodiscard]] Outcome after_failure(
    const SubscriptionOptions& options, int attempt, double jitter) noexcept;

// The outcome for a job that cannot be decoded. Empty: skip the job and leave its row unchanged.
[[nodiscard]] std::optional<Outcome> decode_error_outcome(
    const TableSpec& table, const SubscriptionOptions& options, int attempt, double jitter) noexcept;

// Turns a retry into a dead letter once the job has reached max_attempts.
[[nodiscard]] Outcome capped(
    Outcome outcome, const SubscriptionOptions& options, int attempt) noexcept;

} // namespace rowq::detail::consume
