// Remembers how deliveries ended, where that matters for the next delivery of the same job.
#pragma once

#include "core/engine/admission/restrictions.hpp"
#include "core/engine/consume/deliver/job.hpp"
#include "core/engine/consume/deliver/redelivery_backoff.hpp"
#include "core/engine/consume/deliver/reporter.hpp"

#include <atomic>
#include <mutex>
#include <unordered_map>
#include <vector>

namespace rowq::detail::consume {

// Whether a decision makes its job due again at once, in its old position.
[[nodiscard]] bool keeps_place(const Decision& decision, const TableSpec& table) noexcept;

// Whether the database refused to postpone or dead-letter a job that was not even run. Claims then
// skip that job for a while, because pausing all claims would starve the jobs behind it.
[[nodiscard]] bool is_stuck(const Job& job, const Error& failure);

// An outcome that a failover or deadlock rolled back. Locks do not survive a failover, so it cannot
// simply be sent again. The job is claimed as usual, and the outcome replaces the call of its handler.
struct PendingOutcome {
    std::size_t fingerprint = 0; // the new primary may have given the id to a different job
    int attempt = 0;
    std::optional<Outcome> outcome; // empty: the handler must repeat this attempt
    std::shared_ptr<const query::Failure> failure = {};
};

// Thread safe. While no job is being tracked, a successful built-in ack takes no lock.
class DeliveryHistory {
public:
    using Time = RedeliveryBackoff::Time;

    DeliveryHistory(const claim::Queue& queue, bool has_max_attempts, const Reporter& reporter)
        : queue_(queue), has_max_attempts_(has_max_attempts), reporter_(reporter) {}

    // Records how a delivery ended. failure: null if its settlement was committed.
    void record(const Job& job, const Error* failure);
    // Make claims leave out a job for a while; see RedeliveryBackoff for the difference.
    void skip(const Job& job, std::chrono::milliseconds duration);
    void delay(const Job& job, std::chrono::milliseconds duration);
    [[nodiscard]] bool delay_once(const Job& job, std::chrono::microseconds duration);
    [[nodiscard]] std::vector<Id> skipped() const;

    // Whether an error means that the queue's primary was demoted while the job was in flight. A
    // handler may also throw a read-only error that comes from another database.
    [[nodiscard]] bool is_failover(const Job& job, const Error& error) const;
    // The attempt and outcome of the job's previous delivery, if a failover or deadlock undid it.
    [[nodiscard]] std::optional<PendingOutcome> take_pending_outcome(const Job& job);

    // Gives the job its attempt number, if the table has none.
    void assign_attempt(Job& job) const;

    struct History {
        bool excluded = false; // taken by a claim that began before the job was delayed or skipped
        bool settlement_was_rejected = false;
        int min_attempt = 0;
        std::string rejection = {}; // the error, if the settlement of its last run was rejected
    };
    // Call once per delivery, before it runs.
    [[nodiscard]] History take_history(const Job& job);

    // The latest jobs whose settlement the database has rejected, and its errors.
    [[nodiscard]] std::map<Id, std::string> rejections(std::size_t limit) const;
    [[nodiscard]] std::string settlement_error() const; // see SubscriptionHealth

    // Sets the jobs that claims must leave out. Returns whether an exclusion has ended.
    [[nodiscard]] bool update_exclusions(Time now, admission::Exclusions& exclusions);
    [[nodiscard]] claim::Filter filter() const; // without the jobs of the last update
    [[nodiscard]] Time next_expiry() const;
    [[nodiscard]] bool has_delayed() const;

private:
    struct Rejection {
        std::string error;
        Time at;
        std::size_t fingerprint = 0;
    };

    void track_rejection(const Job& job, const Error* failure);
    [[nodiscard]] bool record_locked(
        const Job& job, const Error* failure, bool custom_sql, Time now);
    void update_attempt_count(const Job& job);
    void count_attempt(const Job& job, bool conflict, Time now);

    const claim::Queue& queue_;
    bool has_max_attempts_;
    bool counts_in_memory_ = !queue_.table.has(Role::attempt);
    const Reporter& reporter_;
    mutable std::mutex mutex_;                                     // guards what follows
    std::unordered_map<Id, int> recent_attempts_, older_attempts_; // if counts_in_memory_
    std::map<Id, PendingOutcome> pending_outcomes_;
    Time last_pending_{};                   // when a pending outcome was last added
    std::atomic<bool> has_pending_ = false; // false: pending_outcomes_ is empty
    RedeliveryBackoff backoff_;
    std::shared_ptr<const query::ExcludedIds> excluded_;
    std::atomic<bool> active_ = false; // false: backoff_ is empty
    std::map<Id, Rejection> rejections_;
    Rejection last_rejection_; // since the last ack
    std::atomic<bool> has_rejections_ = false;
};

} // namespace rowq::detail::consume
