// Decides whether a job runs, and whether it is then acked, retried, dead-lettered or released.
#pragma once

#include "core/engine/consume/deliver/delivery_history.hpp"
#include "core/engine/consume/deliver/executor.hpp"
#include "core/engine/consume/deliver/job_supervisor.hpp"

#include <rowq/subscription.hpp>

#include <atomic>
#include <span>
#include <stop_token>

namespace rowq::detail::consume {

// Applies max_attempts, on_failure(), on_decode_error() and cancel requests, releases jobs that
// shutdown interrupted, and reports failures. Only before_run() and review() may read from the
// database. Thread safe.
class OutcomePolicy {
public:
    OutcomePolicy(
        const claim::Queue& queue, const SubscriptionConfig& config,
        DeliveryHistory& delivery_history, const JobSupervisor& supervisor,
        const Reporter& reporter, std::stop_token shutdown);

    // Returns what to do with the job instead of running it, or nothing if it should run.
    [[nodiscard]] std::optional<Decision> before_run(Job& job);
    // Sets the final decision of every job that ran and that its handler has not settled or kept.
    void after_run(std::span<Execution> executions);

    // These decide what happens when the application itself settles, fails or destroys a Delivery.
    [[nodiscard]] Decision after_settle(const Job& job, Outcome outcome);
    [[nodiscard]] Decision after_fail(const Job& job, const std::exception& error);
    [[nodiscard]] Decision after_drop(const Job& job);

    // Reports a failed attempt of a step. It gets a record of its own in the history, unless it `ends_run` and so
    // becomes the error of the run.
    void report_failed_step(const Job& job, const JobFailure& failure, bool ends_run) const;

    // Call before the job's decision is sent, so that no job that its outcome pauses starts after that.
    void before_settlement(const Job& job) const noexcept {
        if (const auto& outcome = job.decision().outcome) supervisor_.pause_for(job, *outcome);
    }

    [[nodiscard]] bool must_stop(Job& job) const; // see Job::must_stop()
    [[nodiscard]] bool reads_cancel_requests() const { return supervisor_.watches(); }

    // Whether a decision must pass review() before it is sent.
    [[nodiscard]] bool needs_review(const Job& job, const Decision& decision) const;
    // Replaces the decision with the job's cancellation, if that was requested before `since`.
    [[nodiscard]] Decision review(Job& job, const Decision& decision, Job::Time since) noexcept;

    // The error for a dead_letter() outcome with neither a destination nor a dead state.
    [[nodiscard]] std::optional<Error> check(const Job& job, Outcome outcome) const;

private:
    [[nodiscard]] std::optional<Decision> after_halt(
        const Job& job, const std::exception* thrown = nullptr, bool has_succeeded = false);
    [[nodiscard]] Decision after_postponement(const Job& job, const Postponed& postponed) const;
    [[nodiscard]] Decision after_attachment_error(const Job& job, const Error& error);
    [[nodiscard]] bool has_no_attempt_left(const Job& job, int attempt) const;
    [[nodiscard]] bool backs_off_after_crash(const Job& job);
    [[nodiscard]] bool is_interrupted(const Job& job) const;
    [[nodiscard]] Decision after_return(const Job& job, Outcome outcome, bool interrupted);
    [[nodiscard]] Decision without_running(const Job& job, Outcome outcome);
    [[nodiscard]] Decision after_outcome(
        const Job& job, Outcome outcome, bool interrupted, const std::exception* cause = nullptr);
    [[nodiscard]] Decision with_failure(
        Decision decision, const Job& job, int attempt, std::string_view message,
        bool undecodable = false) const;
    [[nodiscard]] std::optional<Decision> after_exception(
        const Execution& execution, const std::exception& error, bool interrupted);
    [[nodiscard]] Decision after_error(
        const Job& job, const std::exception& error, bool interrupted);
    [[nodiscard]] Decision after_handler_failure(
        const Job& job, const std::exception& error, bool interrupted);
    [[nodiscard]] Decision after_decode_error(const Job& job, const std::exception& error);
    [[nodiscard]] Outcome ask_failure_policy(const Job& job, const std::exception& error) const;

    const claim::Queue& queue_;
    const SubscriptionConfig& config_;
    const SubscriptionOptions& options_;
    const JobPolicies& policies_;
    DeliveryHistory& delivery_history_;
    const JobSupervisor& supervisor_;
    const Reporter& reporter_;
    std::stop_token shutdown_;
    std::atomic<bool> cannot_read_requests_ = false;
    std::atomic<bool> warned_no_due_at_ = false;
};

} // namespace rowq::detail::consume
