#include "core/engine/consume/schedule/round_rules.hpp"

#include <algorithm>

namespace rowq::detail::consume {

using Prefetch = admission::Restrictions::Prefetch;

// These are bounds. They say what is safe, and prefetch() says what is worthwhile.
std::size_t RoundRules::max_prefetch() const noexcept {
    const auto& config = intake_.config;
    const WorkerBudget& pool = intake_.budget;
    if (intake_.restrictions().prefetch == Prefetch::none || !intake_.jobs.may_prefetch()) return 0;
    if (intake_.jobs.batches() || config.single_fifo_group) return 0;
    // A prefetched job must be able to take any worker that becomes free.
    if (config.workers < pool.size() || pool.lacks_workers()) return 0;

    std::size_t most = std::min(
        {max_prefetch_, tuning::max_prefetched_jobs,
         intake_.recent.max_claim(tuning::max_claim_bytes)});
    if (config.max_in_flight && !config.has_receiver)
        most = std::min(most, *config.max_in_flight - config.workers);
    return most;
}

// Under a backlog, it prefetches the jobs that will start within the prefetch time. Otherwise other processes may be idle.
std::size_t RoundRules::prefetch() const noexcept {
    const auto& restrictions = intake_.restrictions();
    const bool is_shared = intake_.budget.is_shared();
    const std::size_t workers =
        intake_.config.has_receiver && !is_shared ? intake_.callers.taken : intake_.config.workers;
    // A job keeps the next one waiting until its outcome, unless max_in_flight has room for both. That also
    // bounds the prefetch. In a pool, the calls of a receiver say more about the other members.
    const bool passes_jobs_on =
        intake_.config.max_in_flight && !(intake_.config.has_receiver && is_shared);
    const Durations& durations = passes_jobs_on ? intake_.recent.calls : intake_.recent.runs;
    const auto starts_in = [&](std::chrono::microseconds time) {
        if (restrictions.max_wait) time = std::min(time, *restrictions.max_wait / 2);
        return durations.fit_into(time, workers);
    };
    const std::size_t few_in_pool = tuning::few_prefetched_jobs * intake_.budget.size();
    std::size_t brief = starts_in(tuning::no_delay);
    if (is_shared) {
        // Members with longer jobs could not match a large turn, and would fall behind their weights. And a member
        // that finds nothing would have kept the others waiting.
        brief = std::min(brief, intake_.budget.brief_tasks());
        if (brief <= few_in_pool || !intake_.pacer.was_last_claim_full()) brief = 0;
    }
    if (!intake_.pacer.has_backlog() || restrictions.prefetch == Prefetch::brief)
        return std::min(brief, max_prefetch());

    // Keys under a gate and the queues of a pool take turns claim by claim, so large claims would blur their shares.
    std::size_t jobs = starts_in(tuning::prefetch_time);
    if (restrictions.prefetch == Prefetch::minimal)
        jobs = std::min(jobs, tuning::few_prefetched_jobs * (workers - 1));
    if (is_shared && !intake_.config.has_receiver) jobs = std::min(jobs, few_in_pool);
    return std::min(std::max(jobs, brief), max_prefetch());
}

// The free workers that have no job waiting for them, or minus the jobs that wait for a worker.
std::int64_t RoundRules::room() const noexcept {
    const auto own = static_cast<std::int64_t>(intake_.free_workers()) -
                     static_cast<std::int64_t>(intake_.jobs.ready_tasks());
    return std::min(own, intake_.share().room);
}

std::size_t RoundRules::claim_size(Time now) const noexcept {
    if (intake_.claims() > 0 || intake_.next_claim() > now) return 0;
    if (room() <= 0 && !intake_.pacer.has_backlog()) return 0;
    return intake_.claimable(prefetch());
}

// Under steady traffic, a claim often fills all free workers. Each would then claim a single job when it is done,
// so they leave it to the next poll.
bool RoundRules::leaves_jobs_to_poll() const noexcept {
    const bool is_mostly_free =
        intake_.budget.running() <= intake_.budget.usable() / tuning::workers_per_busy_one;
    return !is_mostly_free && intake_.recent.runs.latest() > tuning::short_job;
}

RoundRules::Time RoundRules::claim_due(Time now) const noexcept {
    if (intake_.claims() > 0) return Time::max();
    if (intake_.next_claim() > now) return intake_.next_claim();
    if (intake_.drains_without_workers()) return now;
    const std::size_t size = claim_size(now);
    if (size == 0) return Time::max();

    if (intake_.share().can_await_poll) return leaves_jobs_to_poll() ? Time::max() : now;

    const auto waiting_jobs = static_cast<std::size_t>(std::max<std::int64_t>(-room(), 0));
    const bool runs_low = waiting_jobs <= prefetch() / tuning::prefetched_per_left_job;
    return runs_low || size >= tuning::worth_a_transaction ? now : Time::max();
}

// An ack waits only if something is likely to share its round.
RoundRules::Time RoundRules::acks_due(std::size_t count, Time since, Time now) const noexcept {
    if (count == 0) return Time::max();
    if (count >= tuning::worth_a_transaction || !intake_.is_open() ||
        intake_.restrictions().settles_at_once)
        return now;
    // The next job of a FIFO group waits for the ack, which matters unless other groups keep the workers busy.
    if (intake_.config.all_fifo_groups && !intake_.pacer.has_backlog()) return now;
    const Time deadline = since + tuning::max_ack_wait;
    const bool claim_comes = intake_.next_claim() <= deadline;
    const bool poll_comes = shares_transactions_ && intake_.pacer.is_paced(now);
    const bool ack_comes =
        intake_.recent.runs.fit_into(tuning::max_ack_wait, intake_.jobs.started_count()) > 0;
    return claim_comes || poll_comes || ack_comes ? deadline : now;
}

} // namespace rowq::detail::consume
