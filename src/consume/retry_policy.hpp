// What follows an outcome, a failure, or a row that does not decode.
#pragma once

#include "table/description.hpp"

#include <rowq/outcome.hpp>
#include <rowq/subscription.hpp>

#include <chrono>
#include <optional>

namespace rowq::detail::consume {

// first, doubled each attempt, never above longest: finite and never falling for any attempt. Attempts below 1 count as 1.
[[nodiscard]] std::chrono::milliseconds backoff(
    int attempt, std::chrono::milliseconds first, std::chrono::milliseconds longest) noexcept;

// The default for a handler that threw. jitter in [0, 1) takes away up to half of the delay.
[[nodiscard]] Outcome after_failure(
    const Table& table, const SubscriptionOptions& options, int attempt, double jitter) noexcept;

// The outcome for a job that cannot be decoded. Empty: skip the job and leave its row unchanged.
[[nodiscard]] std::optional<Outcome> decode_error_outcome(
    const Table& table, const SubscriptionOptions& options, int attempt, double jitter) noexcept;

// The outcome as it is settled: a row that has used up its attempts moves instead of being retried.
[[nodiscard]] Outcome capped(
    Outcome outcome, const SubscriptionOptions& options, int attempt) noexcept;

} // namespace rowq::detail::consume
