#include "core/engine/consume/scheduler.hpp"

namespace rowq::detail::consume {

namespace {

using Prefetch = admission::Restrictions::Prefetch;

// Claims stop while this many settlements are uncommitted, which bounds the reruns after a crash.
// One batch never stops them, so that its settlement and the next claim can overlap.
constexpr std::size_t max_settling = 2'000;

// A prefetched job that has waited this long for a worker is released for other processes.
constexpr std::chrono::seconds max_prefetch_wait{1};

// How long a pending release holds up other work. It needs a limit because another session's lock can
// block a release indefinitely.
constexpr std::chrono::seconds max_release_wait{1};

// Nothing is prefetched for this long after a claim has found a last attempt, because more may follow.
constexpr std::chrono::seconds prefetch_pause{1};

// Nothing announces that another scheduler has left the SuspectSlot, so one that has left suspects
// looks again this often.
constexpr std::chrono::seconds suspect_poll_interval{1};

// Under steady traffic, a claim often fills all free workers. Each of them would then claim a single job when
// it is done. So as long as the fleet keeps up, the next claim waits until half of the workers are free.
constexpr std::chrono::milliseconds max_young_wait{100};
constexpr std::chrono::milliseconds max_gathering{200};

// How long a claim or settlement that does not return keeps the workers of a shared pool waiting.
constexpr std::chrono::seconds max_slot_reservation{3};

constexpr std::size_t saturating_sub(std::size_t a, std::size_t b) { return a - std::min(a, b); }

} // namespace

Scheduler::Scheduler(const SchedulerConfig& config)
    : config_(config),
      pacer_(config.poll_interval, config.max_concurrent_claims),
      prefetch_(config.pool_size > 0 ? config.max_tasks : config.workers, config.max_window),
      random_(config.seed),
      next_batch_size_(config.batch_size) {}

// Acts if next_start_time() or next_claim_time() has arrived; otherwise waits for the earlier one.
Scheduler::Action Scheduler::next(Time now) {
    if (jobs_.next_is_overdue(now)) release_stale(now);
    jobs_.release_ready_beyond(room_in_worker_limit());
    if (jobs_.has_releases()) return Release{jobs_.take_releases()};
    if (stopping_) return Exit{};
    const Time start_time = next_run_time();
    const bool can_start = start_time <= now;
    if (!can_start || (!claimed_since_run_ && jobs_.ready_tasks() < window().refill_below)) {
        const Time claim_time = next_claim_time();
        if (claim_time <= now) return begin_claim(claim_budget(), false, now);
        if (!can_start) return Wait{std::min(start_time, claim_time)};
    }
    ++busy_workers_;
    claimed_since_run_ = false;
    return Run{jobs_.start_task()};
}

Scheduler::Time Scheduler::next_action_time(Time now) const noexcept {
    if (jobs_.ready_tasks() > room_in_worker_limit()) return now;
    const Time start_time = next_run_time();
    return start_time <= now ? start_time : std::min(start_time, next_claim_time());
}

Scheduler::Time Scheduler::next_start_time() const noexcept {
    const auto limit = config_.max_in_flight.value_or(config_.workers);
    if (jobs_.ready_tasks() == 0 || !grant_.may_start ||
        (!batches() && jobs_.started_count() >= limit))
        return Time::max();
    if (config_.max_tasks > 0 && running_tasks() >= config_.max_tasks) return Time::max();
    return rejected_.empty() ? Time{} : rejected_deadline_;
}

Scheduler::Time Scheduler::next_claim_time() const noexcept {
    return grant_.claims == 0U ? Time::max() : next_claim_time_if_granted();
}

// Claims sent together with a settlement (chained claims) do not count towards the limit on
// concurrent claims, because the settlement may be stuck waiting for a lock.
Scheduler::Time Scheduler::next_claim_time_if_granted() const noexcept {
    if (!is_open()) return Time::max();
    Time time = pacer_.next_claim(claims_);
    if (worker_limit_ == 0U && config_.drains && idle()) return time;
    if (time == Time::max() || claim_budget() == 0) return Time::max();
    if (startable_tasks() < running_tasks()) time = std::max(time, gather_until_);
    return rejected_.empty() ? time : std::max(time, rejected_deadline_);
}

// How many more jobs max_in_flight allows. A job that holds a connection counts until it is
// settled; a claim sent together with that settlement inherits the job's slot.
std::size_t Scheduler::free_slots() const noexcept {
    const std::size_t settling =
        prefetches() ? 0 : std::max(jobs_.count(DeliveryPhase::settling), chained_claims_);
    return saturating_sub(
        config_.max_in_flight.value_or(config_.workers), jobs_.started_count() + settling);
}

std::size_t Scheduler::room_in_worker_limit() const noexcept {
    return worker_limit_ ? saturating_sub(*worker_limit_, running_tasks()) : SIZE_MAX;
}

// How many more handler calls could start now: one per free worker, but no more than max_in_flight
// still allows. That cap does not apply to batch handlers, unless their batch size is 1.
std::size_t Scheduler::startable_tasks() const noexcept {
    std::size_t free = config_.pulled ? demand() : config_.workers - busy_workers_;
    free = std::min(free, room_in_worker_limit());
    if (config_.max_tasks > 0)
        free = std::min(free, saturating_sub(config_.max_tasks, running_tasks()));
    return batches() ? free : std::min(free, free_slots());
}

// A queue that seems to have due jobs also wants slots while its next claim has to wait for the
// current claim or settlement. Otherwise a less urgent queue would take them in the meantime.
admission::SlotUse Scheduler::slot_use(Time now) const noexcept {
    const bool claiming = claims_ > 0 && now < last_claim_ + max_slot_reservation;
    const bool settling =
        jobs_.count(DeliveryPhase::settling) > 0 && now < last_settlement_ + max_slot_reservation;
    const bool claims_soon =
        (claiming || settling) && is_open() && pacer_.is_active() && pacer_.next_claim() <= now;
    const std::size_t supply = jobs_.ready_tasks() + (claiming ? claims_ * slots_per_claim_ : 0);
    admission::SlotUse use{.held = running_tasks(), .granted = grant_.claims.value_or(0)};
    (has_prefetched_ ? use.prefetched : use.held) += supply;
    if (room_in_worker_limit() == 0) return use;
    if (!claims_soon && next_claim_time_if_granted() > now) return use;
    const std::size_t usable =
        config_.single_fifo_group ? saturating_sub(1, jobs_.started_count()) : startable_tasks();
    use.window = window();
    use.wanted = saturating_sub(usable + use.window.size, supply);
    // A poll, or a retry after an error, probably finds nothing and must not hold up the others.
    if (!pacer_.is_active()) use.wanted = std::min<std::size_t>(use.wanted, 1);
    return use;
}

// Without a backlog, other processes may be idle, so a prefetched job must start before they could claim it.
admission::Window Scheduler::window() const noexcept {
    if (restrictions_.prefetch == Prefetch::none || config_.single_fifo_group) return {};
    if ((config_.max_in_flight && !config_.pulled) || batches() || !may_prefetch_) return {};
    if (lacks_workers()) return {};
    const bool has_backlog = pacer_.has_backlog();
    // The pool counts on prefetched jobs to occupy any worker that becomes free.
    if (config_.pool_size > 0 && (!has_backlog || config_.max_tasks < config_.pool_size)) return {};
    std::size_t quick =
        restrictions_.prefetch == Prefetch::full && has_backlog
            ? prefetch_.size()
            : prefetch_.minimal_size(restrictions_.max_wait.value_or(PrefetchWindow::horizon));
    auto ahead = PrefetchWindow::shared_horizon;
    ahead = std::min(ahead, queue_wait_.value_or(ahead));
    if (restrictions_.max_wait) ahead = std::min(ahead, *restrictions_.max_wait / 2);
    // A new key of a fair queue waits behind the prefetched jobs, so each worker has at most two. With a single
    // worker, that key goes next.
    const std::size_t most =
        2 * (config_.workers - (restrictions_.prefetch == Prefetch::full ? 0 : 1));
    const std::size_t shared =
        has_backlog ? std::min({prefetch_.shared_size(ahead), most, config_.max_prefetch}) : 0;
    quick = std::min(quick, config_.max_prefetch);
    return {std::max(quick, shared), std::max((quick + 1) / 2, (shared + 3) / 4)};
}

bool Scheduler::expects_outcome_within(std::chrono::milliseconds time) const noexcept {
    return (pacer_.has_backlog() || jobs_.started_count() > 1) && is_open() &&
           !restrictions_.settles_at_once && !batches() && prefetch_.starts_in(time) > 0;
}

Scheduler::Load Scheduler::load(Time now, std::size_t free_shared_workers) const noexcept {
    const bool is_failing = !pacer_.is_idle() && pacer_.next_claim() > now;
    if (!is_open() || is_failing ||
        std::min(startable_tasks(), free_shared_workers) <= jobs_.ready_tasks())
        return Load::full;
    return pacer_.is_idle() ? Load::idle : Load::claiming;
}

// How many jobs the next claim may ask for.
std::size_t Scheduler::claim_budget() const noexcept {
    const std::size_t settling = jobs_.count(DeliveryPhase::settling);
    if (settling >= max_settling && settling > config_.batch_size) return 0;
    if (room_in_worker_limit() == 0) return 0;
    const std::size_t fitting =
        config_.batch_bytes ? prefetch_.max_claim(*config_.batch_bytes) : prefetch_.jobs_that_fit();
    const std::size_t task_size = std::min({next_batch_size_, fitting, restrictions_.max_claim});
    if (config_.single_fifo_group) return jobs_.empty() && pending_claims() == 0 ? task_size : 0;
    const std::size_t supply = jobs_.ready_tasks() + claims_;
    if (batches() || !prefetches()) return supply < startable_tasks() ? task_size : 0;
    // Workers that may not run jobs would otherwise claim each time a single one is pulled.
    if (config_.pulled && supply >= startable_tasks() && supply >= window().refill_below) return 0;

    const bool fills_slots = config_.max_in_flight && !config_.pulled && config_.pool_size == 0 &&
                             restrictions_.prefetch != Prefetch::none && !restrictions_.max_wait &&
                             !prefetch_.was_reset() && may_prefetch_ && !lacks_workers();
    std::size_t wanted = startable_tasks() + prefetch_target();
    if (config_.max_in_flight) wanted = fills_slots ? free_slots() : std::min(wanted, free_slots());
    return std::min(
        {saturating_sub(wanted, supply), prefetch_.max_claim(), restrictions_.max_claim});
}

// While suspects wait at the head of the queue, a larger claim would take them all only to release them.
Scheduler::Claim Scheduler::begin_claim(std::size_t limit, bool chained, Time now) {
    const bool skips = skips_suspects(); // read once, because other schedulers can change it
    const bool seeks_suspect = has_left_suspects_ && !skips && limit > 0;
    if (seeks_suspect) limit = 1;
    has_skipped_claim_ = limit == 0;
    claimed_since_run_ = true;
    if (grant_.claims) {
        if (!batches()) limit = std::min(limit, *grant_.claims);
        slots_per_claim_ = batches() ? 1 : limit;
        *grant_.claims -= slots_per_claim_;
        last_claim_ = now;
        has_prefetched_ = prefetch_target() > 0 || (has_prefetched_ && jobs_.ready_tasks() > 0);
    }
    ++(chained ? chained_claims_ : claims_);
    constexpr std::chrono::microseconds no_wait{0};
    return Claim{
        .limit = limit,
        .chained = chained,
        .skips_suspects = skips,
        .seeks_suspect = seeks_suspect,
        .max_wait = prefetch_target() > 0 ? restrictions_.max_wait.value_or(no_wait) : no_wait,
        .epoch = pacer_.epoch(),
        .jobs_done = jobs_.count(DeliveryPhase::done),
        .restrictions_version = restrictions_.version,
        .began = now};
}

std::optional<Scheduler::Claim> Scheduler::chain_claim(Time now) {
    if (!is_open() || !restrictions_.chains_claims || config_.pool_size > 0 || prefetches() ||
        batches() || lacks_workers())
        return std::nullopt;
    if (!pacer_.has_backlog() || pacer_.next_claim() > now || jobs_.ready_tasks() > 0)
        return std::nullopt;
    return begin_claim(1, true, now);
}

// The time until the next call shows how fast the callers work, which sets the prefetch window.
JobList Scheduler::pull(std::size_t max, Time now) {
    if (const auto count = static_cast<std::int64_t>(std::exchange(last_pulled_, 0));
        count > 0 && config_.pool_size == 0)
        prefetch_.record_run(
            (now - last_pull_) * static_cast<std::int64_t>(config_.workers) / count);
    JobList jobs;
    while (jobs.size() < max) {
        if (jobs_.next_is_overdue(now)) release_stale(now);
        if (next_start_time() > now) break;
        jobs.push_back(std::move(jobs_.start_task().front()));
    }
    last_pulled_ = jobs.size();
    last_pull_ = now;
    // In a pool, a less urgent queue would get the next free worker before the program has asked again.
    if (!jobs.empty() && config_.pool_size == 0) standing_demand_ = 0;
    return jobs;
}

void Scheduler::handed_over(const JobList& jobs) noexcept {
    for (const auto& job : jobs) jobs_.defer_if_running(*job);
}

void Scheduler::claim_succeeded(const Claim& claim, ClaimResult result, Time now) {
    --(claim.chained ? chained_claims_ : claims_);
    const JobList& jobs = result.jobs;
    if (result.blocked) {
        wake_when_job_done_ = true;
        if (jobs_.count(DeliveryPhase::done) != claim.jobs_done) pacer_.wake();
    }

    if (claim.seeks_suspect) has_left_suspects_ = !jobs.empty() && jobs.front()->is_suspect();
    const std::size_t rejected_before = rejected_.size();
    if (!is_open() || claim.restrictions_version != restrictions_.version)
        reject(jobs, now);
    else if (batches())
        admit_batch(jobs, now);
    else
        admit_jobs(claim, jobs, now);
    const bool kept_all = rejected_.size() == rejected_before;
    for (auto& job : result.rejected) jobs_.add_for_release(std::move(job));
    if (kept_all)
        prefetch_.record_claim(jobs.size(), result.bytes);
    else
        prefetch_.reset();

    if (!jobs.empty()) {
        adapt_prefetching(jobs, now);
        prefetch_.record_claim_time(now - claim.began);
        queue_wait_ = result.longest_wait;
        pacer_.found_jobs(result.longest_wait);
        drained_ = false;
    }
    if (result.full || !kept_all)
        pacer_.claim_was_full();
    else
        pacer_.claim_was_short(now, claim.epoch, jitter());
    const bool keeps_up = !jobs.empty() && queue_wait_.value_or(max_young_wait) < max_young_wait;
    // In a pool, a less urgent queue would take the free workers meanwhile.
    const bool gathers =
        result.full && keeps_up && pacer_.is_paced() && prefetches() && config_.pool_size == 0;
    gather_until_ = gathers ? now + max_gathering : Time{};
    held_until_ = result.limited_until.value_or(result.rescan_at.value_or(Time::max()));
    if (result.rescan_at) pacer_.claim_by(*result.rescan_at);
    if (has_left_suspects_) pacer_.claim_by(now + suspect_poll_interval);
}

// A prefetched last attempt has to be released, so prefetching pauses while claims find such jobs.
void Scheduler::adapt_prefetching(const JobList& claimed, Time now) {
    if (std::ranges::any_of(claimed, [](const auto& job) { return job->is_last_attempt(); }))
        no_prefetch_until_ = now + prefetch_pause;
    may_prefetch_ = config_.has_spare_attempts && now >= no_prefetch_until_;
}

void Scheduler::reject(std::span<const JobPtr> jobs, Time now) {
    for (const auto& job : jobs) {
        jobs_.add_for_release(job);
        rejected_.insert(job.get());
        rejected_deadline_ = now + max_release_wait;
        has_left_suspects_ |= job->is_suspect();
    }
}

// Returns false if the job is a suspect and another one is running.
bool Scheduler::admit_if_suspect(const ScheduledJob& job) {
    return !job.is_suspect() || config_.suspect_slot->take(job);
}

void Scheduler::leave_suspect_slot(const ScheduledJob& job) noexcept {
    if (config_.suspect_slot != nullptr) config_.suspect_slot->leave(job);
}

// A job on its last attempt never waits for a worker, because a crash would make it dead without a run.
// The jobs behind it are released with it, so that they do not overtake it.
void Scheduler::admit_jobs(const Claim& claim, const JobList& jobs, Time now) {
    for (std::span<const JobPtr> rest(jobs); !rest.empty(); rest = rest.subspan(1)) {
        const JobPtr& job = rest.front();
        const bool waits = jobs_.ready_tasks() >= startable_tasks();
        if (prefetches() && waits && job->is_last_attempt()) return reject(rest, now);
        if (admit_if_suspect(*job))
            jobs_.add(
                job, now, waits && claim.max_wait.count() > 0 ? now + claim.max_wait : Time::max());
        else
            reject(rest.first(1), now);
    }
}

// Queues the first of the claimed jobs as one batch, and releases the others. A suspect or a job on its
// last attempt never shares a batch, so that a crash that another job causes cannot use up that attempt.
void Scheduler::admit_batch(const JobList& jobs, Time now) {
    if (jobs.empty()) return;
    if (!admit_if_suspect(*jobs.front())) return reject(jobs, now);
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
        if (!jobs[i]->follows()) waits = jobs_.find_started(jobs[i]->id()) != nullptr;
        (waits ? still_running : fresh).push_back(jobs[i]);
    }
    if (config_.batch_shares_transaction && !fresh.empty()) {
        for (auto& job : still_running) jobs_.add_for_release(std::move(job));
    } else {
        jobs_.add_batch(std::move(still_running), now);
    }
    jobs_.add_batch(std::move(fresh), now);
    reject(std::span<const JobPtr>(jobs).subspan(size), now);
}

void Scheduler::claim_failed(const Claim& claim, ClaimFailure failure, Time now) {
    --(claim.chained ? chained_claims_ : claims_);
    switch (failure) {
    case ClaimFailure::read_only: pacer_.shorten_backoff(); [[fallthrough]];
    case ClaimFailure::error: return pacer_.claim_failed(now, jitter());
    case ClaimFailure::conflict:
    case ClaimFailure::table_locked: return pacer_.claim_was_contended(now, jitter());
    case ClaimFailure::not_sent: return pacer_.wake();
    }
}

void Scheduler::job_settling(ScheduledJob& job, Time now) {
    jobs_.begin_settling(job);
    last_settlement_ = now;
    leave_suspect_slot(job); // now, because a lock can block the settlement indefinitely
}

void Scheduler::job_done(ScheduledJob& job, Feedback feedback, Time now) {
    rejected_.erase(&job);
    jobs_.finish(job, now);
    leave_suspect_slot(job);
    if (feedback == Feedback::batch_rolled_back) next_batch_size_ = 1;
    switch (feedback) {
    case Feedback::none: break;
    case Feedback::acked: pacer_.reset_pause_backoff(); break;
    case Feedback::conflict: pacer_.pause(now, jitter(), PollPacer::conflict_backoff); break;
    case Feedback::failover: pacer_.shorten_backoff(); [[fallthrough]];
    case Feedback::batch_rolled_back:
    case Feedback::failure: pacer_.pause(now, jitter()); break;
    }
    if (std::exchange(wake_when_job_done_, false) || job.lost() || job.is_suspect() ||
        (config_.drains && has_no_work()))
        pacer_.wake();
}

void Scheduler::task_finished(
    const JobList& jobs, std::optional<std::chrono::nanoseconds> handler_time) {
    --busy_workers_;
    handed_over(jobs);
    if (handler_time) prefetch_.record_run(*handler_time);
    if (config_.drains && has_no_work()) pacer_.wake();
}

void Scheduler::wake() noexcept {
    drained_ = false;
    pacer_.wake();
}

void Scheduler::poll_found_jobs() noexcept {
    drained_ = false;
    pacer_.poll_found_jobs();
}

void Scheduler::poll_found_nothing(WakeEpoch epoch, Time now) noexcept {
    pacer_.poll_found_nothing(now, epoch, jitter());
    if (epoch == pacer_.epoch()) held_until_ = Time::max();
}

bool Scheduler::mark_drained(WakeEpoch epoch) noexcept {
    return epoch == pacer_.epoch() && !std::exchange(drained_, true);
}

void Scheduler::release_stale(Time now) {
    const std::size_t ready = jobs_.ready_tasks();
    jobs_.release_stale(
        prefetches() || config_.pulled ? now - max_prefetch_wait : Time::min(), now);
    if (jobs_.ready_tasks() == ready) return;
    prefetch_.reset();
    standing_demand_ = 0;
}

void Scheduler::set_restrictions(const admission::Restrictions& restrictions) {
    const auto old = std::exchange(restrictions_, restrictions);
    if (!restrictions.open || restrictions.version != old.version) jobs_.release_waiting();
    if (restrictions.open && (!old.open || restrictions.version != old.version)) wake();
}

bool Scheduler::limit_workers(std::optional<std::size_t> limit) noexcept {
    if (limit != 0U && std::exchange(has_skipped_claim_, false)) pacer_.wake();
    return std::exchange(worker_limit_, limit) != limit;
}

void Scheduler::stop() {
    stopping_ = true;
    jobs_.release_waiting();
}

double Scheduler::jitter() { return std::uniform_real_distribution<double>(0, 1)(random_); }

} // namespace rowq::detail::consume
