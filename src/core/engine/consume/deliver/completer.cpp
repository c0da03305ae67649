#include "core/engine/consume/deliver/completer.hpp"

#include "core/engine/claim/session_claim.hpp"

#include <algorithm>
#include <future>
#include <system_error>
#include <utility>
#include <vector>

namespace rowq::detail::consume {

namespace {

Feedback feedback_for(Decision::Reason reason) noexcept {
    if (reason == Decision::Reason::conflict) return Feedback::conflict;
    if (reason == Decision::Reason::failover) return Feedback::failover;
    return reason == Decision::Reason::no_resources ? Feedback::failure : Feedback::none;
}

// In a single FIFO group the next job waits for the ack, in a drain the program, and with sync_settle the worker.
bool has_plain_acks(const claim::Queue& queue, const SubscriptionOptions& options) {
    return queue.table.strategy() == ClaimStrategy::lease && queue.batch == 1 &&
           (!queue.table.fifo() || queue.table.all_fifo_groups()) && !options.drain &&
           !options.sync_settle;
}

// The job's next run would otherwise start such a step again, beside this one.
void wait_for_steps(const Job& job) {
    if (job.attachment() == nullptr) return;
    const auto ended = std::make_shared<std::promise<void>>();
    const auto end = ended->get_future();
    if (job.attachment()->after_open_call([ended] { ended->set_value(); })) end.wait();
}

} // namespace

Completer::Completer(
    const claim::Queue& queue, const SubscriptionConfig& config, claim::Claims& claims,
    OutcomePolicy& policy, DeliveryHistory& delivery_history, const Reporter& reporter,
    ThreadPool& threads, Listener& listener)
    : queue_(queue),
      config_(config),
      claims_(claims),
      has_plain_acks_(has_plain_acks(queue, *config.options)),
      policy_(policy),
      delivery_history_(delivery_history),
      reporter_(reporter),
      threads_(threads),
      listener_(listener) {}

void Completer::finish(std::span<Execution> executions, FinishedJobs& finished) {
    const Time now = queue_.timeline.now();
    for (auto& execution : executions) {
        if (!execution.decision) continue;
        Job& job = *execution.job;
        wait_for_steps(job);
        job.free_payload();
        if (auto held = job.take(reviewed(job, *execution.decision, now))) {
            finished.push_back(prepare(job, std::move(held)));
        } else if (job.ran()) {
            static_cast<void>(report_revoked(job));
        }
    }
}

void Completer::commit(FinishedJobs finished) noexcept {
    if (finished.empty()) return;
    SmallVector<std::shared_ptr<Job>, 1> jobs;
    for (const auto& one : finished) jobs.push_back(job_of(one).shared_from_this());
    if (queue_.batch == 1 && finished.size() == 1)
        send(std::move(finished[0]));
    else
        send_batch({std::move_iterator(finished.begin()), std::move_iterator(finished.end())});
    for (const auto& job : jobs) wait_for_commit(*job);
}

bool Completer::is_plain_ack(const claim::FinishedJob& finished) const {
    const Job& job = job_of(finished);
    if (!has_plain_acks_ || job.decision().outcome != ack() || job.decision().termination)
        return false;
    // A result or the handler's writes must commit with it.
    if (job.attachment() != nullptr || finished.held->wrote()) return false;
    // A crash before the commit would kill a finished job, and the next suspect may cause one at once.
    return !job.is_suspect() && !config_.policies.of(job.content).is_last(job.counted_attempt());
}

// With sync_settle, waits up to one lease for the commit. Otherwise waits up to 1 s after a last
// attempt: if the next job crashed the process first, this finished job would be dead-lettered.
void Completer::wait_for_commit(const Job& job) const {
    if (config_.options->sync_settle)
        job.wait_until_settled(runtime::Deadline::after(queue_.lease));
    else if (config_.policies.of(job.content).is_last(job.counted_attempt()))
        job.wait_until_settled(runtime::Deadline::after(std::chrono::seconds(1)));
}

void Completer::settle_owned(
    Job& job, Outcome outcome, Caller caller, Job::SettledCallback callback) {
    Decision decision;
    try {
        if (caller == Caller::waits) queue_.database.check_may_wait();
        decision = policy_.after_settle(job, outcome);
    } catch (...) {
        settle(job, {retry()}, Caller::continues, {}); // the caller cannot settle again
        throw reporter_.to_error(std::current_exception(), "settlement", job.id());
    }
    settle(job, decision, caller, std::move(callback));
}

void Completer::fail_owned(Job& job, const std::exception& error) noexcept try {
    settle(job, policy_.after_fail(job, error), Caller::continues, {});
} catch (...) {
    drop(job); // out of memory, or shutdown has released the job
}

void Completer::settle(
    Job& job, const Decision& decision, Caller caller, Job::SettledCallback callback) {
    if (caller == Caller::waits || job.has_transaction())
        wait_for_steps(job);
    else if (settles_after_steps(job, decision, callback))
        return;
    const bool is_awaited = caller == Caller::waits || callback != nullptr;
    auto held = job.take(decision, std::move(callback));
    if (!held) throw report_revoked(job);
    listener_.on_settling(job);
    Unsent unsent{job.shared_from_this(), std::move(held), queue_.timeline.now(), is_awaited};
    if (caller == Caller::waits) return end(std::move(unsent));
    end_without_waiting(std::move(unsent));
}

// For a caller that must not wait. Until then the job counts as running, so a shutdown can still release it.
bool Completer::settles_after_steps(
    Job& job, const Decision& decision, const Job::SettledCallback& callback) {
    if (job.attachment() == nullptr) return false;
    return job.attachment()->after_open_call([kept = job.shared_from_this(), decision, callback] {
        try {
            const auto self = kept->live_completer();
            if (!self) throw kept->closed_error();
            self->settle(*kept, decision, Caller::continues, callback);
        } catch (const Error& error) {
            if (callback) callback(&error);
        }
    });
}

void Completer::drop(Job& job) noexcept {
    // A handler's Delivery outlives its settlement. A second decision would report its failure again.
    if (job.was_taken()) {
        if (job.attachment() != nullptr) job.attachment()->close(false);
        return;
    }
    const auto decision = policy_.after_drop(job);
    if (settles_after_steps(job, decision, {})) return;
    auto held = job.take(decision);
    if (!held) return;
    listener_.on_settling(job);
    end_without_waiting({job.shared_from_this(), std::move(held), queue_.timeline.now()});
}

Decision Completer::reviewed(Job& job, const Decision& decision, Time since) noexcept {
    return policy_.needs_review(job, decision) ? policy_.review(job, decision, since) : decision;
}

void Completer::end(Unsent unsent) noexcept {
    Job& job = *unsent.job;
    if (!job.decision().termination) job.amend(reviewed(job, job.decision(), unsent.at));
    if (job.decision().reason != Decision::Reason::dropped) {
        auto finished = prepare(job, std::move(unsent.held));
        if (unsent.is_awaited || !is_plain_ack(finished)) return send(std::move(finished));
        return commit(listener_.on_plain_ack(std::move(finished)));
    }
    if (job.record) static_cast<void>(job.record->finish(job));
    const auto failure = claim::failure_of([&] { claims_.release(*unsent.held, false); });
    unsent.held.reset();
    on_settled(job, failure);
}

// Detached claims only queue a settlement, and may have thousands of jobs in flight. The
// others send it on the job's own connection, where it must not wait behind a blocked one. A
// handler's transaction stays on its thread.
void Completer::end_without_waiting(Unsent unsent) noexcept {
    constexpr std::size_t few_threads = 4;
    const Job& job = *unsent.job;
    const bool is_detached = !claim::holds_sessions(queue_);
    const bool only_queues = is_detached && !policy_.needs_review(job, job.decision()) &&
                             job.decision().reason != Decision::Reason::dropped;
    if (only_queues || job.has_transaction()) return end(std::move(unsent));
    hand_off(std::move(unsent), is_detached ? few_threads : SIZE_MAX);
}

// The thread's reference to this object makes Consumer::join() wait for it.
void Completer::hand_off(Unsent unsent, std::size_t max_threads) noexcept {
    const auto self = unsent.job->live_completer();
    {
        const std::lock_guard lock(mutex_);
        handed_off_.push_back(std::move(unsent));
        if (background_threads_ >= max_threads) return;
        ++background_threads_;
    }
    try {
        threads_.run([this, self] { end_handed_off(); });
    } catch (const std::system_error&) {
        end_handed_off();
    }
}

void Completer::end_handed_off() noexcept {
    std::unique_lock lock(mutex_);
    while (!handed_off_.empty()) {
        auto unsent = std::move(handed_off_.front());
        handed_off_.pop_front();
        lock.unlock();
        end(std::move(unsent));
        lock.lock();
    }
    --background_threads_;
}

void Completer::release(const JobList& jobs) noexcept {
    for (const auto& job : jobs) send(prepare(as_job(job), as_job(job).take({})));
}

std::size_t Completer::revoke(const JobList& jobs, runtime::Deadline deadline) {
    claims_.abandon();
    std::vector<Unsent> taken;
    std::vector<const Job*> revoked;
    const Time now = queue_.timeline.now();
    for (const auto& scheduled : jobs) {
        Job& job = as_job(scheduled);
        const auto decision = reviewed(job, {}, now);
        if (job.handler_has_connection()) continue; // released when its handler returns
        auto held = job.take(decision);
        if (!held) continue;
        listener_.on_settling(job);
        taken.push_back({job.shared_from_this(), std::move(held), now});
        revoked.push_back(&job);
    }
    for (const Job* job : revoked) job->signal().raise_lost();
    // A handler that is running SQL may be waiting for another job's connection, so each such job
    // waits for its statement on a thread of its own.
    for (auto& unsent : taken) {
        const auto& transaction = unsent.held->transaction;
        if (transaction && transaction->busy())
            hand_off(std::move(unsent), SIZE_MAX);
        else
            end(std::move(unsent));
    }
    return static_cast<std::size_t>(std::ranges::count_if(
        revoked, [&](const Job* job) { return job->wait_until_settled(deadline); }));
}

claim::FinishedJob Completer::prepare(
    Job& job, std::unique_ptr<claim::ClaimedJob> held) const noexcept {
    const Decision& decision = job.decision();
    policy_.before_settlement(job);
    claim::Settlement settlement{
        .kind = decision.outcome.value_or(retry()).type(),
        .due_at = decision.due_at,
        .unstarted = !decision.outcome || decision.reason == Decision::Reason::postponed ||
                     decision.outcome->type() == Outcome::Type::snooze,
        .failure = decision.failure};
    if (const auto& termination = decision.termination) {
        settlement.kind = Outcome::Type::drop; // which rolls back the handler's writes
        settlement.unstarted = false;
        settlement.change = {termination, &termination->change};
        settlement.effects = termination->effects;
    }
    if (auto* attachment = job.attachment()) attachment->add_effects(decision, settlement.effects);
    if (job.record && job.record->finish(job)) settlement.record = job.record;
    return {std::move(held), std::move(settlement), job.shared_from_this()};
}

void Completer::send(claim::FinishedJob settlement) noexcept {
    const auto owner = settlement.owner;
    try {
        claims_.settle(std::move(settlement));
    } catch (...) {
        owner->settled(std::current_exception());
    }
}

void Completer::send_batch(std::vector<claim::FinishedJob> batch) noexcept {
    std::vector<std::shared_ptr<claim::SettlementListener>> owners;
    for (const auto& settlement : batch) owners.push_back(settlement.owner);
    try {
        claims_.settle_batch(std::move(batch));
    } catch (...) {
        for (const auto& owner : owners) owner->settled(std::current_exception());
    }
}

Error Completer::report_revoked(const Job& job) const {
    const auto code = queue_.table.strategy() == ClaimStrategy::lease ? ErrorCode::lease_lost
                                                                      : ErrorCode::lock_lost;
    auto error = queue_.located(
        Error(
            code, "the job was released when the broker stopped, so its outcome was not saved "
                  "and it will be redelivered"),
        job.id());
    reporter_.report_error(error, job.attempt());
    return error;
}

void Completer::on_settled(Job& job, const std::exception_ptr& failure) noexcept {
    std::optional<Error> error;
    if (failure)
        error = reporter_.to_error(
            failure,
            job.decision().outcome || job.decision().termination ? "settlement" : "release",
            job.id());
    const auto feedback = error ? report_failure(job, *error) : report_success(job);
    if (job.record) job.record->settled(job, error ? &*error : nullptr);
    delivery_history_.record(job, error ? &*error : nullptr);
    if (!error && job.decision().reason == Decision::Reason::no_dead_letter)
        error = policy_.check(job, dead_letter());
    job.publish_result(std::move(error));
    listener_.on_done(job, !failure, feedback);
}

Feedback Completer::report_success(const Job& job) const {
    const auto& outcome = job.decision().outcome;
    const auto reason = job.decision().reason;
    if (reason == Decision::Reason::no_dead_letter) return Feedback::none; // reported as an error
    if (const auto& termination = job.decision().termination) { // a cancel was reported earlier
        if (termination->event == lifecycle::Event::expire)
            reporter_.report({.type = BrokerEvent::Type::expired}, &job);
        return Feedback::none;
    }
    reporter_.report(
        {.type = outcome ? BrokerEvent::Type::settled : BrokerEvent::Type::released,
         .outcome = outcome},
        &job);
    if (outcome == ack() || outcome == rowq::drop()) return Feedback::acked;
    return feedback_for(reason);
}

Feedback Completer::report_failure(const Job& job, const Error& error) const {
    const Decision& decision = job.decision();
    const bool lost = error.code() == ErrorCode::lease_lost || error.code() == ErrorCode::lock_lost;
    const bool conflict = error.cause() == ErrorCause::conflict;
    if (conflict && job.has_transaction())
        reporter_.warn(
            error.text() + "; the job is released and keeps its attempt count unchanged", &job);
    else if (decision.outcome || !lost) // failing to release an already lost claim is harmless
        reporter_.report_error(error, job.attempt());

    if (error.cause() == ErrorCause::read_only) return Feedback::failover;
    if (error.code() == ErrorCode::batch_rolled_back) return Feedback::batch_rolled_back;
    if (conflict) return Feedback::conflict;
    if (is_stuck(job, error)) return Feedback::none;
    return lost || !decision.outcome ? feedback_for(decision.reason) : Feedback::failure;
}

} // namespace rowq::detail::consume
