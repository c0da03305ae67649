// The options that a subscription sets for all its jobs, and that a kind of job may override.
#pragma once

#include <rowq/delivery.hpp>
#include <rowq/detail/access.hpp>
#include <rowq/detail/api.hpp>
#include <rowq/job_type.hpp>
#include <rowq/middleware.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace rowq::detail {

inline constexpr std::chrono::milliseconds default_stuck_after{10'000};

struct JobOptions {
    bool is_final = false; // they have been read, so a later change would have no effect
    std::optional<int> max_attempts;
    std::optional<std::pair<std::chrono::milliseconds, std::chrono::milliseconds>> backoff;
    std::optional<std::chrono::milliseconds> timeout;
    std::chrono::milliseconds stuck_after = default_stuck_after;
    std::optional<std::chrono::milliseconds> expires;
    std::function<Outcome(const std::exception&, const Delivery&)> on_failure;
};

[[noreturn]] ROWQ_API void reject_late_option();

// Decodes and runs one job. Returns std::nullopt if the handler owns the delivery and settles it.
// Throws Undecodable or the handler's exception.
using HandlerFunction = std::function<std::optional<Outcome>(Delivery&)>;

struct KindOptions : JobOptions {
    std::vector<std::string> names; // the kind's name, then its aliases
    bool is_fallback = false;
    std::vector<std::shared_ptr<Middleware>> middleware;
    HandlerFunction call;
    bool takes_delivery = false; // see Handler
    std::optional<std::string> death_hook_kind;
    std::string death_hook_queue;
    const DeclaredType* type = nullptr; // if the handler's parameter has named the kind
};

} // namespace rowq::detail

namespace rowq {

/// The options that a Subscription sets for all its jobs, and that a Kind may override.
/// @tparam Handle One of these two classes.
template <class Handle>
class JobOptionSetters {
public:
    /// Limits the time from the start of a handler until the job's outcome. Default: no limit.
    ///
    /// At the limit, the job's tokens fire and the observer gets `timed_out`. If the handler then
    /// throws or gives up (see Delivery::abort_token()), the attempt fails with a timeout error and
    /// Subscription::on_failure() applies. Any other outcome stands. A coroutine is also
    /// cancelled; see on_executor().
    ///
    /// A thread cannot be killed, so a handler that ignores the token keeps its worker and its
    /// claim. It is reported as `stuck`, also by Broker::health() and Admin::workers().
    ///
    /// @param limit 1 ms to 1 year.
    /// @param stuck_after The time from the timeout until the report: 0 to 1 year. Default: 10 s.
    Handle timeout(
        std::chrono::milliseconds limit,
        std::chrono::milliseconds stuck_after = detail::default_stuck_after) const {
        this->editable().timeout = limit;
        this->editable().stuck_after = stuck_after;
        return handle();
    }

    /// Lets a job expire instead of running it, from this long after its first attempt was due.
    /// PushOptions::expires takes precedence. Requires the control tables, and either `due_at` and
    /// `attempt` columns or `created_at`; see docs/guides/handlers.md.
    /// @param limit 1 ms to 100 years. Default: jobs never expire.
    Handle expires(std::chrono::milliseconds limit) const {
        this->editable().expires = limit;
        return handle();
    }

    /// Dead-letters a job instead of retrying it after attempt `n`. Requires
    /// Subscription::dead_letter(), or a table with a `failed_at` column or a dead status.
    ///
    /// Without an `attempt` column, each subscription counts attempts in memory: the count restarts
    /// with the process and does not include crashes.
    ///
    /// @param n At least 1, or unlimited_attempts. Default: 25 if jobs can die and the table has
    ///   `attempt` and `due_at` columns, which gives up after 4 to 9 days. Otherwise unlimited.
    Handle max_attempts(int n) const {
        this->editable().max_attempts = n;
        return handle();
    }

    /// Sets the exponential backoff of the default failure policy. The delay doubles with each
    /// attempt, and jitter shortens it by up to 50%.
    /// @param first_delay The delay after attempt 1. Default: 1 s.
    /// @param max_delay The maximum delay. Default: 1 day where max_attempts() defaults to 25,
    ///   and otherwise 5 min.
    Handle backoff(
        std::chrono::milliseconds first_delay, std::chrono::milliseconds max_delay) const {
        this->editable().backoff = {first_delay, max_delay};
        return handle();
    }

protected:
    /// @cond
    [[nodiscard]] auto& editable() const {
        auto& options = detail::Access::options(handle());
        if (options.is_final) detail::reject_late_option();
        return options;
    }
    /// @endcond

private:
    [[nodiscard]] const Handle& handle() const noexcept {
        return static_cast<const Handle&>(*this);
    }
};

} // namespace rowq
