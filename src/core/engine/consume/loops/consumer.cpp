#include "core/engine/consume/loops/consumer.hpp"

#include "core/storage/db/fork.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace rowq::detail::consume {

using namespace std::chrono_literals;

namespace {

// A receiver's workers run no handlers. They release jobs, and with row and advisory locks, each claims one.
std::size_t thread_count(const SubscriptionOptions& options) {
    constexpr std::size_t for_receivers = 16;
    return options.inbox ? for_receivers : options.workers;
}

Intake::Config intake_config(const SubscriptionConfig& config, const claim::Queue& queue) {
    const auto& options = *config.options;
    return {
        .workers = options.workers,
        .max_in_flight = options.max_in_flight,
        .batch_bytes = options.batch_bytes,
        .holds_sessions = claim::holds_sessions(queue),
        .single_fifo_group = config.reads_one_fifo_group(),
        .all_fifo_groups = queue.table.all_fifo_groups(),
        .has_receiver = options.inbox != nullptr,
        .drains = options.drain};
}

HeldJobs::Config bounds_of(const claim::Queue& queue) {
    const auto& limits = queue.table.attempt_limits();
    const int limit = limits.highest(); // a batch handler has only one
    return {
        .batch_size = queue.batch,
        .batch_shares_transaction = std::holds_alternative<sql::RowLockPlan>(queue.plan.claim),
        // Otherwise a job that fails its batches would kill the heads of other FIFO groups.
        .unshared_attempt = queue.table.fifo() && limit > 1 ? std::optional(limit) : std::nullopt,
        .has_spare_attempts = !queue.table.claims_count_attempts() || limits.all() != std::set{1},
        .suspect_slot =
            queue.table.claims_count_attempts() ? &db::process_local<SuspectSlot>() : nullptr,
        .first_suspect_attempt = queue.table.has_crash_marker() ? 1 : unmarked_crashes + 1};
}

std::optional<std::chrono::nanoseconds> run_time_of(const Job& job) noexcept {
    if (!job.ran()) return std::nullopt;
    return job.run_time();
}

} // namespace

Consumer::Consumer(
    const SubscriptionConfig& config, claim::Queue queue, BrokerContext context,
    std::shared_ptr<WorkerBudget> budget)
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
      budget_(std::move(budget)),
      intake_(
          intake_config(config, queue_), bounds_of(queue_),
          QueuePacer(
              config.options->poll_interval, static_cast<std::uint32_t>(runtime::random_number())),
          *budget_,
          budget_->join(
              config.options->pool_share.priority, config.options->pool_share.weight,
              [this] { wake_threads(queue_.timeline.now()); })),
      workers_(
          {.max_workers = thread_count(*config.options), .timeline = queue_.timeline},
          context_.threads, context_.idle_workers, [this] { run_worker(); }),
      wakeups_(shared_, queue_, admission_, claim_errors_, delivery_history_, [this] {
          return poll_question();
      }) {
    if (inbox_ != nullptr)
        outlet_.emplace(
            shared_, *inbox_, runner_, queue_.timeline, [this](bool on) { set_suspended(on); });
    const auto unused = std::make_shared<std::promise<void>>(); // libc++ copies the deleter
    completer_unused_ = unused->get_future();
    completer_handle_.reset(&completer_, [unused](Completer*) { unused->set_value(); });

    // The pool knows of all its members before the first claims, so the order in which they start does not matter.
    intake_.restrict(admission_.restrictions({}));
    budget_->post(intake_.member_id, intake_.demand(0, queue_.timeline.now()));
}

Consumer::~Consumer() {
    claims_.reset(); // first, because its callbacks use the other members
}

claim::ClaimCallbacks Consumer::claim_callbacks() {
    return {
        .renewed =
            [this](std::size_t count) {
                reporter_.report({.type = BrokerEvent::Type::renewed, .count = count});
            },
        .lost = [this](const Id& id) { on_lost(id); },
        .ended =
            [this](const Id& id) {
                reporter_.report(
                    {.type = BrokerEvent::Type::warning,
                     .job_id = &id,
                     .text = fmt::format(
                         "the lease of job {} expired before it could be renewed; it may run twice",
                         rowq::to_string(id))});
            },
        .error = [this](const Error& error) { reporter_.report_error(error); },
        .warning =
            [this](const Id& id, std::string_view text) {
                reporter_.report({.type = BrokerEvent::Type::warning, .job_id = &id, .text = text});
            },
        .due =
            [this] {
                const std::lock_guard lock(mutex_);
                if (intake_.is_stopping()) return;
                intake_.pacer.wake();
                dispatch(queue_.timeline.now());
            }};
}

// Null if a claim takes the place of the question. A drain, a readiness check and a batch that fills up also look at
// something when they claim. And the question would read a bloated head, or the keys that a claim skips.
const sql::Statement* Consumer::poll_question() const {
    if (config_.options->drain || config_.options->checks_readiness_while_idle ||
        claimer_.waits_for_batches() || claims_->has_bloated_head() || admission_.selects_keys() ||
        claims_without_asking())
        return nullptr;
    return &inspector_.poll_question(intake_.pacer.is_paced(queue_.timeline.now()));
}

void Consumer::start() {
    config_.worker_limit->listen([this](std::size_t usable) { limit_workers(usable); });
    if (outlet_) inbox_->open(*outlet_);
    const std::lock_guard lock(mutex_);
    has_started_ = true;
    start_claiming();
    dispatch(queue_.timeline.now());
}

void Consumer::wait_for_first_claim(std::chrono::milliseconds timeout) {
    Lock lock(mutex_);
    runtime::Deadline::after(timeout).wait(
        changed_, lock, [&] { return has_claimed_ || intake_.is_stopping(); });
}

// A worker exits with the lock held, so a wake-up either reaches it or sees that it is gone.
void Consumer::run_worker() {
    current_ = this;
    Worker worker{Lock(mutex_)};
    work(worker);
    workers_.worker_exited();
    changed_.notify_all();
    current_ = nullptr;
}

bool Consumer::wait_for_work(Worker& worker) {
    const Time idle_since = queue_.timeline.now();
    for (Time now = idle_since;; now = queue_.timeline.now()) {
        intake_.release_overdue(now);
        post_demand(now);
        if (intake_.jobs.has_releases()) {
            const auto jobs = intake_.jobs.take_releases();
            unlocked(worker, [&] { completer_.release(jobs); });
        } else if (intake_.is_stopping()) {
            announce(now);
            return false;
        } else if (const auto inspection = idle_.take_inspection()) {
            unlocked(worker, [&] { inspect_queue(*inspection); });
        } else if (const Time due = next_work(now); due > now) {
            worker.handler_mask.reset();
            announce(now);
            if (!workers_.wait(worker.lock, due, idle_since)) return false;
        } else {
            return true;
        }
    }
}

Consumer::Unlocked::Unlocked(Consumer& consumer, Lock& lock) noexcept
    : consumer_(consumer), lock_(lock) {
    ++consumer.unlocked_workers_;
    consumer.dispatch(consumer.queue_.timeline.now());
    lock.unlock();
}

Consumer::Unlocked::~Unlocked() {
    lock_.lock();
    --consumer_.unlocked_workers_;
}

Consumer::Run Consumer::run_task(Worker& worker) {
    if (!worker.handler_mask)
        worker.handler_mask.emplace(SIG_SETMASK, context_.handler_signal_mask);
    ThreadPool::keep_this_thread();
    JobList task = intake_.start_task(queue_.timeline.now());
    auto result = unlocked(worker, [&] { return runner_.run(task); });
    const Time now = queue_.timeline.now();
    for (const auto& finished : result.finished)
        intake_.job_settling(job_of(finished), run_time_of(job_of(finished)), now);
    return {std::move(result), std::move(task)};
}

Claim Consumer::prepared(Claim claim, Time now) {
    if (claimer_.prepare(claim, intake_.jobs, now) || claim.seeks_suspect) admission_.wake();
    return claim;
}

void Consumer::end_claim(const Claim& claim, Claimer::Reply reply, Time now) {
    has_claimed_ = true;
    post_demand(now); // so that the budget knows which workers are free
    if (auto* claimed = std::get_if<Claimed>(&reply)) {
        const bool found_jobs = !claimed->jobs.empty() || !claimed->rejected.empty();
        if (claimed->full) had_full_claim_ = true;
        intake_.claim_succeeded(claim, std::move(*claimed), now);
        intake_.restrict(admission_.restrictions(now));
        wakeups_.claim_returned(found_jobs, now);
        idle_.claim_returned(claim, found_jobs);
    } else {
        intake_.claim_failed(claim, std::get<ClaimFailure>(reply), now);
        idle_.claim_failed();
    }
    if (intake_.pacer.expects_jobs() && intake_.load(now) == Intake::Load::full)
        context_.on_full(*this);
    context_.on_claim(intake_.pacer.next_poll(now));
}

void Consumer::inspect_queue(const IdleDetector::Inspection& inspection) try {
    if (idle_.inspect(inspection)) context_.on_drained();
} catch (...) {
    report_unless_stopping(reporter_.to_error(std::current_exception(), "inspecting the queue"));
}

void Consumer::report_unless_stopping(const Error& error) const {
    if (!shutdown_.stop_requested()) reporter_.report_error(error);
}

void Consumer::dispatch(Time now) noexcept {
    post_demand(now);
    wake_threads(now);
}

void Consumer::post_demand(Time now) noexcept {
    budget_->post(intake_.member_id, intake_.demand(prefetch(), now));
}

// Tells all threads but the workers.
void Consumer::announce(Time now) noexcept {
    if (outlet_) outlet_->signal(now);
    changed_.notify_all();
    on_change(now);
}

void Consumer::wake_threads(Time now) noexcept {
    if (!has_started_) return;
    announce(now);
    if (intake_.is_stopping()) return;
    const bool has_chores = idle_.has_inspection() || intake_.jobs.has_releases() ||
                            intake_.jobs.ready_tasks() > intake_.share().max_ready;
    workers_.dispatch(has_chores ? now : next_work(now), now, unlocked_workers_);
}

void Consumer::unlock_and_release(Lock& lock) noexcept {
    if (!intake_.jobs.has_releases()) return lock.unlock();
    const auto jobs = intake_.jobs.take_releases();
    lock.unlock();
    completer_.release(jobs);
}

void Consumer::on_settling(Job& job) {
    const std::lock_guard lock(mutex_);
    const Time now = queue_.timeline.now();
    intake_.job_settling(job, run_time_of(job), now);
    dispatch(now);
}

void Consumer::on_done(Job& job, bool committed, Feedback feedback) noexcept {
    const Decision& decision = job.decision();
    if (committed && decision.outcome == dead_letter() && !queue_.dead_letter.empty()) {
        if (config_.table.moves_dead_letters_to_queue())
            context_.wake(config_.table.name(), queue_.dead_letter);
        else
            context_.wake(queue_.dead_letter, "");
    }
    // Other processes cannot foresee that the job enters another queue, or that it ends before its time.
    const bool has_moved = decision.outcome == dead_letter() && !queue_.dead_letter.empty();
    if (committed && (has_moved || config_.only_job) && job.content.partition_key)
        supervisor_.announce_change(job.content.partition_key);
    if (committed && decision.outcome == dead_letter()) inspector_.job_died(job.content);
    Lock lock(mutex_);
    const Time now = queue_.timeline.now();
    // A job that was revoked at shutdown is lost, and its worker may yet call the handler.
    if (auto* gate = admission_.gate())
        gate->finish(
            job.content, job.signal(), !decision.outcome && !job.ran() && !job.lost(), now);
    intake_.job_done(job, feedback, now);
    // Do not wake up to reclaim a released job that one of our handlers is still running.
    const bool due_again = decision.outcome ? committed && keeps_place(decision, queue_.table)
                                            : !intake_.jobs.find_started(job.id());
    const bool frees_group = job.leave_fifo_group() && queue_.table.all_fifo_groups();
    // A push may have raced with the settlement. Its notification has then been answered too early.
    const bool can_await_poll = job.was_last_of_group() && intake_.pacer.is_paced(now);
    if (due_again || (frees_group && !can_await_poll)) wakeups_.wake_locked();
    dispatch(now);
    unlock_and_release(lock);
}

// Reports a lost claim and frees the job's connection now, since its handler may run for hours.
void Consumer::on_lost(const Id& id) {
    reporter_.report({.type = BrokerEvent::Type::lost, .job_id = &id});
    Lock lock(mutex_);
    const auto job = intake_.jobs.find_started(id);
    lock.unlock(); // closing a connection can block
    if (job && job->lost()) as_job(job).free_connection();
}

void Consumer::set_suspended(bool suspended) {
    const std::lock_guard lock(mutex_);
    const Time now = queue_.timeline.now();
    admission_.set_suspended(suspended);
    intake_.restrict(admission_.restrictions(now));
    dispatch(now);
}

void Consumer::limit_workers(std::size_t usable) {
    const std::lock_guard lock(mutex_);
    if (config_.options->drain) intake_.pacer.wake(); // its last claim may have had the limit 0
    budget_->limit_workers(usable);
    if (has_started_) dispatch(queue_.timeline.now());
}

void Consumer::set_key_pause(const std::string& key, Time until) {
    admission_.set_key_pause(key, until);
    const std::lock_guard lock(mutex_);
    intake_.pacer.claim_by(admission_.next_key_to_return());
    dispatch(queue_.timeline.now());
}

void Consumer::set_paused(bool paused, const admission::Names& groups, std::string_view until) {
    Lock lock(mutex_);
    const bool was_paused = admission_.paused();
    if (!admission_.set_pauses(paused, groups)) return;
    const Time now = queue_.timeline.now();
    intake_.restrict(admission_.restrictions(now));
    if (!paused) wakeups_.wake_locked();
    dispatch(now);
    unlock_and_release(lock);
    if (paused == was_paused) return;
    if (paused)
        reporter_.report(
            {.type = BrokerEvent::Type::paused, .text = fmt::format("paused {}", until)});
    else
        reporter_.report({.type = BrokerEvent::Type::resumed, .text = "resumed"});
}

bool Consumer::change_gate(const std::function<bool()>& change) {
    Lock lock(mutex_);
    if (!change()) return false;
    intake_.restrict(admission_.restrictions(queue_.timeline.now()));
    for (const auto& job : intake_.jobs.started())
        admission_.gate()->adopt(as_job(job).content, as_job(job).signal());
    dispatch(queue_.timeline.now());
    unlock_and_release(lock);
    return true;
}

SubscriptionStatus Consumer::status() const {
    return read_status(
        {config_, queue_, shared_, *claims_, admission_, claim_errors_, delivery_history_});
}

JobList Consumer::started_jobs() const {
    const std::lock_guard lock(mutex_);
    return intake_.jobs.started();
}

bool Consumer::drained() const {
    const std::lock_guard lock(mutex_);
    return intake_.pacer.is_drained();
}

bool Consumer::wait_until_quiet(runtime::Deadline deadline) {
    Lock lock(mutex_);
    return deadline.wait(changed_, lock, [&] {
        return intake_.is_idle() && (!intake_.pacer.expects_jobs() || !intake_.is_open());
    });
}

std::size_t Consumer::finished_deliveries() const {
    const std::lock_guard lock(mutex_);
    return intake_.jobs.count(DeliveryPhase::done);
}

Consumer::Time Consumer::held_until() const {
    const std::lock_guard lock(mutex_);
    if (!intake_.is_open()) return runtime::never;
    const Time redelivery =
        delivery_history_.has_delayed() ? delivery_history_.next_expiry() : runtime::never;
    return std::min({intake_.held_until(), redelivery, admission_.next_key_to_return()});
}

bool Consumer::release_stale() {
    Lock lock(mutex_);
    const Time now = queue_.timeline.now();
    intake_.release_stale(now);
    dispatch(now);
    const bool has_work = !intake_.is_idle();
    unlock_and_release(lock);
    return has_work;
}

void Consumer::stop_scheduling() {
    const std::lock_guard lock(mutex_);
    intake_.stop();
    context_.on_full(*this);
    if (outlet_) outlet_->signal(queue_.timeline.now());
    workers_.wake_all();
    changed_.notify_all();
    if (has_started_) on_change(queue_.timeline.now());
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
    return deadline.wait(changed_, lock, [&] { return intake_.has_no_work(); });
}

std::size_t Consumer::release_running(runtime::Deadline deadline) {
    return completer_.revoke(started_jobs(), deadline);
}

// Waits for claims in progress, which a table lock may block. Closing the connection undoes a
// server's row lock, so that gets only 1 s. A lease or a counted attempt would stay in its row.
bool Consumer::wait_for_claims(runtime::Deadline deadline) {
    if (std::holds_alternative<sql::RowLockPlan>(queue_.plan.claim))
        deadline = std::min(deadline, runtime::Deadline::after(1s));
    Lock lock(mutex_);
    return deadline.wait(changed_, lock, [&] { return intake_.all_claims() == 0; });
}

void Consumer::wait_for_settlements(runtime::Deadline deadline) {
    Lock lock(mutex_);
    deadline.wait(changed_, lock, [&] { return intake_.jobs.count(DeliveryPhase::settling) == 0; });
}

void Consumer::join() {
    if (!completer_handle_) return;
    config_.worker_limit->listen({});
    stop_scheduling();
    interrupt_handlers();
    release_unstarted();
    Lock lock(mutex_);
    stop_claiming(lock);
    changed_.wait(lock, [&] { return workers_.size() == 0; });
    lock.unlock();
    release_running(runtime::Deadline());
    lock.lock();
    changed_.wait(lock, [&] { return intake_.jobs.empty(); });
    lock.unlock();
    completer_handle_.reset();
    completer_unused_.wait();
}

} // namespace rowq::detail::consume
