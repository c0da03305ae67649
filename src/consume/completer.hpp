// Ends deliveries: the only path by which a consumer settles or releases a job.
#pragma once

#include "claim/claims.hpp"
#include "consume/outcome_policy.hpp"
#include "consume/scheduler.hpp"

#include <chrono>
#include <optional>
#include <span>

namespace rowq::detail::consume {

// Thread safe. Call it without holding the consumer's lock.
class Completer {
public:
    using Time = std::chrono::steady_clock::time_point;

    // Who begins a settlement, and what that thread does next.
    enum class Caller : std::uint8_t {
        worker,    // asks the scheduler for its next action, and may chain a claim
        waits,     // waits for the commit
        continues, // does something else
    };

    // Follows the progress of settlements.
    class Listener {
    public:
        struct Advice {
            bool flush_now = false; // no other settlement is likely to share the commit
            std::optional<Scheduler::Claim> chained_claim = {};
        };

        // Called before the settlement of a running or deferred job is sent.
        virtual Advice on_settling(Job& job, Caller caller) = 0;
        // Called exactly once for every job, last of all.
        virtual void on_done(Job& job, bool committed, Scheduler::Feedback feedback) noexcept = 0;

        virtual ~Listener() = default;
    };

    // A settlement that the caller must send together with the claim.
    struct Chained {
        claim::FinishedJob settlement;
        Scheduler::Claim claim;
    };

    Completer(
        const claim::Queue& queue, const SubscriptionOptions& options, claim::Claims& claims,
        OutcomePolicy& policy, RedeliveryGuard& redeliveries, const Reporter& reporter,
        Listener& listener) noexcept;

    // Settles the jobs of a task that have a decision.
    [[nodiscard]] std::optional<Chained> complete(std::span<Execution> executions);

    // For deliveries that the application owns. settle_owned() throws lease_lost or lock_lost if
    // shutdown has already released the job.
    void settle_owned(Job& job, Outcome outcome, Caller caller, Job::SettledCallback callback = {});
    void fail_owned(Job& job, const std::exception& error) noexcept;
    void drop(Job& job) noexcept;

    // Releases jobs for the scheduler, which already counts them as settling.
    void release(const JobList& jobs) noexcept;
    // Takes jobs away from their handlers and releases them. Returns how many are back in the queue
    // by the deadline.
    std::size_t revoke(const JobList& jobs, Time deadline);

    // Receives the result of a settlement. failure: null if it was committed.
    void on_settled(Job& job, const std::exception_ptr& failure) noexcept;

private:
    void settle(Job& job, const Decision& decision, Caller caller, Job::SettledCallback callback);
    [[nodiscard]] static claim::FinishedJob prepare(
        Job& job, std::unique_ptr<claim::ClaimedJob> held) noexcept;
    void send(claim::FinishedJob settlement, bool flush_now) noexcept;
    void send_batch(std::vector<claim::FinishedJob> batch, bool flush_now);
    void wait_for_commit(const Job& job) const;
    [[nodiscard]] Error report_revoked(const Job& job) const;
    [[nodiscard]] Scheduler::Feedback report_success(const Job& job) const;
    [[nodiscard]] Scheduler::Feedback report_failure(const Job& job, const Error& error) const;

    const claim::Queue& queue_;
    const SubscriptionOptions& options_;
    claim::Claims& claims_;
    OutcomePolicy& policy_;
    RedeliveryGuard& redeliveries_;
    const Reporter& reporter_;
    Listener& listener_;
};

} // namespace rowq::detail::consume
