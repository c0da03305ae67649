// Ends deliveries: the only path by which a consumer settles or releases a job.
#pragma once

#include "core/engine/claim/claims.hpp"
#include "core/engine/consume/outcome_policy.hpp"
#include "core/engine/consume/scheduler.hpp"
#include "core/foundation/runtime/thread_pool.hpp"

#include <chrono>
#include <deque>
#include <mutex>
#include <optional>
#include <span>

namespace rowq::detail::consume {

// Thread safe. Call it without holding the consumer's lock.
class Completer {
public:
    using Time = runtime::Time;

    // Who begins a settlement, and what that thread does next.
    enum class Caller : std::uint8_t {
        worker,    // a worker after its handler; it may send a claim with the settlement
        waits,     // a thread that blocks until the settlement commits
        continues, // a thread that must not wait for the database
    };

    // Follows the progress of settlements.
    class Listener {
    public:
        struct Advice {
            bool flush_now = false; // no other settlement is likely to share the commit
            bool may_wait = false;  // see claim::Settlement
            std::optional<Scheduler::Claim> chained_claim = {};
        };

        // Called just before a job that was handed to a worker is settled or released.
        virtual Advice on_settling(Job& job, Caller caller) = 0;
        // Called exactly once per job, after its settlement or release has committed or failed.
        virtual void on_done(Job& job, bool committed, Scheduler::Feedback feedback) noexcept = 0;

        virtual ~Listener() = default;
    };

    // A settlement and the next claim, which the caller must send together to save a round trip.
    struct Chained {
        claim::FinishedJob settlement;
        Scheduler::Claim claim;
    };

    Completer(
        const claim::Queue& queue, const SubscriptionConfig& config, claim::Claims& claims,
        OutcomePolicy& policy, DeliveryHistory& delivery_history, const Reporter& reporter,
        ThreadPool& threads, Listener& listener);

    [[nodiscard]] const SubscriptionConfig& config() const noexcept { return config_; }
    [[nodiscard]] const OutcomePolicy& policy() const noexcept { return policy_; }

    // Settles each job whose `decision` is set. If a Chained is returned, the caller must send it.
    [[nodiscard]] std::optional<Chained> complete(std::span<Execution> executions);

    // Like complete(), for a thread that must not wait for the database. Throws as settle_owned().
    void complete_later(Job& job, const Decision& decision) {
        settle(job, decision, Caller::continues, {});
    }

    // These end a Delivery that the application settles, fails or destroys itself. settle_owned()
    // throws lease_lost or lock_lost if shutdown has already released the job.
    void settle_owned(Job& job, Outcome outcome, Caller caller, Job::SettledCallback callback = {});
    void fail_owned(Job& job, const std::exception& error) noexcept;
    void drop(Job& job) noexcept;

    // Returns unstarted jobs to the queue. The scheduler has already marked them as settling.
    void release(const JobList& jobs) noexcept;
    // Takes jobs away from their handlers and releases them. Returns how many are back in the queue
    // by the deadline.
    std::size_t revoke(const JobList& jobs, runtime::Deadline deadline);

    // Receives the result of a settlement. failure: null if it was committed.
    void on_settled(Job& job, const std::exception_ptr& failure) noexcept;

private:
    // A job whose claim has been taken, and whose settlement has not been sent.
    struct Unsent {
        std::shared_ptr<Job> job;
        std::unique_ptr<claim::ClaimedJob> held;
        Time at; // when the job got its outcome
        bool may_wait = false;
    };

    [[nodiscard]] static bool settles_after_steps(
        Job& job, const Decision& decision, const Job::SettledCallback& callback);
    void end(Unsent unsent, bool flush_now) noexcept;
    void end_without_waiting(Unsent unsent) noexcept;
    // Queues the job for a background thread, and starts one unless there are `max_threads`.
    void hand_off(Unsent unsent, std::size_t max_threads) noexcept;
    void end_handed_off() noexcept;
    [[nodiscard]] Decision reviewed(Job& job, const Decision& decision, Time since) noexcept;
    void settle(Job& job, const Decision& decision, Caller caller, Job::SettledCallback callback);
    [[nodiscard]] claim::FinishedJob prepare(
        Job& job, std::unique_ptr<claim::ClaimedJob> held) const noexcept;
    void send(claim::FinishedJob settlement, bool flush_now) noexcept;
    void send_batch(std::vector<claim::FinishedJob> batch, bool flush_now);
    void wait_for_commit(const Job& job) const;
    [[nodiscard]] Error report_revoked(const Job& job) const;
    [[nodiscard]] Scheduler::Feedback report_success(const Job& job) const;
    [[nodiscard]] Scheduler::Feedback report_failure(const Job& job, const Error& error) const;

    const claim::Queue& queue_;
    const SubscriptionConfig& config_;
    claim::Claims& claims_;
    OutcomePolicy& policy_;
    DeliveryHistory& delivery_history_;
    const Reporter& reporter_;
    ThreadPool& threads_;
    Listener& listener_;

    std::mutex mutex_; // guards what follows
    std::deque<Unsent> handed_off_;
    std::size_t background_threads_ = 0;
};

} // namespace rowq::detail::consume
