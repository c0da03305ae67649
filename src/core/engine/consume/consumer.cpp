// The worker loop of a subscription, and its shutdown.
#include "core/engine/consume/consumer.hpp"

#include "core/engine/consume/scheduler_setup.hpp"
#include "core/foundation/platform/threads.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace rowq::detail::consume {

using namespace std::chrono_literals;

Consumer::Consumer(
    const SubscriptionConfig& config, claim::Queue queue, BrokerContext context,
    std::shared_ptr<SharedPool> pool)
    : config_(config),
      context_(std::move(context)),
      queue_(std::move(queue)),
      claim_errors_(
          *queue_.gate, {.error = [this](const Error& error) { report_unless_stopping(error); },
                         .warning = [this](std::string_view text) { reporter_.warn(text); }}),
      claims_(claim::make_claims(
          {queue_, context_.monitor, context_.settler, context_.runtime, claim_callbacks()})),
      admission_(queue_, *claims_, claim_callbacks().error, config.make_gate),
      delivery_history_(queue_, queue_.table.attempt_limits().any(), reporter_),
      policy_(queue_, config, delivery_history_, supervisor_, reporter_, shutdown_.get_token()),
      completer_(
          queue_, config, *claims_, policy_, delivery_history_, reporter_, context_.threads, *this),
      pool_(std::move(pool)),
      scheduler_(scheduler_config(config, queue_, *claims_, admission_.restrictions({}))),
      workers_(
          {.max_workers = worker_count(*config.options), .timeline = queue_.timeline},
          context_.threads, context_.idle_workers, [this] { work(); }),
      wakeups_(
          shared_, queue_, *claims_, admission_, claim_errors_, delivery_history_,
          config.options->drain || config.options->checks_readiness_while_idle ||
              claimer_.waits_for_batches()) {
    if (inbox_ != nullptr)
        outlet_.emplace(
            shared_, *inbox_, runner_, queue_.timeline, [this](bool on) { set_suspended(on); });
    const auto unused = std::make_shared<std::promise<void>>(); // libc++ copies the deleter
    completer_unused_ = unused->get_future();
    completer_handle_.reset(&completer_, [unused](Completer*) { unused->set_value(); });
    if (const std::lock_guard lock(mutex_); pool_)
        pool_->add(scheduler_, config.options->pool_share, [this](Time now) { wake_threads(now); });
    config.worker_limit->listen([this](std::size_t usable) { limit_workers(usable); });
}

Consumer::~Consumer() {
    join();
    claims_.reset(); // first, because its callbacks use the other members
}

claim::ClaimCallbacks Consumer::claim_callbacks() {
    return {
        .renewed =
            [this](std::size_t count) {
                reporter_.report({.type = Event::Type::renewed, .count = count});
            },
        .lost = [this](const Id& id) { on_lost(id); },
        .ended =
            [this](const Id& id) {
                reporter_.report(
                    {.type = Event::Type::warning,
                     .job_id = &id,
                     .text = fmt::format(
                         "the lease of job {} expired before it could be renewed; it may run twice",
                         rowq::to_string(id))});
            },
        .error = [this](const Error& error) { reporter_.report_error(error); },
        .warning =
            [this](const Id& id, std::string_view text) {
                reporter_.report({.type = Event::Type::warning, .job_id = &id, .text = text});
            },
        .due =
            [this] {
                const std::lock_guard lock(mutex_);
                if (scheduler_.stopping()) return;
                scheduler_.wake();
                dispatch(queue_.timeline.now());
            }};
}

void Consumer::start() {
    if (outlet_) inbox_->open(*outlet_);
    const std::lock_guard lock(mutex_);
    has_started_ = true;
    if (workers_.size() == 0) workers_.start_worker(); // a wake-up may have started one already
}

void Consumer::wait_for_first_claim(std::chrono::milliseconds timeout) {
    Lock lock(mutex_);
    runtime::Deadline::after(timeout).wait(
        changed_, lock, [&] { return has_claimed_ || scheduler_.stopping(); });
}

// A worker exits with the lock held, so a wake-up either reaches it or sees that it is gone.
void Consumer::work() {
    current_ = this;
    Lock lock(mutex_);
    std::optional<Time> idle_since;
    // The mask stays from job to job, which saves two system calls for each.
    std::optional<platform::ScopedSignalMask> handler_mask;
    for (;;) {
        const Time now = queue_.timeline.now();
        if (!idle_since) idle_since = now;
        rebalance(now);
        auto action = scheduler_.next(now);
        if (std::holds_alternative<Scheduler::Exit>(action)) break;
        if (const auto* wait = std::get_if<Scheduler::Wait>(&action)) {
            handler_mask.reset();
            if (outlet_) outlet_->signal(now);
            changed_.notify_all();
            if (workers_.wait(lock, wait->until, *idle_since)) continue;
            break;
        }
        dispatch(now); // wake or start another worker if more work remains
        if (auto* run = std::get_if<Scheduler::Run>(&action)) {
            if (!handler_mask) handler_mask.emplace(SIG_SETMASK, context_.handler_signal_mask);
            ThreadPool::keep_this_thread();
            run_task(lock, std::move(run->jobs));
            idle_since.reset();
        } else if (auto* claim = std::get_if<Scheduler::Claim>(&action)) {
            prepare_claim(*claim, now);
            lock.unlock();
            auto reply = claimer_.send(*claim, nullptr);
            lock.lock();
            finish_claim(lock, *claim, std::move(reply));
        } else {
            lock.unlock();
            completer_.release(std::get<Scheduler::Release>(action).jobs);
            lock.lock();
        }
    }
    workers_.worker_exited();
    changed_.notify_all();
    current_ = nullptr;
}

void Consumer::run_task(Lock& lock, JobList jobs) {
    lock.unlock();
    auto [handler_time, chained] = runner_.run(jobs);
    std::optional<Claimer::Reply> reply;
    if (chained) reply = claimer_.send(chained->claim, &chained->settlement);
    lock.lock();
    scheduler_.task_finished(jobs, handler_time);
    if (chained) finish_claim(lock, chained->claim, std::move(*reply));
}

void Consumer::prepare_claim(Scheduler::Claim& claim, Time now) {
    if (claimer_.prepare(claim, scheduler_.jobs(), now) || claim.seeks_suspect) admission_.wake();
}

void Consumer::finish_claim(Lock& lock, const Scheduler::Claim& claim, Claimer::Reply reply) {
    const Time now = queue_.timeline.now();
    if (!std::exchange(has_claimed_, true)) changed_.notify_all();
    auto* result = std::get_if<Scheduler::ClaimResult>(&reply);
    if (result == nullptr) {
        context_.on_full(*this);
        scheduler_.claim_failed(claim, std::get<Scheduler::ClaimFailure>(reply), now);
        return context_.on_claim(scheduler_.pacer().next_poll());
    }
    const bool found_jobs = !result->jobs.empty() || !result->rejected.empty();
    scheduler_.claim_succeeded(claim, std::move(*result), now);
    if (scheduler_.pacer().is_active() &&
        scheduler_.load(now, shared_.free_shared_workers()) == Scheduler::Load::full)
        context_.on_full(*this);
    scheduler_.set_restrictions(admission_.restrictions(now));
    scheduler_.pacer().claim_by(delivery_history_.next_expiry());
    context_.on_claim(scheduler_.pacer().next_poll());
    if (found_jobs || scheduler_.rescan_pending() || scheduler_.stopping()) return;

    const bool idle = scheduler_.idle();
    const auto epoch = scheduler_.pacer().epoch();
    rebalance(now); // other queues need not wait for the inspection
    lock.unlock();
    inspect_queue(idle, epoch);
    lock.lock();
}

// After a claim finds nothing, reports rows with invalid ids. If no job was in flight either
// (`idle`), also emits the idle event and checks whether a drain is complete.
void Consumer::inspect_queue(bool idle, WakeEpoch epoch) try {
    if (idle) reporter_.report({.type = Event::Type::idle});
    const auto filter = delivery_history_.filter();
    inspector_.inspect(filter);
    if (!idle || !config_.options->drain || !inspector_.is_drained(filter)) return;
    Lock lock(mutex_);
    if (!scheduler_.mark_drained(epoch)) return;
    if (outlet_) outlet_->signal(queue_.timeline.now());
    lock.unlock();
    context_.on_drained();
} catch (...) {
    report_unless_stopping(reporter_.to_error(std::current_exception(), "inspecting the queue"));
}

void Consumer::report_unless_stopping(const Error& error) const {
    if (!shutdown_.stop_requested()) reporter_.report_error(error);
}

void Consumer::dispatch(Time now) noexcept {
    rebalance(now);
    wake_threads(now);
}

void Consumer::wake_threads(Time now) noexcept {
    if (outlet_) outlet_->signal(now);
    changed_.notify_all();
    if (!scheduler_.stopping())
        workers_.dispatch(scheduler_.next_action_time(now), now, scheduler_.busy_workers());
}

void Consumer::unlock_and_release(Lock& lock) noexcept {
    if (!scheduler_.jobs().has_releases()) return lock.unlock();
    const auto jobs = scheduler_.take_releases();
    lock.unlock();
    completer_.release(jobs);
}

// An attachment may have a result. After a last attempt, a crash before the commit would kill a finished job.
// After a suspect, the next one may cause that crash at once.
bool Consumer::outcome_may_wait(const Job& job, Completer::Caller caller) const {
    const bool is_awaited = caller == Completer::Caller::waits || config_.options->sync_settle ||
                            job.attachment() != nullptr || queue_.table.fifo() || job.is_suspect();
    return !is_awaited && queue_.table.strategy() == ClaimStrategy::lease &&
           job.decision().outcome == ack() &&
           scheduler_.expects_outcome_within(claim::max_outcome_wait) &&
           !config_.policies.of(job.content).is_last(job.counted_attempt());
}

Consumer::Advice Consumer::on_settling(Job& job, Completer::Caller caller) {
    const std::lock_guard lock(mutex_);
    const Time now = queue_.timeline.now();
    scheduler_.job_settling(job, now);
    Advice advice;
    if (inbox_ != nullptr && pool_ && job.ran()) scheduler_.record_run(job.run_time());
    advice.may_wait = outcome_may_wait(job, caller);
    advice.flush_now =
        !advice.may_wait && caller != Completer::Caller::continues &&
        (config_.options->sync_settle || job.is_suspect() || !scheduler_.expects_settlements());
    if (caller != Completer::Caller::worker)
        dispatch(now);
    else if (job.decision().outcome && !config_.options->readiness_check) // it may stop the claim
        advice.chained_claim = scheduler_.chain_claim(now);
    if (advice.chained_claim) prepare_claim(*advice.chained_claim, now);
    return advice;
}

void Consumer::on_done(Job& job, bool committed, Scheduler::Feedback feedback) noexcept {
    const Decision& decision = job.decision();
    if (committed && decision.outcome == dead_letter() && !queue_.dead_letter.empty()) {
        if (config_.table.moves_dead_letters_to_queue())
            context_.wake(config_.table.name(), queue_.dead_letter);
        else
            context_.wake(queue_.dead_letter, "");
    }
    if (committed && decision.outcome == dead_letter()) inspector_.job_died(job.content);
    Lock lock(mutex_);
    const Time now = queue_.timeline.now();
    // A job that was revoked at shutdown is lost, and its worker may yet call the handler.
    if (auto* gate = admission_.gate())
        gate->finish(
            job.content, job.signal(), !decision.outcome && !job.ran() && !job.lost(), now);
    scheduler_.job_done(job, feedback, now);
    // Do not wake up to reclaim a released job that one of our handlers is still running.
    const bool due_again = decision.outcome ? committed && keeps_place(decision, queue_.table)
                                            : !scheduler_.jobs().find_started(job.id());
    const bool frees_group = job.leave_fifo_group() && queue_.table.all_fifo_groups();
    if (due_again || frees_group) wakeups_.wake_locked();
    dispatch(now);
    unlock_and_release(lock);
}

// Reports a lost claim and frees the job's connection now, since its handler may run for hours.
void Consumer::on_lost(const Id& id) {
    reporter_.report({.type = Event::Type::lost, .job_id = &id});
    Lock lock(mutex_);
    const auto job = scheduler_.jobs().find_started(id);
    lock.unlock(); // closing a connection can block
    if (job && job->lost()) as_job(job).free_connection();
}

void Consumer::set_suspended(bool suspended) {
    const std::lock_guard lock(mutex_);
    const Time now = queue_.timeline.now();
    admission_.set_suspended(suspended);
    scheduler_.set_restrictions(admission_.restrictions(now));
    dispatch(now);
}

void Consumer::limit_workers(std::size_t usable) {
    const std::lock_guard lock(mutex_);
    if (pool_)
        pool_->limit_workers(usable);
    else
        scheduler_.limit_workers(
            usable < config_.options->workers ? std::optional(usable) : std::nullopt);
    if (has_started_) dispatch(queue_.timeline.now());
}

void Consumer::set_paused(bool paused, const admission::Names& groups) {
    Lock lock(mutex_);
    const bool was_paused = admission_.paused();
    if (!admission_.set_pauses(paused, groups)) return;
    const Time now = queue_.timeline.now();
    scheduler_.set_restrictions(admission_.restrictions(now));
    if (!paused) wakeups_.wake_locked();
    if (has_claimed_ || paused != was_paused)
        dispatch(now); // or the broker may not have started yet
    unlock_and_release(lock);
    if (paused == was_paused) return;
    if (paused)
        reporter_.report({.type = Event::Type::paused, .text = "paused until \"rowq resume\""});
    else
        reporter_.report({.type = Event::Type::resumed, .text = "resumed"});
}

bool Consumer::change_gate(const std::function<bool()>& change) {
    Lock lock(mutex_);
    if (!change()) return false;
    scheduler_.set_restrictions(admission_.restrictions(queue_.timeline.now()));
    for (const auto& job : scheduler_.jobs().started())
        admission_.gate()->adopt(as_job(job).content, as_job(job).signal());
    if (has_claimed_) dispatch(queue_.timeline.now()); // or the broker may not have started yet
    unlock_and_release(lock);
    return true;
}

Consumer::Status Consumer::status() const {
    Status status{
        {queue_.table.name(), queue_.subscription(), config_.options->workers},
        {},
        delivery_history_.skipped()};
    auto& health = status.health;
    health.settlement_error = delivery_history_.settlement_error();
    if (const auto& read = config_.options->destination_error) health.destination_error = read();
    if (!health.destination_error.empty())
        status.problems.push_back({"destination_unavailable", health.destination_error});
    constexpr std::size_t max_jobs = 50;
    for (const auto& [id, error] : delivery_history_.rejections(max_jobs))
        status.problems.push_back({"settlement_rejected", error, {}, id});
    for (const auto& [id, error] : claims_->skipped_rows().reasons(max_jobs))
        status.problems.push_back({"claim_rejected", error, {}, id});
    const std::lock_guard lock(mutex_);
    if (scheduler_.skips_suspects())
        status.problems.push_back(
            {"suspect_running", "runs a suspect, and starts no other until that has ended"});
    status.started = scheduler_.jobs().started();
    std::size_t free = scheduler_.startable_tasks(); // of a receiver: what its callers ask for
    if (inbox_ != nullptr && health.workers == Inbox::unknown_workers)
        health.workers = std::max<std::size_t>(scheduler_.running_tasks() + free, 1);
    else if (inbox_ != nullptr)
        free = health.workers - std::min(health.workers, scheduler_.running_tasks());
    health.busy = health.workers - free;
    health.in_flight = scheduler_.jobs().size();
    health.stuck = static_cast<std::size_t>(
        std::ranges::count_if(status.started, [](const auto& job) { return as_job(job).stuck(); }));
    status.blocked = health.stuck > 0 && health.stuck == status.started.size() &&
                     (health.busy == health.workers || config_.reads_one_fifo_group());
    if (pool_) {
        health.worker_pool = config_.options->worker_pool.value().name;
        health.busy = health.workers - std::min(free, pool_->free_workers());
        status.pool_size = pool_->size();
        if (health.stuck == status.started.size() && health.stuck > 0)
            status.stuck_workers = scheduler_.running_tasks();
    }
    health.paused = admission_.paused();
    // A consumer that cannot claim now would keep an old error indefinitely.
    if (!health.paused && health.busy < health.workers) health.error = claim_errors_.current();
    return status;
}

JobList Consumer::started_jobs() const {
    const std::lock_guard lock(mutex_);
    return scheduler_.jobs().started();
}

bool Consumer::drained() const {
    const std::lock_guard lock(mutex_);
    return scheduler_.drained();
}

bool Consumer::wait_until_quiet(runtime::Deadline deadline) {
    Lock lock(mutex_);
    return deadline.wait(changed_, lock, [&] {
        return scheduler_.idle() && (scheduler_.pacer().is_idle() || !scheduler_.is_open());
    });
}

std::size_t Consumer::finished_deliveries() const {
    const std::lock_guard lock(mutex_);
    return scheduler_.jobs().count(DeliveryPhase::done);
}

Consumer::Time Consumer::held_until() const {
    const std::lock_guard lock(mutex_);
    if (!scheduler_.is_open()) return runtime::never;
    const Time redelivery =
        delivery_history_.has_delayed() ? delivery_history_.next_expiry() : runtime::never;
    return std::min(scheduler_.held_until(), redelivery);
}

bool Consumer::release_stale() {
    Lock lock(mutex_);
    const Time now = queue_.timeline.now();
    scheduler_.release_stale(now);
    dispatch(now);
    const bool has_work = !scheduler_.idle();
    unlock_and_release(lock);
    return has_work;
}

void Consumer::stop_scheduling() {
    const std::lock_guard lock(mutex_);
    scheduler_.stop();
    context_.on_full(*this);
    if (outlet_) outlet_->signal(queue_.timeline.now());
    workers_.wake_all();
    changed_.notify_all();
}

void Consumer::interrupt_handlers() {
    if (!shutdown_.request_stop()) return;
    for (const auto& job : started_jobs()) as_job(job).signal().announce_shutdown();
}

void Consumer::release_unstarted() {
    Lock lock(mutex_);
    unlock_and_release(lock);
}

bool Consumer::wait_for_jobs(runtime::Deadline deadline) {
    Lock lock(mutex_);
    return deadline.wait(changed_, lock, [&] { return scheduler_.has_no_work(); });
}

std::size_t Consumer::release_running(runtime::Deadline deadline) {
    return completer_.revoke(started_jobs(), deadline);
}

// Waits for claims in progress, which a table lock may block. Closing the connection undoes a
// server's row lock, so that gets only 1 s. A lease or a counted attempt would stay in its row.
bool Consumer::wait_for_claims(runtime::Deadline deadline) {
    if (queue_.table.strategy() == ClaimStrategy::row_lock && !claims_->prefetches())
        deadline = std::min(deadline, runtime::Deadline::after(1s));
    Lock lock(mutex_);
    return deadline.wait(changed_, lock, [&] { return scheduler_.pending_claims() == 0; });
}

void Consumer::wait_for_settlements(runtime::Deadline deadline) {
    Lock lock(mutex_);
    deadline.wait(
        changed_, lock, [&] { return scheduler_.jobs().count(DeliveryPhase::settling) == 0; });
}

void Consumer::join() {
    if (!completer_handle_) return;
    config_.worker_limit->listen({});
    stop_scheduling();
    interrupt_handlers();
    release_unstarted();
    Lock lock(mutex_);
    changed_.wait(lock, [&] { return workers_.size() == 0; });
    lock.unlock();
    release_running(runtime::Deadline());
    lock.lock();
    changed_.wait(lock, [&] { return scheduler_.jobs().empty(); });
    lock.unlock();
    completer_handle_.reset();
    completer_unused_.wait();
}

} // namespace rowq::detail::consume
