#include "core/engine/consume/schedule/intake.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::consume {
namespace {

constexpr std::size_t saturating_sub(std::size_t a, std::size_t b) { return a - std::min(a, b); }

} // namespace

// How many more jobs max_in_flight allows. A job that holds a session counts until it is settled, and a claim
// that follows the settlement inherits its slot.
std::size_t Intake::free_slots() const noexcept {
    const std::size_t settling =
        config.holds_sessions ? std::max(jobs.count(DeliveryPhase::settling), following_claims_)
                              : 0;
    return saturating_sub(
        config.max_in_flight.value_or(config.workers), jobs.started_count() + settling);
}

std::size_t Intake::free_workers() const noexcept {
    std::size_t free = saturating_sub(config.workers, running());
    if (config.has_receiver) free = std::min(free, callers.asked());
    return jobs.batches() ? free : std::min(free, free_slots());
}

// How many more tasks it can take. One batch never stops claims, so that its settlement and the next claim can overlap.
std::size_t Intake::capacity(std::size_t prefetch) const noexcept {
    if (jobs.count(DeliveryPhase::settling) > std::max(tuning::max_settling - 1, jobs.batch_size()))
        return 0;
    if (config.single_fifo_group) return jobs.empty() && all_claims() == 0 ? 1 : 0;
    std::size_t tasks = free_workers() + prefetch;
    if (config.max_in_flight && !jobs.batches()) tasks = std::min(tasks, free_slots());
    return saturating_sub(tasks, jobs.ready_tasks() + claiming_);
}

// A subscription wants tasks even while its next claim has to wait for the current one, and a FIFO group keeps its
// worker while its job is settled. Otherwise a less urgent queue would take the workers meanwhile.
Demand Intake::demand(std::size_t prefetch, Time now) const noexcept {
    const bool claim_hangs = claims_ > 0 && now >= last_claim_ + tuning::max_reservation;
    // Jobs that wait for the end of one that its handler has kept leave the workers to other members.
    const bool waits_for_kept_job = !config.has_receiver && !jobs.batches() &&
                                    jobs.count(DeliveryPhase::deferred) > 0 && free_slots() == 0;
    Demand demand{
        .running = running(),
        .ready = waits_for_kept_job ? 0 : jobs.ready_tasks(),
        .claiming = claim_hangs ? 0 : claiming_,
        .ready_since = jobs.ready_since(),
        .has_prefetched = has_prefetched_};
    if (budget.is_shared())
        demand.brief_tasks = recent.runs.fit_into(tuning::no_delay, config.workers);
    if (claim_hangs || next_claim() > now) return demand;
    // It would not claim before those jobs have started, so its share would keep a worker idle.
    if (waits_for_kept_job && budget.is_shared() && jobs.ready_tasks() > 0) return demand;

    const bool group_settles = config.single_fifo_group &&
                               jobs.count(DeliveryPhase::settling) > 0 &&
                               now < last_settlement_ + tuning::max_reservation;
    demand.wanted = group_settles ? 1 : capacity(prefetch);
    // A retry will probably fail again, and must not hold up the others.
    if (pacer.is_failing()) demand.wanted = std::min<std::size_t>(demand.wanted, 1);
    demand.prefetch = prefetch;
    demand.can_await_poll = pacer.can_await_poll(now);
    return demand;
}

std::size_t Intake::claimable(std::size_t prefetch) const noexcept {
    return std::min(share().tasks, capacity(prefetch));
}

Intake::Time Intake::next_claim() const noexcept {
    return is_open() ? std::max(pacer.next_claim(), jobs.blocked_until()) : Time::max();
}

void Intake::restrict(const admission::Restrictions& restrictions) {
    const auto old = std::exchange(restrictions_, restrictions);
    if (!restrictions.open || restrictions.version != old.version) jobs.release_waiting();
    if (restrictions.open && (!old.open || restrictions.version != old.version)) pacer.wake();
}

void Intake::stop() {
    is_stopping_ = true;
    jobs.release_waiting();
}

std::size_t Intake::max_claim() const noexcept {
    const std::size_t bytes = config.batch_bytes.value_or(
        jobs.batches() ? tuning::max_batch_bytes : tuning::max_claim_bytes);
    const bool fills_batch = jobs.batches() && !config.batch_bytes;
    return std::min(
        fills_batch ? recent.jobs_that_fit(bytes) : recent.max_claim(bytes),
        restrictions_.max_claim);
}

// While suspects wait at the head of the queue, a larger claim would take them all only to release them.
Claim Intake::new_claim(std::size_t tasks, std::size_t limit) noexcept {
    const int suspects_above = jobs.suspects.begin_claim();
    const bool seeks = jobs.suspects.are_left() && suspects_above == no_attempt && limit > 0;
    limit = std::min(limit, seeks ? 1 : max_claim());
    return {
        .tasks = std::min(tasks, limit),
        .limit = limit,
        .suspects_above = suspects_above,
        .seeks_suspect = seeks,
        .max_bytes = jobs.batches()
                         ? std::max(tuning::max_batch_bytes, config.batch_bytes.value_or(0))
                         : tuning::max_claim_bytes,
        .epoch = pacer.epoch(),
        .jobs_done = jobs.count(DeliveryPhase::done),
        .restrictions_version = restrictions_.version};
}

Claim Intake::begin_claim(std::size_t tasks, std::size_t prefetch, Time now) noexcept {
    const bool is_batch = jobs.batches() && tasks > 0;
    Claim claim = is_batch ? new_claim(1, jobs.next_batch_size()) : new_claim(tasks, tasks);
    claim.is_paced = pacer.is_paced(now);
    if (prefetch > 0) claim.max_wait = restrictions_.max_wait.value_or(claim.max_wait);
    ++claims_;
    claiming_ += claim.tasks;
    has_prefetched_ = prefetch > 0 || (has_prefetched_ && jobs.ready_tasks() > 0);
    last_claim_ = now;
    pacer.claim_began();
    return claim;
}

// The settlement may wait for a lock, so this claim answers no wake-up, and holds up no other claim.
Claim Intake::begin_claim_with_settlement() noexcept {
    ++following_claims_;
    Claim claim = new_claim(1, 1);
    claim.follows_settlement = true;
    return claim;
}

void Intake::end_claim(const Claim& claim) noexcept {
    jobs.suspects.end_claim(claim.suspects_above);
    if (claim.follows_settlement) {
        --following_claims_;
    } else {
        --claims_;
        claiming_ -= claim.tasks;
    }
}

void Intake::claim_succeeded(const Claim& claim, Claimed claimed, Time now) {
    const JobList& found = claimed.jobs;
    if (claim.seeks_suspect) jobs.suspects.set_left(!found.empty() && found.front()->is_suspect());

    bool kept_all = found.empty();
    if (is_open() && claim.restrictions_version == restrictions_.version) {
        const Time start_by = claim.max_wait.count() > 0 ? now + claim.max_wait : Time::max();
        kept_all =
            jobs.admit(found, std::min(free_workers(), budget.free_workers()), start_by, now);
    } else {
        jobs.reject(found, now);
    }
    for (auto& job : claimed.rejected) jobs.add_for_release(std::move(job));
    end_claim(claim);
    recent.record_claim(found.size(), claimed.bytes);
    budget.charge(member_id, std::min(found.size(), claim.tasks));

    const bool full = claimed.full || !kept_all;
    pacer.claim_returned(found.size(), full, claim.epoch, now);
    // A claim that has stopped short of both its limit and the end of the queue goes on at once.
    if (full && found.size() < claim.limit) pacer.wake();
    if (claimed.rescan_at) pacer.claim_by(*claimed.rescan_at);
    if (jobs.suspects.are_left()) pacer.claim_by(now + tuning::suspect_poll_interval);
    held_until_ = claimed.limited_until.value_or(claimed.rescan_at.value_or(Time::max()));

    wakes_when_job_done_ |= claimed.blocked;
    if (claimed.blocked && jobs.count(DeliveryPhase::done) != claim.jobs_done) pacer.wake();
}

void Intake::claim_failed(const Claim& claim, ClaimFailure failure, Time now) noexcept {
    end_claim(claim);
    pacer.claim_failed(failure, now);
}

void Intake::poll_found_nothing(QueuePacer::WakeEpoch epoch, Time now) noexcept {
    if (epoch != pacer.epoch()) return;
    pacer.poll_found_nothing(now);
    held_until_ = Time::max();
}

Intake::Time Intake::next_start() const noexcept {
    const bool has_slot =
        jobs.batches() || jobs.started_count() < config.max_in_flight.value_or(config.workers);
    const bool has_worker = share().may_start && running() < config.workers;
    if (jobs.ready_tasks() == 0 || !has_slot || !has_worker) return Time::max();
    return std::max(jobs.blocked_until(), jobs.suspects.earliest_start(*jobs.next_task().front()));
}

JobList Intake::start_task(Time now) {
    jobs.suspects.job_started(*jobs.next_task().front(), now);
    if (!config.has_receiver) ++busy_workers_;
    return jobs.start_task();
}

void Intake::task_finished(const JobList& task, std::optional<std::chrono::nanoseconds> call_time) {
    if (!config.has_receiver) --busy_workers_;
    for (const auto& job : task) jobs.defer_if_running(*job);
    if (call_time) recent.calls.record(*call_time);
    if (config.drains && has_no_work()) pacer.wake();
}

void Intake::job_settling(
    ScheduledJob& job, std::optional<std::chrono::nanoseconds> run_time, Time now) noexcept {
    jobs.begin_settling(job);
    jobs.suspects.job_settling(job, now);
    if (run_time) recent.runs.record(*run_time);
    last_settlement_ = now;
}

void Intake::job_done(ScheduledJob& job, Feedback feedback, Time now) {
    jobs.job_done(job, now);
    pacer.job_done(feedback, now);
    if (feedback == Feedback::batch_rolled_back) jobs.shrink_batches();
    const bool may_free_job =
        std::exchange(wakes_when_job_done_, false) || job.lost() || job.is_suspect();
    if (may_free_job || (config.drains && has_no_work())) pacer.wake();
}

void Intake::release_stale(Time now) {
    if (jobs.suspects.end_head_start(now)) pacer.wake();
    const std::size_t ready = jobs.ready_tasks();
    jobs.release_stale(now - tuning::max_wait_for_worker, now);
    if (jobs.ready_tasks() == ready) return;
    recent.forget();
    callers.standing = 0;
}

void Intake::release_overdue(Time now) {
    if (jobs.next_is_overdue(now)) release_stale(now);
    jobs.release_ready_beyond(share().max_ready);
}

Intake::Load Intake::load(Time now) const noexcept {
    const bool backs_off = pacer.expects_jobs() && pacer.next_claim() > now;
    const bool has_room = std::min(free_workers(), budget.free_workers()) > jobs.ready_tasks();
    if (!is_open() || backs_off || !has_room) return Load::full;
    return pacer.expects_jobs() || claims_ > 0 ? Load::claiming : Load::idle;
}

} // namespace rowq::detail::consume
