#include "core/engine/consume/deliver/outcome_policy.hpp"

#include "core/engine/consume/deliver/job_policy.hpp"
#include "core/engine/consume/schedule/tuning.hpp"
#include "core/engine/notify/table_poll.hpp"
#include "core/foundation/base/backoff.hpp"
#include "core/storage/db/errors.hpp"
#include "core/storage/query/bind.hpp"

#include <rowq/internal/text.hpp>
#include <rowq/step.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace rowq::detail::consume {

namespace {

using Reason = Decision::Reason;

constexpr const char* no_further_step = "no further step was started";

// Cleans and truncates an exception's message to fit a log line.
std::string log_text(const std::exception& error) {
    constexpr std::size_t max_length = 2'000;
    return on_one_line(shortened(error.what(), max_length));
}

std::string recorded_text(const std::exception& error) {
    const auto* failure = dynamic_cast<const JobFailure*>(&error);
    if (failure == nullptr || failure->details().empty()) return error.what();
    return fmt::format("{}: {}", error.what(), failure->details());
}

// After an exception the handler's writes must not be committed. drop() rolls them back and does
// the same to the job as ack().
Outcome without_commit(const Job& job, Outcome outcome) {
    return job.has_transaction() && outcome == ack() ? drop() : outcome;
}

// A batch's writes commit only if all of its jobs are acked, because rowq cannot tell which job a
// write belongs to. Otherwise the acked jobs lose their writes, so they are released to run again.
void release_acks_of_mixed_batch(std::span<Execution> executions) {
    const auto rolls_back = [](const Execution& one) {
        return one.decision && one.decision->outcome != ack() && one.job->wrote();
    };
    if (std::ranges::none_of(executions, rolls_back)) return;
    for (auto& one : executions) {
        if (one.job->wrote() && !rolls_back(one)) one.decision = Decision{};
    }
}

// Whether the later jobs of the job's FIFO group must be released, whatever their own outcomes are.
bool ends_sequence(const Execution& one) {
    return one.error || !one.decision ||
           (one.decision->outcome != ack() && one.decision->outcome != drop());
}

bool was_halted(const Job& job) {
    return job.attachment() != nullptr && job.attachment()->halted_by();
}

// The read-only delivery that on_failure() sees.
class DeliveryView final : public DeliveryState {
public:
    explicit DeliveryView(const Job& job) : DeliveryState(Content{}), job_(job) {
        content.id = job.id();
        content.attempt = job.attempt();
        content.queue = job.content.queue;
        content.kind = job.content.kind;
        content.partition_key = job.content.partition_key;
        content.headers = job.content.headers;
    }
    void settle(Outcome) override {}
    void settle_async(Outcome, SettledCallback) override {}
    void fail(const std::exception&) override {}
    void release_unsettled() noexcept override {}
    [[nodiscard]] std::stop_token stop_token() const override { return job_.stop_token(); }
    [[nodiscard]] std::stop_token abort_token() const override { return job_.abort_token(); }
    [[nodiscard]] bool lost() const noexcept override { return job_.lost(); }
    [[nodiscard]] bool maybe_lost() const noexcept override { return job_.maybe_lost(); }
    [[nodiscard]] bool timed_out() const noexcept override { return job_.timed_out(); }

private:
    const Job& job_;
};

} // namespace

OutcomePolicy::OutcomePolicy(
    const claim::Queue& queue, const SubscriptionConfig& config, DeliveryHistory& delivery_history,
    const JobSupervisor& supervisor, const Reporter& reporter, std::stop_token shutdown)
    : queue_(queue),
      config_(config),
      options_(*config.options),
      policies_(config.policies),
      delivery_history_(delivery_history),
      supervisor_(supervisor),
      reporter_(reporter),
      shutdown_(std::move(shutdown)) {}

std::optional<Decision> OutcomePolicy::before_run(Job& job) {
    try {
        if (supervisor_.is_named_now(job)) return Decision{.reason = Reason::cancelled};
        if (cannot_read_requests_) cannot_read_requests_ = false;
    } catch (const Error& error) {
        if (!cannot_read_requests_.exchange(true))
            reporter_.warn(
                "jobs are released without running until rowq_cancel_requests can be read again, because "
                "they may have been cancelled: " +
                error.text());
        return Decision{.reason = Reason::no_resources};
    }
    if (supervisor_.is_key_paused(job)) {
        // The next claim may return it again: one from all queues leaves out only the keys that are paused in all.
        delivery_history_.delay(job, std::chrono::seconds(1));
        return Decision{};
    }
    if (auto* attachment = job.attachment()) try {
            attachment->prepare();
            if (was_halted(job)) return after_halt(job);
        } catch (const Error& error) {
            return after_attachment_error(job, error);
        }
    const bool leased = queue_.table.strategy() == ClaimStrategy::lease;
    if (job.signal().stop_requested() || (leased && job.expired(queue_.clock.now())))
        return Decision{};
    if (!policies_.has_handler_for(job.content)) { // its kind changed during the claim
        delivery_history_.delay(job, std::chrono::seconds(1));
        return Decision{};
    }
    delivery_history_.assign_attempt(job);
    if (const auto pending = delivery_history_.take_pending_outcome(job)) {
        job.override_attempt(pending->attempt);
        if (pending->outcome) {
            auto decision = without_running(job, *pending->outcome);
            decision.failure = pending->failure;
            return decision;
        }
    }
    const auto history = delivery_history_.take_history(job);
    if (history.excluded) return Decision{};

    const auto not_run = [&](Decision decision, std::string_view why) {
        reporter_.report(
            {.type = BrokerEvent::Type::failed, .outcome = decision.outcome, .text = why}, &job);
        return decision;
    };
    const int attempt = std::max(job.attempt(), history.min_attempt);
    try {
        config_.recall_earlier_attempts(job, attempt);
    } catch (const Error& error) {
        return after_attachment_error(job, error);
    }
    if (has_no_attempt_left(job, attempt - job.renewed_attempts().value_or(0))) {
        const auto why = history.rejection.empty()
                             ? "max_attempts is used up, and the last attempt left no outcome: it "
                               "may have crashed, lost its claim or had its settlement rejected"
                             : "max_attempts is used up: " + history.rejection;
        return not_run(
            with_failure({dead_letter()}, job, attempt - 1, why),
            "the job was not run, because " + why);
    }
    if (history.settlement_was_rejected) {
        // The job backs off as if its last run had failed.
        auto decision = without_running(
            job, policies_.of(job.content)
                     .after_failure(job.counted_attempt(), queue_.timeline.jitter()));
        if (!history.rejection.empty())
            decision = with_failure(decision, job, std::max(attempt - 1, 1), history.rejection);
        return not_run(
            decision, "the database rejected the job's last settlement, "
                      "so the job was postponed without being run");
    }
    if (backs_off_after_crash(job)) return Decision{};
    if (attempt > job.attempt()) job.override_attempt(attempt);
    // This comes last, because the steps above may block, or find the outcome of an earlier run.
    if (job.attachment() != nullptr && job.attachment()->is_overdue())
        return supervisor_.expiry(job);
    return std::nullopt;
}

// A job that has crashed even as a suspect is probably a culprit. If it came first after each restart, no other job
// would finish until it is dead. So each process leaves it in its place for its backoff. The wait is kept in memory,
// so it does not apply to programs that may end as soon as they find no job.
bool OutcomePolicy::backs_off_after_crash(const Job& job) {
    if (job.crashes() <= suspect_crashes || job.are_crashes_presumed()) return false;
    if (options_.inbox || config_.only_job) return false;
    Backoff backoff = policies_.of(job.content).backoff;
    backoff.max = std::min(backoff.max, tuning::max_crash_backoff);
    return delivery_history_.delay_once(
        job, backoff.delay(job.crashes(), queue_.timeline.jitter()));
}

Decision OutcomePolicy::after_attachment_error(const Job& job, const Error& error) {
    reporter_.report_error(queue_.located(error, job.id()), job.attempt());
    delivery_history_.delay(job, std::chrono::seconds(db::is_outage(error) ? 1 : 10));
    return {};
}

// A job may be far beyond the default limit because other workers have none. It then gets one more
// attempt, unless the last one seems to have crashed.
bool OutcomePolicy::has_no_attempt_left(const Job& job, int attempt) const {
    const auto& policy = policies_.of(job.content);
    if (!policy.max_attempts || attempt <= *policy.max_attempts) return false;
    return !policy.has_default_limit || attempt - 1 == policy.max_attempts || job.lease_expired() ||
           attempt > job.counted_attempt();
}

// The next holder of a job looks for requests if the row shows an earlier attempt. A job that ran
// and returns to the queue without one leaves no such trace, so this holder has to look.
bool OutcomePolicy::needs_review(const Job& job, const Decision& decision) const {
    if (decision.reason == Reason::cancelled) return true;
    if (!job.ran() || job.maybe_lost() || decision.reason == Reason::failover) return false;
    if (const auto& outcome = decision.outcome; outcome &&
                                                outcome->type() != Outcome::Type::snooze &&
                                                decision.reason != Reason::postponed) {
        const bool is_counted =
            queue_.table.has(Role::attempt) &&
            !queue_.plan.custom.settlements[static_cast<std::size_t>(outcome->type())];
        if (!is_retry(*outcome) || is_counted) return false;
    }
    return supervisor_.watches();
}

// If this worker cannot carry out a request, the job goes back as a retry, which leaves the trace.
// The delay keeps claims from taking it again while another process completes the request.
Decision OutcomePolicy::review(Job& job, const Decision& decision, Job::Time since) noexcept {
    bool failed = false;
    try {
        if (auto cancelled = supervisor_.cancellation(job, since)) {
            if (job.interrupt(Job::Interruption::cancelled)) supervisor_.report_cancelled(job);
            return std::move(*cancelled);
        }
    } catch (const std::exception&) {
        failed = true; // whoever reads the requests reports lasting failures
    }
    if (!supervisor_.is_named(job)) return decision;
    delivery_history_.delay(job, notify::TablePoll::interval);
    return failed && job.ran() ? Decision{retry()} : decision;
}

// Settles a job with the outcome of an earlier run instead of running it. For a retry, row locks
// count that run's attempt now; other strategies already have, so this claim's attempt is refunded.
Decision OutcomePolicy::without_running(const Job& job, Outcome outcome) {
    if (!is_retry(outcome) || queue_.table.strategy() == ClaimStrategy::row_lock)
        return after_outcome(job, outcome, false);
    return {outcome, Reason::postponed, queue_.due_time(outcome.delay())};
}

// Whether shutdown has begun, the job was cancelled or its lease expired in an outage, and the handler
// has obtained its stop token. If such a handler gives up, the job is not at fault, so it is released
// without using an attempt.
bool OutcomePolicy::is_interrupted(const Job& job) const {
    return (shutdown_.stop_requested() || job.cancelled() || job.signal().expired_in_outage) &&
           !job.timed_out() && job.signal().observed();
}

// A lease can run out, and the connection of a lock can close, before another thread reports it.
bool OutcomePolicy::must_stop(Job& job) const {
    return shutdown_.stop_requested() || job.signal().stop_requested() ||
           job.may_be_taken(queue_.clock.now());
}

// Ends the handler's steps. Returns the decision that they impose, if any. A job that is released here is still
// cancelled if a request names it; see needs_review().
std::optional<Decision> OutcomePolicy::after_halt(
    const Job& job, const std::exception* thrown, bool has_succeeded) try {
    if (job.attachment() == nullptr) return std::nullopt;
    job.attachment()->close(has_succeeded);
    if (const auto cause = job.attachment()->halted_by()) std::rethrow_exception(cause);
    return std::nullopt;
} catch (const Postponed& postponed) {
    return after_postponement(job, postponed);
} catch (const Suspended&) {
    return Decision{
        Outcome(Outcome::Type::snooze, Outcome::indefinite), Reason::normal,
        lifecycle::waiting_time};
} catch (const Interrupted&) {
    if (!job.timed_out() && dynamic_cast<const JobTimeout*>(thrown) == nullptr)
        return Decision{.reason = job.cancelled() ? Reason::cancelled : Reason::normal};
    const std::runtime_error stopped(no_further_step);
    return after_handler_failure(
        job, thrown != nullptr ? *thrown : static_cast<const std::exception&>(stopped), false);
} catch (const std::exception& error) {
    // A handler that enforces its own timeout has abandoned its step for that reason.
    const auto* timeout = dynamic_cast<const JobTimeout*>(thrown);
    return after_error(job, timeout != nullptr ? *thrown : error, is_interrupted(job));
}

Decision OutcomePolicy::after_postponement(const Job& job, const Postponed& postponed) const {
    if (!postponed.outcome) return {};
    Decision decision{
        postponed.outcome, Reason::postponed, queue_.due_time(postponed.outcome->delay())};
    if (!postponed.failure) return decision;
    return with_failure(decision, job, job.attempt(), recorded_text(*postponed.failure));
}

void OutcomePolicy::report_failed_step(
    const Job& job, const JobFailure& failure, bool ends_run) const {
    const auto outcome = failure.outcome() == dead_letter() ? std::nullopt : failure.outcome();
    reporter_.report(
        {.type = BrokerEvent::Type::failed, .outcome = outcome, .text = log_text(failure)}, &job);
    if (ends_run || !job.record) return;
    const auto recorded = with_failure({retry()}, job, job.attempt(), recorded_text(failure));
    if (const auto record = job.copy_record())
        record->write_as_failed_step(job, recorded.failure->message);
}

void OutcomePolicy::after_run(std::span<Execution> executions) {
    // If any job of a batch interrupted the handler, each job that it gives up on is released.
    const bool interrupted =
        std::ranges::any_of(executions, [&](const auto& one) { return is_interrupted(*one.job); });
    const Execution* previous = nullptr;
    for (auto& execution : executions) {
        const Execution* const before = std::exchange(previous, &execution);
        if (before != nullptr && execution.job->follows() && ends_sequence(*before)) {
            const bool cancelled =
                execution.job->cancelled() ||
                (execution.decision && execution.decision->reason == Reason::cancelled);
            execution.decision = Decision{.reason = cancelled ? Reason::cancelled : Reason::normal};
            continue;
        }
        if (!execution.error) {
            if (execution.delivery && execution.decision)
                execution.decision =
                    after_return(*execution.job, *execution.decision->outcome, interrupted);
            continue;
        }
        try {
            std::rethrow_exception(execution.error);
        } catch (const std::exception& error) {
            execution.decision = after_exception(execution, error, interrupted);
        } catch (const Interrupted&) { // also for the other jobs of a batch
            execution.decision =
                after_exception(execution, std::runtime_error(no_further_step), true);
        } catch (...) {
            const std::runtime_error error(
                "the handler threw an exception that is not a std::exception");
            execution.decision = after_exception(execution, error, interrupted);
        }
    }
    if (executions.size() > 1) release_acks_of_mixed_batch(executions);
}

Decision OutcomePolicy::after_settle(const Job& job, Outcome outcome) {
    return after_return(job, outcome, is_interrupted(job));
}

Decision OutcomePolicy::after_return(const Job& job, Outcome outcome, bool interrupted) {
    if (const auto imposed = after_halt(job, nullptr, outcome == ack())) return *imposed;
    if (job.cancelled() && outcome != ack()) return {.reason = Reason::cancelled};
    if (!job.error_message.empty() && outcome != ack()) {
        const auto chosen = outcome == retry() ? std::nullopt : std::optional(outcome);
        return after_handler_failure(job, JobFailure(job.error_message, chosen), interrupted);
    }
    if (job.timed_out() && outcome == retry())
        return after_handler_failure(job, std::runtime_error("the handler gave up"), false);
    return after_outcome(job, outcome, interrupted);
}

Decision OutcomePolicy::after_fail(const Job& job, const std::exception& error) {
    if (const auto imposed = after_halt(job, &error)) return *imposed;
    if (dynamic_cast<const Undecodable*>(&error) != nullptr) return after_decode_error(job, error);
    return after_handler_failure(job, error, is_interrupted(job));
}

Decision OutcomePolicy::after_drop(const Job& job) {
    if (const auto imposed = after_halt(job)) return *imposed;
    if (job.cancelled()) return {.reason = Reason::cancelled};
    return {std::nullopt, is_interrupted(job) ? Reason::normal : Reason::dropped};
}

std::optional<Error> OutcomePolicy::check(const Job& job, Outcome outcome) const {
    if (outcome != dead_letter() || !options_.dead_letter.empty() || queue_.table.has_dead_state())
        return std::nullopt;
    return queue_.located(
        Error(
            ErrorCode::invalid_config,
            "the outcome is dead_letter(), but the subscription has no dead letter, so the job "
            "is retried; set Subscription::dead_letter(), or describe failed_at or a dead status"),
        job.id());
}

Decision OutcomePolicy::after_outcome(
    const Job& job, Outcome outcome, bool interrupted, const std::exception* cause) {
    if (interrupted && outcome == retry()) return {};
    if (const auto error = check(job, outcome)) {
        reporter_.report_error(*error, job.attempt());
        return {retry(), Reason::no_dead_letter};
    }
    const bool asked_for_retry = is_retry(outcome);
    outcome = policies_.of(job.content).capped(outcome, job.counted_attempt());
    if (has_delay(outcome) && !queue_.table.has(Role::due_at) && !warned_no_due_at_.exchange(true))
        reporter_.warn("the table has no due_at column, so only this process delays retries; "
                       "other workers, or this one after a restart, may retry a job at once");
    Decision decision{outcome, Reason::normal, queue_.due_time(outcome.delay())};
    if (cause != nullptr)
        return with_failure(
            decision, job, job.attempt(), recorded_text(*cause),
            dynamic_cast<const Undecodable*>(cause) != nullptr);
    if (outcome != dead_letter()) return decision;
    return with_failure(
        decision, job, job.attempt(),
        asked_for_retry ? "the job needed a retry, but max_attempts is used up"
                        : "the handler returned dead_letter()");
}

// A job that dies needs the record even if the table stores no messages, for its attempt number.
Decision OutcomePolicy::with_failure(
    Decision decision, const Job& job, int attempt, std::string_view message,
    bool undecodable) const {
    const bool dies = decision.outcome == dead_letter();
    if (!dies && !queue_.table.records_failures() && !job.record) return decision;
    std::string_view left_queue;
    if (dies && !queue_.dead_letter.empty()) left_queue = job.content.queue;
    decision.failure = query::failure_record(
        queue_.table, queue_.plan.settlement.failure_limits,
        {attempt, queue_.clock.now(), message, left_queue, undecodable});
    return decision;
}

std::optional<Decision> OutcomePolicy::after_exception(
    const Execution& execution, const std::exception& error, bool interrupted) {
    const Job& job = *execution.job;
    if (!execution.delivery) { // the handler had already settled it or passed it on
        if (!was_halted(job))
            reporter_.report({.type = BrokerEvent::Type::failed, .text = log_text(error)}, &job);
        return std::nullopt;
    }
    if (auto imposed = after_halt(job, &error)) return imposed;
    if (!execution.error_is_shared && dynamic_cast<const Undecodable*>(&error) != nullptr)
        return after_decode_error(job, error);
    return after_error(job, error, interrupted);
}

Decision OutcomePolicy::after_error(const Job& job, const std::exception& error, bool interrupted) {
    const auto* database_error = dynamic_cast<const Error*>(&error);
    const auto cause = database_error != nullptr ? database_error->cause() : ErrorCause::other;
    const auto release = [&](Reason reason) {
        reporter_.warn(
            log_text(error) + "; the job is released and keeps its attempt count unchanged", &job);
        return Decision{std::nullopt, reason};
    };
    if (cause == ErrorCause::conflict && job.has_transaction()) return release(Reason::conflict);
    if (database_error != nullptr && delivery_history_.is_failover(job, *database_error))
        return release(Reason::failover);
    if (dynamic_cast<const HandlerNotStarted*>(&error) != nullptr)
        return release(Reason::no_resources);
    auto decision = after_handler_failure(job, error, interrupted);
    if (cause == ErrorCause::timeout) decision.reason = Reason::timed_out;
    return decision;
}

Decision OutcomePolicy::after_handler_failure(
    const Job& job, const std::exception& thrown, bool interrupted) {
    if (job.cancelled()) return {.reason = Reason::cancelled};
    if (const auto* step = dynamic_cast<const StepFailed*>(&thrown))
        return after_handler_failure(job, as_job_failure(*step, dead_letter()), interrupted);
    const auto* failure = dynamic_cast<const JobFailure*>(&thrown);
    std::optional<JobFailure> timeout;
    if (job.timed_out())
        timeout.emplace(
            fmt::format(
                "timed out after {} ms: {}", policies_.of(job.content).timeout.value().count(),
                thrown.what()),
            failure != nullptr ? failure->outcome() : std::nullopt,
            failure != nullptr ? failure->details() : "");
    else if (dynamic_cast<const JobTimeout*>(&thrown) != nullptr)
        reporter_.report(
            {.type = BrokerEvent::Type::timed_out,
             .text = fmt::format("job {} timed out", rowq::to_string(job.id()))},
            &job);
    const std::exception& error = timeout ? *timeout : thrown;
    if (interrupted) {
        reporter_.warn(
            log_text(error) +
                "; the job was interrupted, so it is released and keeps its attempt count unchanged",
            &job);
        return {};
    }
    const auto outcome = without_commit(job, ask_failure_policy(job, error));
    auto decision = after_outcome(job, outcome, false, &error);
    reporter_.report(
        {.type = BrokerEvent::Type::failed,
         .outcome = decision.outcome.value_or(outcome),
         .text = log_text(error)},
        &job);
    return decision;
}

Outcome OutcomePolicy::ask_failure_policy(const Job& job, const std::exception& error) const {
    const auto* failure = dynamic_cast<const JobFailure*>(&error);
    if (const auto chosen = failure != nullptr ? failure->outcome() : std::nullopt) {
        if (!check(job, *chosen)) return *chosen;
        reporter_.warn(
            "a job has failed for good, but is retried because the table cannot keep dead jobs: "
            "describe a failed_at column or a dead status, or set a dead letter",
            &job);
    }
    const auto& policy = policies_.of(job.content);
    try {
        if (policy.on_failure)
            return policy.on_failure(
                error, Access::make<Delivery>(std::make_shared<DeliveryView>(job)));
    } catch (const std::exception& second) {
        reporter_.warn(
            "on_failure() threw, so the default retry policy applies: " + log_text(second), &job);
    } catch (...) {
        reporter_.warn("on_failure() threw, so the default retry policy applies", &job);
    }
    return policy.after_failure(job.counted_attempt(), queue_.timeline.jitter());
}

Decision OutcomePolicy::after_decode_error(const Job& job, const std::exception& error) {
    using namespace std::chrono_literals;
    const auto& policy = policies_.of(job.content);
    Decision decision;
    if (const auto outcome = decode_error_outcome(
            queue_.table, options_,
            policy.after_failure(job.counted_attempt(), queue_.timeline.jitter())))
        decision = after_outcome(job, without_commit(job, *outcome), false, &error);
    else
        delivery_history_.skip(
            job, std::clamp<std::chrono::milliseconds>(
                     std::chrono::ceil<std::chrono::milliseconds>(policy.backoff.max), 1s, 24h));
    reporter_.report(
        {.type = BrokerEvent::Type::undecodable,
         .outcome = decision.outcome,
         .text = log_text(error)},
        &job);
    return decision;
}

} // namespace rowq::detail::consume
