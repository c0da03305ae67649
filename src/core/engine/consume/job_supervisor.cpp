#include "core/engine/consume/job_supervisor.hpp"

#include "core/engine/claim/schema_tracker.hpp"
#include "features/control/job_canceller.hpp"
#include "core/storage/query/bind.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::consume {

namespace {

// If the row shows an earlier delivery, its holder may have let go or crashed without having seen
// a request, so only a reading after the claim will do. The jobs of one claim share it.
Job::Time oldest_valid_reading(const Job& job, Job::Time now) {
    const bool was_held = job.attempt() > 1 || job.content.lease_expired;
    const auto recently = now - control::max_request_age;
    return was_held ? std::max(job.claimed_at(), recently) : recently;
}

} // namespace

bool JobSupervisor::is_named(const Job& job) const {
    return requests_ && !requests_->naming(job.id()).empty();
}

bool JobSupervisor::is_named_now(const Job& job) const {
    if (requests_) requests_->refresh(oldest_valid_reading(job, queue_.timeline.now()));
    return is_named(job);
}

bool JobSupervisor::must_read(const Job& job) const {
    return watches() && requests_->read_at() < oldest_valid_reading(job, queue_.timeline.now());
}

// The requests are stored before the jobs are listed, so a job that starts meanwhile sees them.
void JobSupervisor::interrupt_cancelled() const {
    for (const auto& started : started_jobs_()) {
        Job& job = as_job(started);
        if (is_named(job) && job.interrupt(Job::Interruption::cancelled) && job.ran())
            report_cancelled(job);
    }
}

void JobSupervisor::report_cancelled(const Job& job) const {
    const auto text = fmt::format(
        "job {} was {}", rowq::to_string(job.id()),
        lifecycle::reserved_error(lifecycle::State::cancelled));
    reporter_.report({.type = Event::Type::cancelled, .text = text}, &job);
}

// The claim keeps the row from being replaced between the look at it and the settlement. A request
// to delete the job takes precedence, since it would also apply after the others.
std::optional<Decision> JobSupervisor::cancellation(const Job& job, Time since) const {
    using Effect = sql::CancelEffect;
    requests_->refresh(since);
    const auto tables = requests_->tables();
    const auto now = queue_.clock.now();
    std::optional<Effect> effect;
    claim::Effects removals;
    for (const auto& request : requests_->naming(job.id())) {
        if (!tables || !sql::supports_effect(queue_.table, request.effect))
            throw Error(ErrorCode::schema, "this subscription cannot complete the request");
        const control::QueueCanceller canceller(
            queue_, config_.table, request.effect, config_.effects, config_.recorder,
            queue_.database.lock_limits(std::chrono::milliseconds(500)));
        const auto found = canceller->look(job.id(), request.fingerprint, now).result;
        if (found == CancelResult::not_found || found == CancelResult::finished) continue;
        if (effect != Effect::remove) effect = request.effect;
        removals.push_back(tables->request_removal(request.id));
    }
    if (!effect) return std::nullopt;
    auto decision = termination(job, control::event_of(*effect), *effect, std::move(removals));
    decision.reason = Decision::Reason::cancelled;
    return decision;
}

Decision JobSupervisor::expiry(const Job& job) const {
    return termination(job, lifecycle::Event::expire, sql::cancel_effect(queue_.table), {});
}

Decision JobSupervisor::termination(
    const Job& job, lifecycle::Event event, sql::CancelEffect effect,
    claim::Effects effects) const {
    const auto catalog = queue_.schema->catalog();
    const auto state = lifecycle::find(lifecycle::State::running, event)->to.value();
    return {
        .failure = query::failure_record(
            queue_.table, queue_.plan.settlement.failure_limits,
            {.attempt = job.attempt(), .time = queue_.clock.now(), .state = state}),
        .termination = std::make_shared<const Decision::Termination>(Decision::Termination{
            sql::cancel_claimed({queue_.dialect, queue_.table, catalog}, effect), event,
            std::move(effects)})};
}

// A job that starts after this call cannot time out before the shortest timeout has passed.
JobSupervisor::Time JobSupervisor::check_timeouts(Time now) const {
    const auto shortest = config_.policies.shortest_timeout();
    if (!shortest) return Time::max();
    Time next = now + *shortest;
    for (const auto& started : started_jobs_()) {
        Job& job = as_job(started);
        const auto& policy = config_.policies.of(job.content);
        if (!job.ran() || !policy.timeout) continue;
        const Time timeout_at = job.started_at() + *policy.timeout;
        const Time stuck_at = timeout_at + policy.stuck_after;
        if (now < stuck_at) next = std::min(next, now < timeout_at ? timeout_at : stuck_at);
        if (now >= timeout_at && job.interrupt(Job::Interruption::timed_out)) {
            const auto text = fmt::format(
                "job {} timed out after {} ms, and its handler was asked to stop",
                rowq::to_string(job.id()), policy.timeout->count());
            reporter_.report({.type = Event::Type::timed_out, .text = text}, &job);
        }
        if (now >= stuck_at && job.interrupt(Job::Interruption::stuck)) {
            const auto text = fmt::format(
                "job {} is stuck: it still has no outcome {} ms after its timeout; make the "
                "handler check Delivery::stop_token(), and restart this process to free the job",
                rowq::to_string(job.id()), policy.stuck_after.count());
            reporter_.report({.type = Event::Type::stuck, .text = text}, &job);
        }
    }
    return next;
}

} // namespace rowq::detail::consume
