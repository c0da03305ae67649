// How each kind of job is run and retried.
#pragma once

#include "core/foundation/base/backoff.hpp"
#include "core/model/table/description.hpp"

#include <rowq/detail/handler.hpp>
#include <rowq/outcome.hpp>
#include <rowq/subscription.hpp>

#include <chrono>
#include <optional>
#include <unordered_map>

namespace rowq::detail::consume {

[[nodiscard]] constexpr bool is_retry(Outcome outcome) noexcept {
    return outcome.type() == Outcome::Type::retry || outcome.type() == Outcome::Type::retry_after;
}

[[nodiscard]] constexpr bool has_delay(Outcome outcome) noexcept {
    return outcome.type() == Outcome::Type::retry_after || outcome.type() == Outcome::Type::snooze;
}

using MiddlewareList = std::vector<std::shared_ptr<Middleware>>;

// The options of one kind, completed with the subscription's and with the defaults.
struct JobPolicy {
    std::optional<int> max_attempts = {}; // empty: unlimited
    bool has_default_limit = false;
    Backoff backoff = {};
    std::optional<std::chrono::milliseconds> timeout = {};
    std::chrono::milliseconds stuck_after = {};
    std::optional<std::chrono::milliseconds> expires = {};
    decltype(JobOptions::on_failure) on_failure = {};
    MiddlewareList middleware = {};
    HandlerFunction call = {};   // null for a batch handler, and for an unknown kind
    bool takes_delivery = false; // see Handler

    [[nodiscard]] bool is_last(int attempt) const noexcept {
        return max_attempts && attempt >= *max_attempts;
    }
    // The default outcome after a handler throws. `jitter`, in [0, 1), cuts the delay by up to half.
    [[nodiscard]] Outcome after_failure(int attempt, double jitter) const noexcept {
        return retry_after(backoff.delay(attempt, jitter));
    }
    // Turns a retry into a dead letter once the job has reached max_attempts.
    [[nodiscard]] Outcome capped(Outcome outcome, int attempt) const noexcept {
        return is_retry(outcome) && is_last(attempt) ? dead_letter() : outcome;
    }
};

// The policies of one subscription. Immutable, and so thread safe.
class JobPolicies {
public:
    JobPolicies() = default;
    // Throws `invalid_config` if an option is invalid or two handlers have the same kind.
    JobPolicies(
        const TableSpec& table, const SubscriptionOptions& options, const Handler& handler,
        const MiddlewareList& middleware);

    [[nodiscard]] const JobPolicy& of(const Content& job) const;
    [[nodiscard]] bool has_handler_for(const Content& job) const {
        return has_fallback_ || by_kind_.contains(job.kind);
    }
    // The kinds to claim, in order. Empty: all.
    [[nodiscard]] std::vector<std::string> claimed_kinds() const;
    [[nodiscard]] AttemptLimits attempt_limits() const;
    [[nodiscard]] std::optional<std::chrono::milliseconds> shortest_timeout() const noexcept {
        return shortest_timeout_;
    }
    [[nodiscard]] bool has_deadlines() const noexcept { return has_deadlines_; }

private:
    void add(const KindOptions& kind, const JobPolicy& policy);

    std::unordered_map<std::string, JobPolicy> by_kind_;
    JobPolicy fallback_;
    bool has_fallback_ = false;
    bool has_deadlines_ = false;
    std::optional<std::chrono::milliseconds> shortest_timeout_;
};

// The outcome for a job that cannot be decoded, where `delayed` is that of an ordinary failure.
// Empty: skip the job and leave its row unchanged.
[[nodiscard]] std::optional<Outcome> decode_error_outcome(
    const TableSpec& table, const SubscriptionOptions& options, Outcome delayed) noexcept;

} // namespace rowq::detail::consume
