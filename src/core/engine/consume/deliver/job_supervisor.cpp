#include "core/engine/consume/deliver/job_supervisor.hpp"

#include "core/engine/claim/schema_tracker.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/claims/settlement.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::consume {

bool JobSupervisor::is_named_now(const Job& job) const {
    if (cancels_) cancels_->refresh_for(job);
    return is_named(job);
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
    reporter_.report({.type = BrokerEvent::Type::cancelled, .text = text}, &job);
}

std::optional<Decision> JobSupervisor::cancellation(const Job& job, Time since) const {
    auto cancel = cancels_ ? cancels_->find(job, since) : std::nullopt;
    if (!cancel) return std::nullopt;
    auto decision = termination(job, cancel->event, cancel->effect, std::move(cancel->effects));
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
            reporter_.report({.type = BrokerEvent::Type::timed_out, .text = text}, &job);
        }
        if (now >= stuck_at && job.interrupt(Job::Interruption::stuck)) {
            const auto text = fmt::format(
                "job {} is stuck: it still has no outcome {} ms after its timeout; make the "
                "handler check Delivery::abort_token(), and restart this process to free the job",
                rowq::to_string(job.id()), policy.stuck_after.count());
            reporter_.report({.type = BrokerEvent::Type::stuck, .text = text}, &job);
        }
    }
    return next;
}

void JobSupervisor::pause_for(const Job& job, Outcome outcome) const noexcept try {
    if (key_rules_ && outcome.pauses() != PauseScope::none) key_rules_->pause(job.content, outcome);
} catch (const std::exception&) {
    return;
}

void JobSupervisor::announce_change(const std::optional<std::string>& key) const noexcept try {
    if (key_rules_) key_rules_->announce_change(key);
} catch (const std::exception&) {
    return;
}

} // namespace rowq::detail::consume
