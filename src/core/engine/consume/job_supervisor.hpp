// Interrupts and holds back individual jobs: on an operator's request, or after a timeout.
#pragma once

#include "core/engine/consume/job.hpp"
#include "core/engine/consume/reporter.hpp"
#include "core/engine/consume/subscription_config.hpp"
#include "features/control/cancel_requests.hpp"
#include "core/foundation/runtime/timeline.hpp"

#include <functional>
#include <memory>
#include <optional>

namespace rowq::detail::consume {

// Thread safe. Calls the observer, so do not hold the consumer's lock.
class JobSupervisor {
public:
    using Time = runtime::Time;

    // `started_jobs` returns the jobs that have been handed to a worker and have no outcome yet.
    JobSupervisor(
        const SubscriptionConfig& config, const claim::Queue& queue, const Reporter& reporter,
        std::function<JobList()> started_jobs)
        : config_(config),
          queue_(queue),
          reporter_(reporter),
          started_jobs_(std::move(started_jobs)) {}

    // Call before the first claim. Otherwise no job is ever cancelled.
    void watch(std::shared_ptr<control::CancelRequests> requests) {
        requests_ = std::move(requests);
    }
    [[nodiscard]] bool watches() const { return requests_ && requests_->tables(); }
    // Whether a known request has the job's id.
    [[nodiscard]] bool is_named(const Job& job) const;
    // Like is_named(), for a job that is about to start. Reads the requests if what is known is too
    // old for that, and throws Error if that fails.
    [[nodiscard]] bool is_named_now(const Job& job) const;
    [[nodiscard]] bool must_read(const Job& job) const; // whether is_named_now() would
    // Interrupts the started jobs that are named.
    void interrupt_cancelled() const;
    // Returns the decision that cancels a job under its claim, or nothing if no request that was
    // stored before `since` is meant for it. Throws Error if the database fails, or if the
    // subscription's description lacks the columns for the request.
    [[nodiscard]] std::optional<Decision> cancellation(const Job& job, Time since) const;
    void report_cancelled(const Job& job) const;
    // Returns the decision that ends a job which has not started by its deadline.
    [[nodiscard]] Decision expiry(const Job& job) const;

    // Interrupts and reports the jobs that have timed out. Returns when to call again.
    [[nodiscard]] Time check_timeouts(Time now) const;

private:
    [[nodiscard]] Decision termination(
        const Job& job, lifecycle::Event event, sql::CancelEffect effect,
        claim::Effects effects) const;

    const SubscriptionConfig& config_;
    const claim::Queue& queue_;
    const Reporter& reporter_;
    std::function<JobList()> started_jobs_;
    std::shared_ptr<control::CancelRequests> requests_;
};

} // namespace rowq::detail::consume
