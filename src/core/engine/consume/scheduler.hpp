// Decides what a subscription's workers do next.
#pragma once

#include "core/engine/admission/restrictions.hpp"
#include "core/engine/admission/slot_arbiter.hpp"
#include "core/engine/consume/job_index.hpp"
#include "core/engine/consume/poll_pacer.hpp"
#include "core/engine/consume/prefetch_window.hpp"
#include "core/engine/consume/suspect_slot.hpp"
#include "core/foundation/runtime/timeline.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <set>
#include <span>
#include <utility>
#include <variant>

namespace rowq::detail::consume {

struct SchedulerConfig {
    std::size_t workers = 1;
    // Ignored if batch_size > 1. Empty: one job per worker, plus the prefetch window.
    std::optional<std::size_t> max_in_flight = {};
    std::size_t batch_size = 1;
    std::optional<std::size_t> batch_bytes = {};
    std::size_t max_window = PrefetchWindow::max_jobs;
    // 0: each job holds a connection until it is settled, and nothing is prefetched.
    std::size_t max_prefetch = 0;
    std::size_t max_concurrent_claims = 1;
    bool single_fifo_group = false;
    bool batch_shares_transaction = false;
    std::optional<int> unshared_attempt = {}; // a job on this attempt gets a batch of its own
    bool drains = false;
    // Jobs start through pull(), and the workers only claim and release. Needs `max_in_flight`.
    bool pulled = false;
    std::size_t pool_size = 0; // of its shared pool, if any
    std::size_t max_tasks = 0; // its share of that pool, or a receiver's workers; otherwise 0
    admission::Restrictions restrictions = {}; // until set_restrictions()
    std::chrono::milliseconds poll_interval{1'000};
    bool has_spare_attempts = true; // false: a crash would make any claimed job dead
    SuspectSlot* suspect_slot =
        nullptr;            // must outlive the scheduler; may be null if no job is a suspect
    std::uint32_t seed = 1; // for jitter
};

// A state machine without I/O or a clock. A free worker calls next(), performs the action,
// and reports the result. After every state change, the owner must ensure that a free worker calls
// next() by next_action_time(), that the jobs from take_releases() are released, and that the pacer's
// next_poll() is answered.
//
// Not thread safe.
class Scheduler {
public:
    using Time = runtime::Time;
    using WakeEpoch = PollPacer::WakeEpoch;

    // Execute the handler, then call task_finished().
    struct Run {
        JobList jobs;
    };
    // Claim up to `limit` jobs, then call claim_succeeded() or claim_failed(). A limit of 0 succeeds
    // without a statement: it lets a drain that has no usable worker see that its queue is empty.
    struct Claim {
        std::size_t limit = 1;
        bool chained = false;        // shares its round trip with a settlement
        bool skips_suspects = false; // because one is running
        bool seeks_suspect =
            false; // it must start at the head of the queue, where suspects have been left
        std::chrono::microseconds max_wait =
            {}; // not zero: its jobs may wait this long, and no longer
        admission::Exclusions exclusions = {}; // for the owner to fill in
        // A snapshot from the start of the claim, to detect wake-ups and jobs finishing during it.
        WakeEpoch epoch = 0;
        std::size_t jobs_done = 0;
        std::uint32_t restrictions_version = 0;
        Time began = {};
    };
    // Release these jobs, then call job_done() for each.
    struct Release {
        JobList jobs;
    };
    // `until` is always in the future; Time::max() means until the state changes.
    struct Wait {
        Time until;
    };
    struct Exit {};
    using Action = std::variant<Run, Claim, Release, Wait, Exit>;

    struct ClaimResult {
        JobList jobs = {};                  // in claim order
        std::size_t bytes = 0;              // total size of the jobs
        bool full = false;                  // more jobs may be due
        bool blocked = false;               // skipped jobs whose keys this subscription may hold
        std::optional<Time> rescan_at = {}; // due jobs were held back: claim again by then
        std::optional<Time> limited_until = {};               // see claim::ClaimResult
        JobList rejected = {};                                // claimed too, but to be released
        std::optional<PollPacer::Duration> longest_wait = {}; // see PollPacer::found_jobs()
    };
    enum class ClaimFailure : std::uint8_t { error, read_only, conflict, table_locked, not_sent };

    // How a settlement or release affects later claims.
    enum class Feedback : std::uint8_t {
        none,
        acked,             // resets the backoff that failed settlements impose on claims
        conflict,          // pauses claims briefly
        failure,           // pauses claims
        failover,          // pauses claims for less than a second
        batch_rolled_back, // pauses claims and shrinks batches, to find the job at fault
    };

    // How many workers the subscription may use at the moment, if others use them too.
    struct Grant {
        std::optional<std::size_t> claims = {}; // for how many tasks; empty if no claim is due
        bool may_start = true;
        bool operator==(const Grant&) const = default;
    };

    explicit Scheduler(const SchedulerConfig& config);

    [[nodiscard]] Action next(Time now);
    // When next() will have something for a free worker to do, if nothing else happens.
    [[nodiscard]] Time next_action_time(Time now) const noexcept;
    // Like next_action_time(), but for running ready jobs only.
    [[nodiscard]] Time next_start_time() const noexcept;

    // Starts up to `max` ready jobs for the caller, who then calls handed_over().
    [[nodiscard]] JobList pull(std::size_t max, Time now);
    void handed_over(const JobList& jobs) noexcept;
    // Demand takes the place of free workers: it is the number of jobs that callers of pull() want.
    // A caller that waits adds its number for that time. One that leaves empty-handed leaves it
    // standing, until jobs are pulled or until the jobs that were claimed for it have waited too long.
    void add_demand(std::size_t jobs) noexcept { waiting_demand_ += jobs; }
    void remove_demand(std::size_t jobs) noexcept { waiting_demand_ -= jobs; }
    void leave_demand(std::size_t jobs) noexcept { standing_demand_ = jobs; }
    [[nodiscard]] std::size_t demand() const noexcept {
        return std::max(waiting_demand_, standing_demand_);
    }

    void claim_succeeded(const Claim& claim, ClaimResult result, Time now);
    void claim_failed(const Claim& claim, ClaimFailure failure, Time now);

    void job_settling(ScheduledJob& job, Time now);
    // Asks whether a busy worker may send a claim along with the settlement of its job.
    [[nodiscard]] std::optional<Claim> chain_claim(Time now);
    // Call when a settlement or release ends.
    void job_done(ScheduledJob& job, Feedback feedback, Time now);
    // Call when a worker finishes a Run action. `handler_time` is empty if no handler was called.
    void task_finished(const JobList& jobs, std::optional<std::chrono::nanoseconds> handler_time);
    // For pulled jobs in a pool, where the pace of the calls says more about the other members.
    void record_run(std::chrono::nanoseconds time) noexcept { prefetch_.record_run(time); }

    enum class Load : std::uint8_t {
        idle,     // it knows of no due job, and could start one at once
        claiming, // it could too, and is about to claim
        full,     // it could not
    };
    [[nodiscard]] Load load(Time now, std::size_t free_shared_workers) const noexcept;

    // Call when new jobs may be due, so that the next claim does not wait for the poll interval.
    void wake() noexcept;
    // Results of the poll that the pacer has asked for.
    void poll_found_jobs() noexcept;
    void poll_found_nothing(WakeEpoch epoch, Time now) noexcept;
    void poll_failed(Time now) { pacer_.claim_failed(now, jitter()); }

    // Marks the queue as drained. Returns false if it already was, or a wake-up came after `epoch`.
    [[nodiscard]] bool mark_drained(WakeEpoch epoch) noexcept;
    [[nodiscard]] bool drained() const noexcept { return drained_; }

    // Releases unstarted jobs that lost their claim, or were prefetched and waited 1 s for a
    // worker.
    void release_stale(Time now);
    // Releases the jobs that have not started, if the new restrictions do not cover them.
    void set_restrictions(const admission::Restrictions& restrictions);
    // Sets how many tasks can run at once, while that is fewer than configured. No job then waits for a
    // worker: none is prefetched, and next() releases the surplus. Returns whether the limit has changed.
    bool limit_workers(std::optional<std::size_t> limit) noexcept;
    // From now on nothing is claimed or started, and jobs that have not started are released.
    void stop();
    [[nodiscard]] bool stopping() const noexcept { return stopping_; }
    // Whether claims leave out the suspects, because the process is running one.
    [[nodiscard]] bool skips_suspects() const noexcept {
        return config_.suspect_slot != nullptr && !config_.suspect_slot->is_free();
    }
    [[nodiscard]] JobList take_releases() { return jobs_.take_releases(); }

    [[nodiscard]] admission::SlotUse slot_use(Time now) const noexcept;
    // Returns whether the grant has changed.
    bool set_grant(const Grant& grant) noexcept { return std::exchange(grant_, grant) != grant; }

    [[nodiscard]] const JobIndex& jobs() const noexcept { return jobs_; }
    [[nodiscard]] PollPacer& pacer() noexcept { return pacer_; }
    [[nodiscard]] const PollPacer& pacer() const noexcept { return pacer_; }
    [[nodiscard]] std::size_t running_tasks() const noexcept {
        return config_.pulled ? jobs_.started_count() : busy_workers_;
    }
    [[nodiscard]] std::size_t startable_tasks() const noexcept;
    [[nodiscard]] std::size_t busy_workers() const noexcept { return busy_workers_; }
    [[nodiscard]] std::size_t pending_claims() const noexcept { return claims_ + chained_claims_; }
    // No job is in flight and no handler is running.
    [[nodiscard]] bool has_no_work() const noexcept {
        return jobs_.empty() && busy_workers_ <= chained_claims_;
    }
    [[nodiscard]] bool idle() const noexcept { return has_no_work() && pending_claims() == 0; }
    // Whether enough jobs are about to finish that a settlement should share their commit.
    [[nodiscard]] bool expects_settlements() const noexcept {
        constexpr std::size_t many_jobs = 16;
        return !restrictions_.settles_at_once &&
               (pacer_.has_backlog() || jobs_.ready_tasks() >= many_jobs);
    }
    // Whether an outcome that waits for this long will probably get company, and holds up no other job.
    [[nodiscard]] bool expects_outcome_within(std::chrono::milliseconds time) const noexcept;
    [[nodiscard]] bool rescan_pending() const noexcept { return held_until_ != Time::max(); }
    // The earliest time at which those jobs are expected to start.
    [[nodiscard]] Time held_until() const noexcept { return held_until_; }
    [[nodiscard]] bool is_open() const noexcept { return !stopping_ && restrictions_.open; }

private:
    [[nodiscard]] bool prefetches() const noexcept { return config_.max_prefetch > 0; }
    [[nodiscard]] bool batches() const noexcept { return config_.batch_size > 1; }
    [[nodiscard]] Time next_run_time() const noexcept {
        return config_.pulled ? Time::max() : next_start_time();
    }
    [[nodiscard]] std::size_t free_slots() const noexcept;
    [[nodiscard]] bool lacks_workers() const noexcept { return worker_limit_.has_value(); }
    [[nodiscard]] std::size_t room_in_worker_limit() const noexcept;
    [[nodiscard]] admission::Window window() const noexcept;
    [[nodiscard]] std::size_t prefetch_target() const noexcept { return window().size; }
    [[nodiscard]] std::size_t claim_budget() const noexcept;
    [[nodiscard]] Time next_claim_time() const noexcept;
    [[nodiscard]] Time next_claim_time_if_granted() const noexcept;
    [[nodiscard]] Claim begin_claim(std::size_t limit, bool chained, Time now);
    void admit_jobs(const Claim& claim, const JobList& jobs, Time now);
    void admit_batch(const JobList& jobs, Time now);
    [[nodiscard]] bool admit_if_suspect(const ScheduledJob& job);
    void reject(std::span<const JobPtr> jobs, Time now);
    void leave_suspect_slot(const ScheduledJob& job) noexcept;
    void adapt_prefetching(const JobList& claimed, Time now);
    [[nodiscard]] double jitter();

    SchedulerConfig config_;
    admission::Restrictions restrictions_ = config_.restrictions;
    JobIndex jobs_;
    PollPacer pacer_;
    PrefetchWindow prefetch_;
    std::minstd_rand random_;

    std::size_t busy_workers_ = 0;
    std::size_t claims_ = 0;         // claims in progress on workers that have no job
    std::size_t chained_claims_ = 0; // claims in progress that were sent with a settlement
    std::size_t next_batch_size_;
    std::size_t waiting_demand_ = 0;
    std::size_t standing_demand_ = 0;
    std::size_t last_pulled_ = 0; // the jobs of the latest pull(), until the next one
    Time last_pull_{};
    Grant grant_;
    std::optional<std::size_t> worker_limit_;
    bool has_skipped_claim_ = false;  // its latest claim had the limit 0
    std::size_t slots_per_claim_ = 1; // of the latest claim; concurrent claims take one each
    Time last_claim_{};               // when the latest claim began
    // Jobs that a claim has taken but could not keep. A crash would still cost them an attempt, so no
    // job starts until they are released or `rejected_deadline_` has passed.
    std::set<const ScheduledJob*> rejected_;
    Time rejected_deadline_{};
    bool has_left_suspects_ =
        false; // it has released a suspect, and no claim has since shown that none is left
    bool may_prefetch_ = config_.has_spare_attempts;
    Time no_prefetch_until_{};
    Time gather_until_{}; // until then, a claim needs more free workers than busy ones
    std::optional<PollPacer::Duration> queue_wait_; // of the oldest job of the latest claim
    Time last_settlement_{};                        // when the latest settlement began
    bool claimed_since_run_ = false; // true: start a ready job before prefetching more
    bool has_prefetched_ = false;    // so its ready jobs may have no worker of the pool yet
    bool wake_when_job_done_ = false;
    Time held_until_ = Time::max();
    bool drained_ = false;
    bool stopping_ = false;
};

} // namespace rowq::detail::consume
