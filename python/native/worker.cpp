#include "worker.hpp"

#include "foundation/platform/memory.hpp"

#include <rowq/schedule.hpp>

#include <nlohmann/json.hpp>
#include <poll.h>
#include <sys/socket.h>
#include <sysexits.h>

#include <csignal>
#include <thread>

namespace rowq::python {

using namespace std::chrono_literals;

namespace {

constexpr auto settlement_time = 5s; // for the last outcomes to commit
constexpr auto cleanup_time = 1s;    // after the grace period, for the tasks that are interrupted
constexpr Milliseconds max_gil_wait = 2s; // beyond that, a task is taken to hold the GIL

} // namespace

// A halt overrides the snooze, so that the history says `interrupted`. But it would fail a job that
// has timed out, even if another task is to blame.
void release_job(Delivery& delivery) {
    try {
        if (!delivery.timed_out()) Workflow(delivery).halt();
    } catch (const Error& error) {
        if (error.code() != ErrorCode::closed) throw;
    }
    delivery.settle_async(snooze(0s));
}

Worker::Worker(std::shared_ptr<Engine> engine, WorkerSettings settings)
    : engine_(std::move(engine)), settings_(std::move(settings)), broker_(engine_->test_broker()) {
    const auto& table = engine_->table();
    if (!broker_) {
        notices_ = std::make_shared<OutcomeNotices>(engine_->metrics);
        broker_ = std::make_shared<Broker>(
            engine_->url(), engine_->broker_options()
                                .observer(notices_)
                                .grace(settlement_time)
                                .declaration_age(settings_.declaration_age));
    }
    const auto& config = settings_.plan.config;
    for (const auto& entry : settings_.plan.subscriptions) subscribe_with_death_hooks(entry);
    for (const auto& entry : config.limits) broker_->limit(table, entry.limit);
    for (const auto& entry : config.schedules) broker_->schedule(table, entry.schedule);
    for (const auto& schedule : settings_.schedules) {
        if (!engine_->test_broker()) broker_->schedule(table, schedule);
    }
    if (settings_.exports_metrics) exporter_.emplace(engine_->metrics, *broker_);
    if (exporter_ && settings_.exports_backlog && config.backlog_refresh)
        exporter_->watch(
            backlog_reader_.emplace(
                engine_->url(), engine_->broker_options()
                                    .observer(engine_->log)
                                    .connect_timeout(5s)
                                    .statement_timeout(5s)),
            table, {.refresh = *config.backlog_refresh});
    broker_->start();
    engine_->share_pool_of(*broker_);
}

Worker::~Worker() {
    if (getpid() == process_) engine_->leave_pool_of(*broker_);
}

// In a strict order, a dead job would block its hook. So the hooks then have a queue of their own.
void Worker::subscribe_with_death_hooks(Config::Subscription entry) {
    const auto order = entry.order.value_or(engine_->table().order());
    if (settings_.death_hooks.empty() || (order != Ordering::key && order != Ordering::queue))
        return subscribe(entry, "");
    const auto hook_queue = entry.queue + ".on_death";
    subscribe(entry, hook_queue);
    entry.queue = hook_queue;
    subscribe(entry, std::nullopt);
}

void Worker::subscribe(Config::Subscription entry, const std::optional<std::string>& hook_queue) {
    TextReceiver::Kinds kinds;
    std::map<std::string, std::string> tasks;
    for (const auto& task : settings_.tasks) tasks.emplace(task.first, task.first);
    for (const auto& task : settings_.tasks) {
        auto kind = kind_of_task(entry, task.first, task.second);
        for (const auto& alias : std::exchange(kind.aliases, {})) {
            if (tasks.emplace(alias, task.first).second) kind.aliases.push_back(alias);
        }
        auto added = kind.apply_to(kinds.add(task.first));
        if (kind.timeout) added.timeout(*kind.timeout, settings_.stuck_after);
        if (hook_queue && settings_.death_hooks.contains(task.first))
            added.on_death(settings_.death_hooks.at(task.first), *hook_queue);
    }
    for (const auto& [kind, task] : tasks) {
        if (settings_.hooks.contains(task)) notices_->watch(kind, task, settings_.hooks.at(task));
    }
    const auto workers = entry.workers.value();
    const auto& table = engine_->table();
    constexpr std::size_t max_prefetched = 1'000;
    TextReceiver receiver(*broker_, table, entry.queue, kinds);
    receiver.options().max_in_flight(
        workers + (table.claim() == ClaimStrategy::lease ? max_prefetched : 0));
    entry.apply_to(receiver.options()).drain(settings_.drain);
    // In a pool, queues with a backlog take turns claim by claim, and each reports the others' jobs as busy workers.
    if (const auto& sharing = settings_.plan.sharing_queues;
        sharing.size() > 1 && sharing.contains(entry.queue))
        receiver.options().workers(WorkerPool{"main", workers}, entry.share);
    sources_.push_back(
        {std::move(receiver), std::move(tasks), entry.sync_settle.value_or(false), workers});
}

std::unique_lock<std::mutex> Worker::locked() {
    if (getpid() != process_)
        throw Error(ErrorCode::closed, "a worker and its jobs cannot be used in a forked child");
    return std::unique_lock(mutex_);
}

std::size_t Worker::free_slots() const noexcept {
    constexpr std::size_t max_notices = 1'000; // beyond that, jobs wait for the hooks
    const auto free =
        ending_ || notices_->pending() > max_notices ? 0 : settings_.plan.workers - running_.size();
    return settings_.max_jobs > 0 ? std::min(free, settings_.max_jobs - received_) : free;
}

// The queues take turns. Each must be asked regularly, because it claims only while there is demand.
void Worker::receive() {
    for (std::size_t i = 0; i < sources_.size() && free_slots() > 0; ++i) {
        auto& source = sources_[turn_++ % sources_.size()];
        if (source.free_workers == 0) continue;
        for (auto& [payload, delivery] :
             source.receiver.receive(std::min(free_slots(), source.free_workers), 0ms)) {
            --source.free_workers;
            notices_->note_start(delivery, payload);
            const auto& job = untaken_.emplace_back(new Job{
                shared_from_this(), source, delivery.id(), delivery.attempt(), delivery.kind(),
                delivery.queue(), delivery.headers(), std::move(payload), delivery.partition_key(),
                delivery.keeps_result(), std::move(delivery)});
            job->place = running_.insert(running_.end(), job);
            if (++received_ == settings_.max_jobs)
                end("it has started its maximum number of jobs", {});
        }
    }
}

void Worker::poll_receivers(std::unique_lock<std::mutex>& lock) {
    std::vector<pollfd> open;
    int timeout_ms = 100;
    for (const auto& source : sources_) {
        if (source.free_workers == 0)
            timeout_ms = 5; // the end of one of its coroutines does not interrupt the poll
        else if (!source.receiver.closed())
            open.push_back({source.receiver.descriptor(), POLLIN, 0});
    }
    if (open.empty() && running_.empty()) return end("", {});
    is_polling_ = true;
    lock.unlock();
    poll(open.data(), static_cast<nfds_t>(open.size()), timeout_ms);
    lock.lock();
    is_polling_ = false;
}

// One waiting thread polls. Whoever leaves with a job wakes the next, if there is more to do.
std::shared_ptr<Worker::Job> Worker::take(bool waits) {
    auto lock = locked();
    for (;;) {
        if (untaken_.empty()) receive();
        if (!untaken_.empty()) break;
        if (!waits || ending_) return nullptr;
        if (is_polling_ || free_slots() == 0)
            changed_.wait(lock);
        else
            poll_receivers(lock);
    }
    return take_first();
}

std::shared_ptr<Worker::Job> Worker::take_coroutine() {
    const auto lock = locked();
    if (untaken_.empty() && !is_polling_) receive();
    const auto* next = untaken_.empty() ? nullptr : untaken_.front().get();
    if (next != nullptr && settings_.is_async.at(next->source.tasks.at(next->kind)))
        return take_first();
    changed_.notify_one();
    return nullptr;
}

std::shared_ptr<Worker::Job> Worker::take_first() {
    auto job = std::move(untaken_.front());
    untaken_.pop_front();
    job->taker = std::this_thread::get_id();
    if (!untaken_.empty() || (!is_polling_ && free_slots() > 0)) changed_.notify_one();
    return job;
}

bool Worker::with_delivery(Job& job, const std::function<void(Delivery&)>& use) {
    const auto lock = locked();
    if (!job.delivery) return false;
    const bool is_cancelled = job.delivery.cancelled();
    use(job.delivery);
    if (job.delivery) return true;
    if (is_cancelled && !job.has_acked) notices_->note_abandoned(job.id, job.attempt);
    job.steps.reset();
    if (job.taker != std::this_thread::get_id())
        changed_.notify_one(); // or else that thread takes the next job
    ++job.source.free_workers;
    running_.erase(job.place);
    return true;
}

// Call with the mutex. Without `grace`, running jobs may take as long as they need.
void Worker::end(std::string reason, std::optional<Milliseconds> grace) {
    if (grace) {
        deadline_ = std::min(deadline_.load(), Steady::now() + *grace);
        stopping_ = true;
    }
    if (std::exchange(ending_, true)) return;
    reason_ = std::move(reason);
    set_suspended(true);
    changed_.notify_all();
}

void Worker::set_suspended(bool suspended) {
    for (auto& source : sources_) suspended ? source.receiver.suspend() : source.receiver.resume();
}

void Worker::request_stop() {
    const auto lock = locked();
    end("", settings_.plan.grace);
}

// A second signal ends the grace period, and so does the death of the supervisor.
void Worker::read_signals(int& control) {
    pollfd incoming{control, POLLIN, 0};
    if (poll(&incoming, 1, 50) <= 0) return;
    char number = 0;
    const auto size = recv(control, &number, 1, MSG_DONTWAIT);
    if (size == 0 || (size < 0 && errno != EAGAIN && errno != EINTR)) control = -1;
    if (control >= 0 && number != SIGINT && number != SIGTERM) return;
    const auto lock = locked();
    end("", ++signals_ > 1 || control < 0 ? 0ms : settings_.plan.grace);
}

void Worker::check_timeouts() {
    const auto now = Steady::now();
    for (const auto& job : running_) {
        if (!job->timed_out_at && job->delivery.timed_out()) job->timed_out_at = now;
        if (!job->timed_out_at || now < *job->timed_out_at + settings_.stuck_after) continue;
        job->is_stuck = true;
        end("job " + to_string(job->id) + " has ignored its timeout", {});
    }
}

void Worker::signal_main_thread() const {
    if (!settings_.uses_main_thread || running_.empty()) return;
    const auto& job = *running_.front();
    if (!job.was_interrupted && (job.timed_out_at || job.delivery.cancelled() || grace_is_over()))
        pthread_kill(main_thread_, SIGURG);
}

void Worker::note_python_runs(const std::vector<Job*>& on_blocked_loop, const Job* blocker) {
    const auto lock = locked();
    python_ran_at_ = Steady::now();
    if (on_blocked_loop.empty()) loop_ran_at_ = python_ran_at_;
    for (const auto& job : running_) {
        job->needs_blocked_loop = false;
        job->blocks_loop = job.get() == blocker;
    }
    for (auto* job : on_blocked_loop) job->needs_blocked_loop = true;
}

bool Worker::has_stuck_job() const { return std::ranges::any_of(running_, &Job::is_stuck); }

// Whether to end the process under its running jobs. The GIL and the loop get the grace period.
bool Worker::gives_up() const {
    const auto now = Steady::now();
    if (!fault_.empty() || now - cleanup_time >= deadline_.load()) return true;
    if (!has_stuck_job()) return false;
    const auto long_ago = now - std::max(settings_.plan.grace, max_gil_wait);
    return python_ran_at_ < long_ago || std::ranges::all_of(running_, [&](const auto& job) {
               return job->is_stuck || (job->needs_blocked_loop && loop_ran_at_ < long_ago);
           });
}

// Returns the error of a job whose process ends, or nothing if the job is not at fault.
std::string Worker::failure_of(const Job& job) const {
    if (!fault_.empty()) return "the task was ended, because " + fault_;
    if (job.blocks_loop && has_stuck_job())
        return "the task has blocked the event loop, so its process was ended";
    const bool was_held_up =
        job.needs_blocked_loop && std::ranges::any_of(running_, &Job::blocks_loop);
    return job.is_stuck && !was_held_up ? "the task did not stop, so its process was ended" : "";
}

// What finished jobs have leaked is no reason to interrupt the running ones. Further growth is.
void Worker::check_memory() {
    const auto limit = settings_.max_memory,
               used = limit > 0 ? platform::resident_bytes(process_) : 0;
    if (used <= limit || received_ == 0 || grace_is_over()) return;
    const auto text = "the process uses " + std::to_string(used >> 20U) +
                      " MiB of memory, and its limit is " + std::to_string(limit >> 20U) + " MiB";
    end(text, {});
    if (first_excess_ == 0) first_excess_ = used;
    if (used >= first_excess_ + limit / 2) fault_ = text;
}

std::string Worker::status() {
    auto lock = locked();
    const auto [ending, reason] = std::pair(ending_, reason_);
    const auto running = std::ranges::count(running_, false, &Job::is_stuck);
    lock.unlock();
    auto health = broker_->health();
    if (ending) health.problems = {"the worker is stopping"};
    const nlohmann::json all{
        {"state", ending ? "stopping" : to_string(health.state)},
        {"live", ending || health.live},
        {"ready", !ending && health.ready},
        {"problems", health.problems},
        {"reason", reason},
        {"running", running},
        {"drained", ending && reason.empty() && !stopping_},
        {"metrics", exporter_ ? exporter_->text() : ""}};
    return all.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + '\n';
}

// Does not wait for a supervisor that has stopped reading.
void Worker::report(int supervisor, bool at_once) {
    if (at_once || (unsent_.empty() && Steady::now() >= next_report_)) {
        unsent_ += status();
        next_report_ = Steady::now() + 500ms;
    }
    const auto sent = send(supervisor, unsent_.data(), unsent_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent > 0) unsent_.erase(0, static_cast<std::size_t>(sent));
}

void Worker::watch(Mode mode, int control) {
    for (bool ending = false, is_idle = false; !(ending && is_idle);) {
        read_signals(control);
        auto lock = locked();
        if (mode != Mode::embedded) {
            check_timeouts();
            check_memory();
            signal_main_thread();
        }
        const bool has_changed = std::exchange(ending, ending_) != ending_;
        is_idle = running_.empty();
        if (!is_polling_ && free_slots() > 0) changed_.notify_one(); // the hooks have caught up
        const bool must_exit = gives_up();
        lock.unlock();
        if (mode == Mode::supervised) report(control, has_changed);
        if (mode != Mode::embedded && !is_idle && must_exit) exit_process(mode);
    }
    abandon(true);
}

void Worker::block_python() {
    python_is_blocked_ = true;
    for (;;) pause();
}

// Tasks must stand still before their jobs can run elsewhere. If block_python() does not get the
// GIL, then one task is stuck with it, which stops the others as well.
void Worker::stop_tasks() {
    auto lock = locked();
    engine_->log->add(
        {LogLevel::warning, "the process ends, and interrupts " + std::to_string(running_.size()) +
                                " running job(s)" + (fault_.empty() ? "" : ", because " + fault_)});
    lock.unlock();
    exiting_ = true;
    for (const auto limit = Steady::now() + max_gil_wait;
         !python_is_blocked_ && Steady::now() < limit;)
        std::this_thread::sleep_for(5ms);
    lock.lock();
    if (!python_is_blocked_ && has_stuck_job() && !grace_is_over() && fault_.empty())
        fault_ = "a task did not release the GIL";
}

void Worker::exit_process(Mode mode) {
    stop_tasks();
    const bool leads_group = mode == Mode::supervised;
    if (leads_group && setpgid(0, getpgid(getppid())) == 0 && getpgrp() != process_)
        kill(-process_, SIGKILL); // the tasks' children
    auto lock = locked();
    const int exit_status = reason_.empty() ? EX_OK : EX_TEMPFAIL;
    // After a crash under row locks, nothing would count the attempts.
    const bool crashes = !fault_.empty() && running_.size() > 1 &&
                         engine_->table().claim() != ClaimStrategy::row_lock;
    lock.unlock();
    if (crashes) {
        std::this_thread::sleep_for(cleanup_time); // for the outcomes of earlier jobs to commit
        hand_over_notices();
    } else {
        abandon();
    }
    if (leads_group) kill(-process_, SIGKILL); // an orphan could not leave its group
    _exit(exit_status);
}

void Worker::abandon(bool python_can_run) {
    auto lock = locked();
    end("", 0ms);
    untaken_.clear();
    for (const auto& job : running_) {
        if (const auto failure = failure_of(*job); failure.empty())
            release_job(job->delivery);
        else
            job->delivery.fail(JobFailure(failure));
        job->steps.reset(); // their task will not go on, and the settlement waits for them
    }
    running_.clear();
    lock.unlock();
    if (backlog_reader_) backlog_reader_->abort_database_calls();
    engine_->leave_pool_of(*broker_);
    broker_->stop();
    if (python_can_run)
        notices_->wait_until_delivered(
            std::min<Milliseconds>(settings_.plan.grace, settlement_time));
    hand_over_notices();
}

void Worker::hand_over_notices() try {
    auto jobs = notices_->close();
    for (auto& job : jobs) {
        if (orders_by_key(engine_->table().order())) job.options.partition_key = hook_kind;
    }
    engine_->push(jobs);
} catch (const Error& error) {
    engine_->log->add(
        {LogLevel::error, std::string("some hooks will not be called: ") + error.what()});
}

} // namespace rowq::python
