// One delivery of a job, shared by the consumer, the handler and the settlement.
#pragma once

#include "core/engine/claim/claims.hpp"
#include "core/engine/consume/schedule/scheduled_job.hpp"
#include "core/foundation/runtime/timeline.hpp"
#include "core/storage/db/fork.hpp"

#include <rowq/error.hpp>
#include <rowq/job_info.hpp>
#include <rowq/step.hpp>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <thread>

namespace rowq::detail::consume {

class Completer;
struct JobPolicy;

// What happens to a job at the end of its delivery.
struct Decision {
    enum class Reason : std::uint8_t {
        normal,
        postponed,    // rescheduled without running, or for a step, so no attempt is used up
        timed_out,    // a statement of its handler timed out
        conflict,     // its handler's transaction hit a deadlock or serialization failure
        failover,     // its handler failed because the primary became read-only
        no_resources, // it could not start, for lack of system resources or of the cancel requests
        dropped,      // its delivery was destroyed unsettled
        no_dead_letter, // retried, because the subscription has no dead letter to move it to
        cancelled,      // a request names it; it is released unless `termination` is set
    };

    // A settlement that ends the job without an outcome: it is cancelled, deleted or expired.
    struct Termination {
        sql::Statement change;
        lifecycle::Event event;
        claim::Effects effects = {}; // remove the operator's requests
    };

    std::optional<Outcome> outcome = {}; // empty: release the job in place
    Reason reason = Reason::normal;
    Timestamp due_at = {};                              // for retry_after and snooze
    std::shared_ptr<const query::Failure> failure = {}; // what to record in the row, if anything
    std::shared_ptr<const Termination> termination = {};

    [[nodiscard]] lifecycle::Event event() const noexcept;
};

// Leaves a handler whose job runs again later for the sake of a step, without using an attempt.
struct Postponed : Suspended {
    std::optional<Outcome> outcome = {};    // retry_after() or snooze(); empty: release the job
    std::optional<JobFailure> failure = {}; // to record in the job's row and history
};

// Returns a step's failure as the job's row, its history and the log show it.
[[nodiscard]] JobFailure as_job_failure(const StepFailed& failure, Outcome outcome);

// What a feature outside the core keeps for one delivery. A job without one costs it nothing.
class Attachment {
public:
    virtual ~Attachment() = default;
    // Called before the handler. Only the first call may send statements. If it throws Error, the job
    // is released.
    virtual void prepare() = 0;
    // Null, or the exception that decides the job's outcome whatever its handler does: Suspended,
    // Interrupted or an error.
    [[nodiscard]] virtual std::exception_ptr halted_by() const noexcept = 0;
    // Called when the handler has ended. Afterwards no step starts, and halted_by() stays as it is.
    // If the handler `has_succeeded` before the end of its journal, this halts the run first.
    virtual void close(bool has_succeeded) noexcept = 0;
    // Lets the open step or wait call `action` when it ends. Returns false if there is none.
    [[nodiscard]] virtual bool after_open_call(std::function<void()> action) = 0;
    // Whether the job must not start, because its deadline has passed.
    [[nodiscard]] virtual bool is_overdue() const = 0;
    // These two are called for the settlement, on any thread, and must not block.
    virtual void add_effects(const Decision& decision, claim::Effects& effects) noexcept = 0;
    virtual void committed(const Decision& decision) noexcept = 0;
};

// Returns the attachment of a job that was just claimed, or null. It may remove headers that are
// meant for it. If a handler asks for one later, the result is not null.
using Attach = std::function<std::shared_ptr<Attachment>(Content& job, bool is_asked_for)>;

// Reads what the earlier attempts of a job have stored. Sets Job::renewed_attempts(), and may give the
// job an attachment. Throws Error.
class Job;
using RecallAttempts = std::function<void(Job& job, int attempt)>;

// The record of one delivery; see claim/settle/records.hpp.
class DeliveryRecord : public claim::Record {
public:
    using Record::Record;

    virtual void log(std::string_view text) = 0;
    [[nodiscard]] virtual std::size_t log_limit() const noexcept = 0;
    [[nodiscard]] virtual std::unique_ptr<DeliveryRecord> copy() const = 0;

    // Completes the record from the job's decision. Returns whether it must commit with the settlement.
    [[nodiscard]] virtual bool finish(const Job& job) noexcept = 0;
    // Called after finish(), when the settlement has ended. `failure` is null on success.
    virtual void settled(const Job& job, const Error* failure) noexcept = 0;
    // Called on a copy, for a failed attempt of a step after which the run goes on.
    virtual void write_as_failed_step(const Job& job, std::string error) = 0;
};

// Implements rowq::Delivery. The application may keep a delivery after the broker is gone, so the
// Completer is reached through a weak pointer. Thread safe, except where noted.
class Job final : public DeliveryState,
                  public ScheduledJob,
                  public claim::SettlementListener,
                  public std::enable_shared_from_this<Job> {
public:
    using Time = runtime::Time;
    using Duration = std::chrono::microseconds;

    Job(std::unique_ptr<claim::ClaimedJob> held, const TableSpec& table, int max_attempts,
        std::weak_ptr<Completer> completer, runtime::Timeline timeline);

    // Transfers the claim, and with it the right to settle, to the first caller. Later callers get
    // null and change nothing. callback: called with the result of the settlement.
    [[nodiscard]] std::unique_ptr<claim::ClaimedJob> take(
        const Decision& decision, SettledCallback callback = {});
    [[nodiscard]] bool was_taken() const;
    [[nodiscard]] const Decision& decision() const noexcept { return decision_; } // after take()
    // Only the caller that took the claim may call this, before it sends the settlement.
    void amend(Decision decision) noexcept { decision_ = std::move(decision); }

    [[nodiscard]] claim::Cancellation& signal() const noexcept { return *signal_; }
    // Whether the lease has run out, which can go unnoticed if this process was suspended.
    [[nodiscard]] bool expired(Timestamp now);
    [[nodiscard]] bool may_be_taken(Timestamp now); // see claim::ClaimedJob
    // Closes the connection of a job whose claim is lost, even if its handler is still running.
    void free_connection() noexcept;
    // Frees the payload early, since the job may wait a long time for its commit.
    void free_payload() noexcept;

    // Call once, when the job is done. Returns whether its claim has no other job of its FIFO group left.
    [[nodiscard]] bool leave_fifo_group() noexcept {
        return !sequence_ || --sequence_->in_flight == 0;
    }
    [[nodiscard]] bool was_last_of_group() const noexcept { return was_last_of_group_; }

    // A hash of the job's data, to distinguish jobs that reuse an id.
    [[nodiscard]] std::size_t fingerprint() const noexcept { return fingerprint_; }
    [[nodiscard]] Time claimed_at() const noexcept { return claimed_at_; }

    // Replaces the attempt number read from the row with one that DeliveryHistory kept in memory.
    void override_attempt(int attempt);
    [[nodiscard]] bool attempt_was_raised() const noexcept { return attempt_was_raised_; }

    // Progress renews a job's attempts: those before the latest one that has finished a step no longer count
    // towards max_attempts and the backoff. Empty until their number is known.
    [[nodiscard]] std::optional<int> renewed_attempts() const noexcept {
        const int count = renewed_attempts_;
        return count < 0 ? std::nullopt : std::optional(count);
    }
    void renew_attempts(int count) noexcept { renewed_attempts_ = count; }
    [[nodiscard]] int counted_attempt() const noexcept {
        return attempt() - renewed_attempts().value_or(0);
    }

    // Opens one transaction for this job and the other jobs of its batch.
    [[nodiscard]] std::shared_ptr<TxState> open_transaction_with(std::span<Job* const> others);
    // Whether the handler was given a transaction. Call on the handler's thread, or after take().
    [[nodiscard]] bool has_transaction() const noexcept { return transaction_ != nullptr; }
    // Whether the handler ran a statement in its transaction. Call on the handler's thread.
    [[nodiscard]] bool wrote() const { return transaction_ && transaction_->begun(); }
    // Whether the handler has the native connection, which rowq must then leave alone.
    [[nodiscard]] bool handler_has_connection() const;

    // Called by the worker around the handler. end_call() returns whether the handler owned the
    // delivery and destroyed it while an exception was propagating; the job is then still
    // unsettled.
    void begin_call(const Clock& clock);
    [[nodiscard]] bool end_call() noexcept;
    [[nodiscard]] bool ran() const noexcept { return ran_; }
    // These are valid if the job ran(). See BrokerEvent::wait_time and BrokerEvent::run_time.
    [[nodiscard]] Time started_at() const noexcept { return started_at_; }
    [[nodiscard]] std::optional<Duration> wait_time() const noexcept { return wait_time_; }
    [[nodiscard]] Duration run_time() const noexcept;

    enum class Interruption : std::uint8_t { cancelled = 1, timed_out = 2, stuck = 4 };
    // Records why the handler should stop, and fires its stop token. Returns false if that reason
    // was recorded before.
    bool interrupt(Interruption reason);
    [[nodiscard]] bool cancelled() const noexcept override { return has(Interruption::cancelled); }
    [[nodiscard]] bool timed_out() const noexcept override { return has(Interruption::timed_out); }
    [[nodiscard]] bool stuck() const noexcept { return has(Interruption::stuck); }
    // Whether the worker knows of a cancel, a timeout, a shutdown or a lost claim. Sends no statement.
    [[nodiscard]] bool must_stop();
    [[nodiscard]] bool can_be_cancelled() const; // whether its worker can read the cancel requests
    [[nodiscard]] JobPolicy policy() const;      // throws `closed`
    // See OutcomePolicy::report_failed_step().
    void report_failed_step(const JobFailure& failure, bool ends_run) const;

    void attach(std::shared_ptr<Attachment> attachment) noexcept; // before the job is shared
    [[nodiscard]] Attachment* attachment() const noexcept { return attached_; }
    [[nodiscard]] std::shared_ptr<Attachment> require_attachment(); // throws `closed`

    // Null, or set before the job is shared. Whoever has taken the claim may change the record.
    std::shared_ptr<DeliveryRecord> record;
    [[nodiscard]] std::unique_ptr<DeliveryRecord> copy_record()
        const; // null once the claim is taken
    void log(std::string_view text) override;
    [[nodiscard]] std::size_t log_limit() const noexcept override {
        return record ? record->log_limit() : 0;
    }

    void set_progress(double fraction, std::string_view message) override;
    [[nodiscard]] std::optional<JobProgress> progress() const;

    // Null if the broker is gone, or if this process is a forked child of the broker's process.
    [[nodiscard]] std::shared_ptr<Completer> live_completer() const noexcept;
    [[nodiscard]] Error closed_error() const; // for a call that finds none

    // Publishes the result of the settlement to waiting threads and to the callback.
    void publish_result(std::optional<Error> error) noexcept;
    // Returns whether the settlement was committed by the deadline.
    bool wait_until_settled(runtime::Deadline deadline) const;

    void settle(Outcome outcome) override;
    void settle_async(Outcome outcome, SettledCallback callback) override;
    void fail(const std::exception& error) override;
    void release_unsettled() noexcept override;
    [[nodiscard]] std::stop_token stop_token() const override { return signal_->stop_token(); }
    [[nodiscard]] std::stop_token abort_token() const override { return signal_->abort_token(); }
    [[nodiscard]] bool has_given_up() const override;
    [[nodiscard]] bool lost() const noexcept override { return signal_->lost; }
    [[nodiscard]] bool maybe_lost() const noexcept override { return lost() || signal_->expired; }
    [[nodiscard]] std::shared_ptr<TxState> open_transaction() override;
    void settled(const std::exception_ptr& failure) noexcept override;
    void group_was_empty() noexcept override { was_last_of_group_ = true; }

private:
    [[nodiscard]] bool has(Interruption reason) const noexcept {
        return (interruptions_ & static_cast<unsigned>(reason)) != 0;
    }

    db::OwningProcess process_;
    std::weak_ptr<Completer> completer_;
    const runtime::Timeline timeline_;
    std::string table_;
    std::shared_ptr<claim::Cancellation> signal_;
    std::shared_ptr<claim::Sequence> sequence_;
    bool was_last_of_group_ = false;
    std::size_t fingerprint_;
    Time claimed_at_ = timeline_.now();
    std::atomic<std::thread::id> handler_thread_{};
    Time started_at_{};                 // written before ran_
    std::optional<Duration> wait_time_; // written before ran_
    std::atomic<bool> ran_ = false;
    std::atomic<Time> ended_at_{Time::max()};
    std::atomic<unsigned> interruptions_ = 0;
    std::atomic<int> renewed_attempts_ = -1;
    bool dropped_while_unwinding_ = false; // used by the handler's thread only

    mutable std::mutex mutex_; // guards writes to all that follows
    mutable std::condition_variable result_published_;
    std::unique_ptr<claim::ClaimedJob> held_;
    std::shared_ptr<db::HandlerTransaction> transaction_;
    Decision decision_;
    std::shared_ptr<Attachment> attachment_;
    std::atomic<Attachment*> attached_ = nullptr; // the same, for reading without the mutex
    std::optional<JobProgress> progress_;
    SettledCallback callback_;
    bool attempt_was_raised_ = false;
    bool has_result_ = false;
    std::optional<Error> error_;
};

// Outside of tests, every ScheduledJob is a Job.
[[nodiscard]] inline Job& as_job(const JobPtr& job) noexcept { return static_cast<Job&>(*job); }

} // namespace rowq::detail::consume
