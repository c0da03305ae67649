#include "consume/job_supervisor.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::consume {

// The sets are stored before the jobs are listed, so a job that starts meanwhile sees them.
void JobSupervisor::hold_back(const Names& cancelled_ids) {
    {
        const std::lock_guard lock(mutex_);
        cancelled_ids_ = cancelled_ids;
        holds_any_ = !cancelled_ids.empty();
    }
    if (cancelled_ids.empty()) return;
    for (const auto& started : started_jobs_()) {
        Job& job = as_job(started);
        const auto id = rowq::to_string(job.id());
        if (!cancelled_ids.contains(id) || !job.interrupt(Job::Interruption::cancelled)) continue;
        if (!job.ran()) continue;
        const auto text = fmt::format("job {} was {}", id, cancelled_message);
        reporter_.report({.kind = Event::Kind::cancelled, .text = text}, &job);
    }
}

bool JobSupervisor::holds_back(const Job& job) const {
    if (!holds_any_) return false;
    const std::lock_guard lock(mutex_);
    return cancelled_ids_.contains(rowq::to_string(job.id()));
}

// A job that starts after this call cannot time out before `now + timeout`.
JobSupervisor::Time JobSupervisor::check_timeouts(Time now) const {
    if (!options_.timeout) return Time::max();
    Time next = now + *options_.timeout;
    for (const auto& started : started_jobs_()) {
        Job& job = as_job(started);
        if (!job.ran()) continue;
        const Time timeout_at = job.started_at() + *options_.timeout;
        const Time stuck_at = timeout_at + options_.stuck_after;
        if (now < stuck_at) next = std::min(next, now < timeout_at ? timeout_at : stuck_at);
        if (now >= timeout_at && job.interrupt(Job::Interruption::timed_out)) {
            const auto text = fmt::format(
                "job {} timed out after {} ms, and its handler was asked to stop",
                rowq::to_string(job.id()), options_.timeout->count());
            reporter_.report({.kind = Event::Kind::timed_out, .text = text}, &job);
        }
        if (now >= stuck_at && job.interrupt(Job::Interruption::stuck)) {
            const auto text = fmt::format(
                "job {} is stuck: it still has no outcome {} ms after its timeout; make the "
                "handler check Delivery::stop_token(), and restart this process to free the job",
                rowq::to_string(job.id()), options_.stuck_after.count());
            reporter_.report({.kind = Event::Kind::stuck, .text = text}, &job);
        }
    }
    return next;
}

} // namespace rowq::detail::consume
