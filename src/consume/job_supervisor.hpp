// Interrupts and holds back individual jobs: on an operator's request, or after a timeout.
#pragma once

#include "consume/job.hpp"
#include "consume/reporter.hpp"

#include <rowq/subscription.hpp>

#include <atomic>
#include <functional>
#include <mutex>
#include <set>
#include <string>

namespace rowq::detail::consume {

// Thread safe. Calls the observer, so do not hold the consumer's lock.
class JobSupervisor {
public:
    using Time = std::chrono::steady_clock::time_point;
    using Names = std::set<std::string, std::less<>>;

    // `started_jobs` returns the jobs that have been handed to a worker and have no outcome yet.
    JobSupervisor(
        const SubscriptionOptions& options, const Reporter& reporter,
        std::function<JobList()> started_jobs)
        : options_(options), reporter_(reporter), started_jobs_(std::move(started_jobs)) {}

    // Sets the jobs that must not start: those with these ids. Interrupts those that have started.
    void hold_back(const Names& cancelled_ids);
    [[nodiscard]] bool holds_back(const Job& job) const;

    // Interrupts and reports the jobs that have timed out. Returns when to call again.
    [[nodiscard]] Time check_timeouts(Time now) const;

private:
    const SubscriptionOptions& options_;
    const Reporter& reporter_;
    std::function<JobList()> started_jobs_;

    std::atomic<bool> holds_any_ = false; // avoids the lock in the usual case
    mutable std::mutex mutex_;
    Names cancelled_ids_;
};

} // namespace rowq::detail::consume
