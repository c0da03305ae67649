#include "consume/completer.hpp"

#include <algorithm>
#include <thread>
#include <utility>
#include <vector>

namespace rowq::detail::consume {

using Feedback = Scheduler::Feedback;

namespace {

Feedback feedback_for(Decision::Reason reason) noexcept {
    if (reason == Decision::Reason::conflict) return Feedback::conflict;
    if (reason == Decision::Reason::failover) return Feedback::failover;
    return reason == Decision::Reason::no_resources ? Feedback::failure : Feedback::none;
}

} // namespace

Completer::Completer(
    const claim::Queue& queue, const SubscriptionOptions& options, claim::Claims& claims,
    OutcomePolicy& policy, DeliveryHistory& delivery_history, const Reporter& reporter,
    Listener& listener) noexcept
    : queue_(queue),
      options_(options),
      claims_(claims),
      policy_(policy),
      delivery_history_(delivery_history),
      reporter_(reporter),
      listener_(listener) {}

std::optional<Completer::Chained> Completer::complete(std::span<Execution> executions) {
    std::vector<claim::FinishedJob> batch;
    bool flush_now = false;
    for (auto& execution : executions) {
        if (!execution.decision) continue;
        Job& job = *execution.job;
        job.free_payload();
        auto held = job.take(*execution.decision);
        if (!held) {
            if (job.ran()) static_cast<void>(report_revoked(job));
            continue;
        }
        auto settlement = prepare(job, std::move(held));
        const auto advice = listener_.on_settling(job, Caller::worker);
        if (advice.chained_claim) return Chained{std::move(settlement), *advice.chained_claim};
        flush_now = advice.flush_now;
        if (queue_.batch == 1)
            send(std::move(settlement), flush_now);
        else
            batch.push_back(std::move(settlement));
    }
    if (!batch.empty()) send_batch(std::move(batch), flush_now);
    for (const auto& execution : executions) {
        if (execution.decision) wait_for_commit(*execution.job);
    }
    return std::nullopt;
}

// With sync_settle, waits up to one lease for the commit. Otherwise waits up to 1 s after a last
// attempt: if the next job crashed the process first, this finished job would be dead-lettered.
void Completer::wait_for_commit(const Job& job) const {
    if (options_.sync_settle)
        job.wait_until_settled(Time::clock::now() + queue_.lease);
    else if (options_.max_attempts && job.attempt() >= *options_.max_attempts)
        job.wait_until_settled(Time::clock::now() + std::chrono::seconds(1));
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
    auto held = job.take(decision, std::move(callback));
    if (!held) throw report_revoked(job);
    const bool flush_now = listener_.on_settling(job, caller).flush_now;
    send(prepare(job, std::move(held)), flush_now);
}

void Completer::drop(Job& job) noexcept {
    auto held = job.take(policy_.after_drop(job));
    if (!held) return;
    listener_.on_settling(job, Caller::continues);
    std::exception_ptr failure;
    try {
        claims_.release(*held, job.decision().reason != Decision::Reason::dropped);
    } catch (...) {
        failure = std::current_exception();
    }
    held.reset();
    on_settled(job, failure);
}

void Completer::release(const JobList& jobs) noexcept {
    for (const auto& job : jobs) send(prepare(as_job(job), as_job(job).take({})), false);
}

std::size_t Completer::revoke(const JobList& jobs, Time deadline) {
    claims_.abandon();
    std::vector<claim::FinishedJob> unsent;
    std::vector<const Job*> revoked;
    for (const auto& scheduled : jobs) {
        Job& job = as_job(scheduled);
        if (job.handler_has_connection()) continue; // released when its handler returns
        auto held = job.take({});
        if (!held) continue;
        listener_.on_settling(job, Caller::continues);
        unsent.push_back(prepare(job, std::move(held)));
        revoked.push_back(&job);
    }
    for (const Job* job : revoked) job->signal().raise_lost();
    // Release jobs whose handler is running SQL last: it may be waiting for another job's
    // connection.
    while (!unsent.empty()) {
        std::erase_if(unsent, [&](claim::FinishedJob& settlement) {
            const auto& transaction = settlement.held->transaction;
            if (transaction && transaction->busy()) return false;
            send(std::move(settlement), false);
            return true;
        });
        if (!unsent.empty()) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    return static_cast<std::size_t>(std::ranges::count_if(
        revoked, [&](const Job* job) { return job->wait_until_settled(deadline); }));
}

claim::FinishedJob Completer::prepare(Job& job, std::unique_ptr<claim::ClaimedJob> held) noexcept {
    const Decision& decision = job.decision();
    const claim::Settlement settlement{
        .kind = decision.outcome.value_or(retry()).kind(),
        .due_at = decision.due_at,
        .unstarted = !decision.outcome || decision.reason == Decision::Reason::postponed ||
                     decision.outcome->kind() == Outcome::Kind::snooze,
        .failure = decision.failure};
    return {std::move(held), settlement, job.shared_from_this()};
}

void Completer::send(claim::FinishedJob settlement, bool flush_now) noexcept {
    const auto owner = settlement.owner;
    try {
        claims_.settle(std::move(settlement), flush_now);
    } catch (...) {
        owner->settled(std::current_exception());
    }
}

void Completer::send_batch(std::vector<claim::FinishedJob> batch, bool flush_now) {
    std::vector<std::shared_ptr<claim::SettlementListener>> owners;
    for (const auto& settlement : batch) owners.push_back(settlement.owner);
    try {
        claims_.settle_batch(std::move(batch), flush_now);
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
            failure, job.decision().outcome ? "settlement" : "release", job.id());
    const auto feedback = error ? report_failure(job, *error) : report_success(job);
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
    reporter_.report(
        {.kind = outcome ? Event::Kind::settled : Event::Kind::released, .outcome = outcome}, &job);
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
