// The books of one subscription: which jobs it has, how many more it can take, and what it knows of its queue.
// Both kinds of consumer keep them. When to claim is their decision.
#pragma once

#include "core/engine/admission/restrictions.hpp"
#include "core/engine/consume/schedule/held_jobs.hpp"
#include "core/engine/consume/schedule/queue_pacer.hpp"
#include "core/engine/consume/schedule/recent_jobs.hpp"
#include "core/engine/consume/schedule/worker_budget.hpp"

#include <optional>

namespace rowq::detail::consume {

// A claim from its beginning to its end.
struct Claim {
    std::size_t tasks = 1; // the workers or places in the prefetch that it takes
    std::size_t limit = 1; // of jobs; 0 needs no statement, and lets a drain without workers end
    bool follows_settlement = false; // in the same round trip
    bool is_paced = false;           // see claim::ClaimRequest
    int suspects_above = no_attempt; // see claim::Filter
    bool seeks_suspect = false; // it must start at the head of the queue, where suspects were left
    std::chrono::microseconds max_wait = {}; // not zero: its jobs may wait this long, and no longer
    std::size_t max_bytes = SIZE_MAX;
    admission::Exclusions exclusions = {}; // for the Claimer to fill in

    // From its beginning, to notice what has changed meanwhile.
    QueuePacer::WakeEpoch epoch = 0;
    std::size_t jobs_done = 0;
    std::uint32_t restrictions_version = 0;
};

struct Claimed {
    JobList jobs = {};     // in claim order
    std::size_t bytes = 0; // their total size
    JobList rejected = {}; // claimed too, but to be released
    // See claim::ClaimResult.
    bool full = false;
    bool blocked = false;
    std::optional<runtime::Time> rescan_at = {};
    std::optional<runtime::Time> limited_until = {};
};

// The threads that call Receiver::receive(). What they ask for takes the place of free workers.
struct Callers {
    std::size_t waiting = 0;  // the jobs that they are waiting for
    std::size_t standing = 0; // those that the last one has asked for in vain, until they go stale
    std::size_t taken = 1;    // by the last one that got any

    [[nodiscard]] std::size_t asked() const noexcept { return std::max(waiting, standing); }
};

// A task is what a worker runs: one job, or one batch. After each change, the owner posts demand() to the budget, and
// releases the jobs from take_releases(). Does no I/O. Not thread safe.
class Intake {
public:
    using Time = runtime::Time;

    struct Config {
        std::size_t workers = 1; // the most tasks at once
        // Ignored for batches. Empty: one job for each worker, and those that are prefetched.
        std::optional<std::size_t> max_in_flight = {};
        std::optional<std::size_t> batch_bytes = {};
        bool holds_sessions = false; // see claim::holds_sessions()
        bool single_fifo_group = false;
        bool all_fifo_groups = false;
        bool has_receiver = false; // needs `max_in_flight`
        bool drains = false;
    };

    // `budget` must outlive this object.
    Intake(
        const Config& settings, const HeldJobs::Config& bounds, QueuePacer queue_pacer,
        WorkerBudget& pool, WorkerBudget::MemberId id) noexcept
        : config(settings), budget(pool), member_id(id), jobs(bounds), pacer(queue_pacer) {}

    const Config config;
    WorkerBudget& budget;
    const WorkerBudget::MemberId member_id;
    HeldJobs jobs;
    QueuePacer pacer;
    RecentJobs recent;
    Callers callers;

    // What it may claim

    // `prefetch`: how many jobs may wait for a worker.
    [[nodiscard]] Demand demand(std::size_t prefetch, Time now) const noexcept;
    // How many tasks it could claim now, within its share of the budget.
    [[nodiscard]] std::size_t claimable(std::size_t prefetch) const noexcept;
    // When a claim is due, whether or not it has room for one.
    [[nodiscard]] Time next_claim() const noexcept;
    // Whether a claim is of use even without room, because a drain must see that its queue is empty.
    [[nodiscard]] bool drains_without_workers() const noexcept {
        return config.drains && budget.usable() == 0 && is_idle();
    }
    [[nodiscard]] const Share& share() const noexcept { return budget.share(member_id); }
    [[nodiscard]] std::size_t free_workers() const noexcept; // of its own, whatever the pool has

    [[nodiscard]] const admission::Restrictions& restrictions() const noexcept {
        return restrictions_;
    }
    // Releases the jobs that have not started, if the new restrictions do not cover them.
    void restrict(const admission::Restrictions& restrictions);
    // From now on nothing is claimed or started, and jobs that have not started are released.
    void stop();
    [[nodiscard]] bool is_stopping() const noexcept { return is_stopping_; }
    [[nodiscard]] bool is_open() const noexcept { return !is_stopping_ && restrictions_.open; }

    // Claims

    [[nodiscard]] Claim begin_claim(std::size_t tasks, std::size_t prefetch, Time now) noexcept;
    // For a worker that claims its next job with the settlement of its last.
    [[nodiscard]] Claim begin_claim_with_settlement() noexcept;
    void claim_succeeded(const Claim& claim, Claimed claimed, Time now);
    void claim_failed(const Claim& claim, ClaimFailure failure, Time now) noexcept;
    [[nodiscard]] std::size_t claims() const noexcept { return claims_; } // without a settlement
    [[nodiscard]] std::size_t all_claims() const noexcept { return claims_ + following_claims_; }

    // When the due jobs that the last claim has held back are expected to start. Time::max(): there are none.
    [[nodiscard]] Time held_until() const noexcept { return held_until_; }
    void poll_found_nothing(QueuePacer::WakeEpoch epoch, Time now) noexcept;

    // Tasks

    [[nodiscard]] Time next_start() const noexcept;
    [[nodiscard]] JobList start_task(Time now);
    // `call_time` is empty if no handler was called, and `run_time` if the job has not run. See RecentJobs.
    void task_finished(const JobList& task, std::optional<std::chrono::nanoseconds> call_time);
    void job_settling(
        ScheduledJob& job, std::optional<std::chrono::nanoseconds> run_time, Time now) noexcept;
    // Call when a settlement or release has ended.
    void job_done(ScheduledJob& job, Feedback feedback, Time now);

    // Releases the unstarted jobs that have lost their claim, or have waited too long for a worker. Also ends
    // a suspect's head start.
    void release_stale(Time now);
    // Call before start_task(). Releases what must not start any more.
    void release_overdue(Time now);

    [[nodiscard]] std::size_t running() const noexcept {
        return config.has_receiver ? jobs.started_count() : busy_workers_;
    }
    [[nodiscard]] bool has_no_work() const noexcept {
        return jobs.empty() && busy_workers_ <= following_claims_;
    }
    [[nodiscard]] bool is_idle() const noexcept { return has_no_work() && all_claims() == 0; }

    enum class Load : std::uint8_t {
        idle,     // it knows of no due job, and could start one at once
        claiming, // it could too, and is about to claim
        full,     // it could not
    };
    [[nodiscard]] Load load(Time now) const noexcept;

private:
    [[nodiscard]] std::size_t free_slots() const noexcept;
    [[nodiscard]] std::size_t capacity(std::size_t prefetch) const noexcept;
    [[nodiscard]] std::size_t max_claim() const noexcept;
    [[nodiscard]] Claim new_claim(std::size_t tasks, std::size_t limit) noexcept;
    void end_claim(const Claim& claim) noexcept;

    admission::Restrictions restrictions_;
    bool is_stopping_ = false;
    std::size_t busy_workers_ = 0;

    std::size_t claims_ = 0;
    std::size_t claiming_ = 0;              // the tasks of those claims
    std::size_t following_claims_ = 0;      // see Claim::follows_settlement
    bool has_prefetched_ = false;           // see Demand
    Time last_claim_{}, last_settlement_{}; // when they began
    bool wakes_when_job_done_ = false;
    Time held_until_ = Time::max();
};

} // namespace rowq::detail::consume
