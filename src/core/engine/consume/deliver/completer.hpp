// Ends deliveries: the only path by which a consumer settles or releases a job.
#pragma once

#include "core/engine/claim/claims.hpp"
#include "core/engine/consume/deliver/outcome_policy.hpp"
#include "core/engine/consume/schedule/queue_pacer.hpp"
#include "core/foundation/runtime/thread_pool.hpp"

#include <chrono>
#include <deque>
#include <mutex>
#include <optional>
#include <span>

namespace rowq::detail::consume {

using FinishedJobs = SmallVector<claim::FinishedJob, 1>;

// The job that a settlement belongs to.
[[nodiscard]] inline Job& job_of(const claim::FinishedJob& finished) noexcept {
    return static_cast<Job&>(*finished.owner);
}

// Thread safe. Call it without holding the consumer's lock.
class Completer {
public:
    using Time = runtime::Time;

    // Who begins a settlement, and what that thread does next.
    enum class Caller : std::uint8_t {
        waits,     // a thread that blocks until the settlement commits
        continues, // a thread that must not wait for the database
    };

    // Follows the progress of settlements.
    class Listener {
    public:
        // Called just before a job that its handler has kept is settled or released.
        virtual void on_settling(Job& job) = 0;
        // May keep the plain ack of such a job for later. Returns the settlements to commit now.
        virtual FinishedJobs on_plain_ack(claim::FinishedJob ack) {
            FinishedJobs due;
            due.push_back(std::move(ack));
            return due;
        }
        // Called exactly once per job, after its settlement or release has committed or failed.
        virtual void on_done(Job& job, bool committed, Feedback feedback) noexcept = 0;

        virtual ~Listener() = default;
    };

    Completer(
        const claim::Queue& queue, const SubscriptionConfig& config, claim::Claims& claims,
        OutcomePolicy& policy, DeliveryHistory& delivery_history, const Reporter& reporter,
        ThreadPool& threads, Listener& listener);

    [[nodiscard]] const SubscriptionConfig& config() const noexcept { return config_; }
    [[nodiscard]] const OutcomePolicy& policy() const noexcept { return policy_; }

    // A worker ends its task in two steps, between which the consumer marks the jobs as settling. The first adds
    // the settlement of each job whose `decision` is set to `finished`.
    void finish(std::span<Execution> executions, FinishedJobs& finished);
    void commit(FinishedJobs finished) noexcept;

    // Whether it is an ack that may wait for a round, as far as RoundRules::acks_due() allows.
    [[nodiscard]] bool is_plain_ack(const claim::FinishedJob& finished) const;

    // Settles a job for a thread that must not wait for the database. Throws as settle_owned().
    void complete_later(Job& job, const Decision& decision) {
        settle(job, decision, Caller::continues, {});
    }

    // These end a Delivery that the application settles, fails or destroys itself. settle_owned()
    // throws lease_lost or lock_lost if shutdown has already released the job.
    void settle_owned(Job& job, Outcome outcome, Caller caller, Job::SettledCallback callback = {});
    void fail_owned(Job& job, const std::exception& error) noexcept;
    void drop(Job& job) noexcept;

    // Returns unstarted jobs to the queue. The consumer has already marked them as settling.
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
        bool is_awaited = true;
    };

    [[nodiscard]] static bool settles_after_steps(
        Job& job, const Decision& decision, const Job::SettledCallback& callback);
    void end(Unsent unsent) noexcept;
    void end_without_waiting(Unsent unsent) noexcept;
    // Queues the job for a background thread, and starts one unless there are `max_threads`.
    void hand_off(Unsent unsent, std::size_t max_threads) noexcept;
    void end_handed_off() noexcept;
    [[nodiscard]] Decision reviewed(Job& job, const Decision& decision, Time since) noexcept;
    void settle(Job& job, const Decision& decision, Caller caller, Job::SettledCallback callback);
    [[nodiscard]] claim::FinishedJob prepare(
        Job& job, std::unique_ptr<claim::ClaimedJob> held) const noexcept;
    void send(claim::FinishedJob settlement) noexcept;
    void send_batch(std::vector<claim::FinishedJob> batch) noexcept;
    void wait_for_commit(const Job& job) const;
    [[nodiscard]] Error report_revoked(const Job& job) const;
    [[nodiscard]] Feedback report_success(const Job& job) const;
    [[nodiscard]] Feedback report_failure(const Job& job, const Error& error) const;

    const claim::Queue& queue_;
    const SubscriptionConfig& config_;
    claim::Claims& claims_;
    const bool has_plain_acks_;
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
