#include "core/engine/consume/schedule/held_jobs.hpp"

#include "core/engine/consume/schedule/tuning.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::consume {

bool HeldJobs::admit(const JobList& jobs, std::size_t free_workers, Time start_by, Time now) {
    if (jobs.empty()) return true;
    if (std::ranges::any_of(jobs, &ScheduledJob::is_last_attempt))
        no_prefetch_until_ = now + tuning::prefetch_pause;
    may_prefetch_ = config_.has_spare_attempts && now >= no_prefetch_until_;

    const std::size_t rejected_before = rejected_.size();
    batches() ? admit_batch(jobs, now) : admit_singly(jobs, free_workers, start_by, now);
    return rejected_.size() == rejected_before;
}

// A job on its last attempt never waits for a worker, because a crash would make it dead without a run.
// The jobs behind it are released with it, so that they do not overtake it.
void HeldJobs::admit_singly(
    const JobList& jobs, std::size_t free_workers, Time start_by, Time now) {
    for (std::span<const JobPtr> rest(jobs); !rest.empty(); rest = rest.subspan(1)) {
        const JobPtr& job = rest.front();
        const bool waits = ready_tasks() >= free_workers;
        if (waits && job->is_last_attempt()) return reject(rest, now);
        if (suspects.admit(*job, now))
            add(job, now, waits ? start_by : Time::max());
        else
            reject(rest.first(1), now);
    }
}

// Queues the first of the claimed jobs as one batch, and releases the others. A suspect or a job on its
// last attempt never shares a batch, so that a crash that another job causes cannot use up that attempt.
void HeldJobs::admit_batch(const JobList& jobs, Time now) {
    if (!suspects.admit(*jobs.front(), now)) return reject(jobs, now);
    const auto runs_alone = [&](const JobPtr& job) {
        return job->is_suspect() || job->is_last_attempt() ||
               job->attempt() == config_.unshared_attempt;
    };
    const auto size = std::max<std::size_t>(
        static_cast<std::size_t>(std::ranges::find_if(jobs, runs_alone) - jobs.begin()), 1);
    next_batch_size_ = size < jobs.size() ? 1 : std::min(config_.batch_size, next_batch_size_ * 2);

    // Split off jobs that an earlier handler is still running, so that the rest can start now.
    JobList fresh, still_running;
    bool waits = false;
    for (std::size_t i = 0; i < size; ++i) {
        if (!jobs[i]->follows()) waits = find_started(jobs[i]->id()) != nullptr;
        (waits ? still_running : fresh).push_back(jobs[i]);
    }
    if (config_.batch_shares_transaction && !fresh.empty()) {
        for (auto& job : still_running) add_for_release(std::move(job));
    } else {
        add_batch(std::move(still_running), now);
    }
    add_batch(std::move(fresh), now);
    reject(std::span<const JobPtr>(jobs).subspan(size), now);
}

// A crash would still cost these jobs an attempt, so no other job starts until they are released.
void HeldJobs::reject(std::span<const JobPtr> jobs, Time now) {
    for (const auto& job : jobs) {
        add_for_release(job);
        rejected_.insert(job.get());
        rejected_deadline_ = now + tuning::max_release_wait;
        suspects.rejected(*job);
    }
}

void HeldJobs::job_done(ScheduledJob& job, Time now) {
    if (rejected_.erase(&job) > 0) suspects.rejected(job, true);
    suspects.job_done(job);
    finish(job, now);
}

} // namespace rowq::detail::consume
