#include "handlers/resident/workers.hpp"

#include "core/foundation/platform/threads.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <poll.h>

namespace rowq::handlers::resident {

using namespace std::chrono_literals;

namespace {

constexpr auto tick = 50ms; // how late a request to stop may be
// After a ping, the time until another worker is asked, until no job is claimed for this one, and until a job that
// no other worker can take is given back.
constexpr auto patience = 20ms, max_usable_silence = 250ms, max_wait_for_pong = 1'000ms;
constexpr auto delay_without_worker = 3s; // so that the jobs of other handlers get their turn
constexpr auto max_wait_for_last_notices = 10s;
constexpr auto max_silence = 30s;    // until the process is replaced
constexpr auto max_reservation = 5s; // while a settlement stalls

// Returns whether the message that the worker owes has arrived. Throws ChannelClosed if the worker is of no more use.
bool read_answer(Worker& worker, std::chrono::milliseconds timeout) try {
    const auto message = worker.channel.receive(timeout);
    if (!message) return false;
    if (!worker.hello)
        worker.process->note_hello(worker.hello.emplace(Hello::read(*message)));
    else if (const auto type = message->at("type").get<std::string>(); type != "pong")
        throw ProtocolError(
            fmt::format(R"(it has sent "{}" while it had no job)", printable(shortened(type, 40))));
    return true;
} catch (const ProtocolError& error) {
    worker.expel(error);
    throw ChannelClosed();
}

void dismiss(Worker& worker) {
    worker.channel.interrupt();
    worker.process->retire(""); // its exit tells more than this could
}

} // namespace

Workers::Workers(Options options)
    : options_(std::move(options)),
      watcher_(platform::start_thread(
          "rowq-workers", [this](const std::stop_token& stop) { watch(stop); })),
      notifier_(platform::start_thread("rowq-notices", [this] { send_orphaned_notices(); })) {}

Workers::~Workers() { close(); }

void Workers::add(WorkerPtr worker) {
    const std::lock_guard lock(mutex_);
    if (is_closed_) return worker->channel.interrupt();
    end_use(worker);
    silent_.push_back({std::move(worker), Clock::now()});
    watcher_woken_.set();
    report_usable();
}

void Workers::report_to(const Limit& limit) {
    const std::lock_guard lock(mutex_);
    limits_.emplace(limit, 0);
    report_usable();
}

void Workers::update(bool is_down) {
    const std::lock_guard lock(mutex_);
    is_down_ = is_down;
    remove_retiring();
    report_usable();
    changed_.notify_all();
}

Workers::Handler Workers::handler(
    std::string kind, const Config::JobOptions& options, std::shared_ptr<JobTable> table,
    Limit limit) {
    const JobSettings settings{
        std::move(kind), std::move(table), options.timeout,
        options.handler.kill_after.value_or(default_kill_after)};
    return [self = shared_from_this(), settings,
            limit = std::move(limit)](const auto& payload, const Delivery& job) {
        return self->run(payload, job, settings, limit);
    };
}

Outcome Workers::run(
    const std::optional<std::string>& payload, const Delivery& job, const JobSettings& settings,
    const Limit& limit) {
    const auto& handler = settings.handler.empty() ? job.kind() : settings.handler;
    WorkerPtr worker;
    for (bool has_begun = false; !has_begun;) {
        worker = acquire_for(job, limit);
        if (!worker) {
            std::unique_lock lock(mutex_);
            const bool stops_claims = limits_.contains(limit) && !is_down_;
            lock.unlock();
            return stops_claims || is_unwanted(job) ? release(job) : snooze(delay_without_worker);
        }
        if (!worker->hello->handles(handler)) {
            make_free(worker);
            return postpone_unhandled(handler);
        }
        has_begun = worker->process->begin_job();
        if (!has_begun) remove(worker);
    }

    Conversation conversation(*worker, job, settings);
    talk(conversation, payload);
    worker->process->end_job(worker->pid);
    const bool wants_notice = worker->hello->notified_kinds.contains(handler);
    if (conversation.has_process_ended()) remove(std::exchange(worker, nullptr));
    const auto pass_worker_on = [&](bool has_acked) {
        if (wants_notice && (has_acked || !job.cancelled()))
            notify_when_settled(
                worker, payload, job, settings, has_acked, conversation.has_timed_out());
        else if (worker)
            make_free(worker);
    };
    Outcome outcome = retry();
    try {
        outcome = conversation.conclude(conversation.was_terminated() && is_stopping_soon());
    } catch (...) {
        pass_worker_on(false);
        throw;
    }
    pass_worker_on(outcome == ack());
    return outcome;
}

// The kinds that rowq claims are those of the first process, and the command's code may have changed since.
Outcome Workers::postpone_unhandled(const std::string& kind) {
    std::unique_lock lock(mutex_);
    const bool is_new = unhandled_kinds_.insert(kind).second;
    lock.unlock();
    if (is_new)
        options_.warn(fmt::format(
            R"(a resident process does not handle the kind "{}", so its jobs are snoozed: restart rowq after you change the kinds)",
            printable(kind)));
    return snooze(1min);
}

void Workers::talk(Conversation& conversation, const std::optional<std::string>& payload) {
    std::unique_lock lock(mutex_);
    const auto place = conversations_.insert(conversations_.end(), &conversation);
    if (std::exchange(is_watcher_idle_, false)) watcher_woken_.set();
    lock.unlock();
    conversation.talk(payload);
    lock.lock();
    conversations_.erase(place);
}

// A service manager may signal a handler's process before it signals rowq.
bool Workers::is_stopping_soon() const {
    for (const auto limit = Clock::now() + 500ms; !options_.is_stopping() && Clock::now() < limit;)
        std::this_thread::sleep_for(10ms);
    return options_.is_stopping();
}

bool Workers::is_unwanted(const Delivery& job) const {
    return options_.is_stopping() || job.cancelled() || job.maybe_lost();
}

// A job waits only for an idle worker to answer. But if claims do not follow this command's workers, more jobs may
// come than it has, and these may also wait that long for a busy one.
Workers::WorkerPtr Workers::acquire_for(const Delivery& job, const Limit& limit) {
    const auto deadline = Clock::now() + max_wait_for_pong;
    return acquire(limit, [&] {
        const bool expects_worker =
            count_idle(Time::min()) > 0 || (!limits_.contains(limit) && !busy_.empty());
        return !expects_worker || is_unwanted(job) || Clock::now() >= deadline;
    });
}

// Calls `gives_up` with the mutex. `limit` is that of the job's pool, or null for a notice.
Workers::WorkerPtr Workers::acquire(const Limit& limit, const std::function<bool()>& gives_up) {
    for (bool has_waited = false;; has_waited = true) {
        std::unique_lock lock(mutex_);
        const auto turn = turns_.emplace(has_waited ? turns_.begin() : turns_.end());
        const auto has_turn = [&] { return turn == turns_.begin() && !free_.empty(); };
        while (!has_turn() && !gives_up()) changed_.wait_for(lock, tick);
        auto worker = has_turn() && !(has_waited && gives_up()) ? free_.front() : nullptr;
        turns_.erase(turn);
        if (!turns_.empty()) changed_.notify_all();
        if (worker) {
            free_.pop_front();
            take(worker, limit);
        }
        report_usable();
        lock.unlock();
        if (!worker || answers(worker)) return worker;
    }
}

bool Workers::answers(const WorkerPtr& worker) try {
    if (worker->process->is_retiring()) throw ChannelClosed();
    const auto ready_since = std::exchange(worker->ready_since, std::nullopt);
    if (ready_since && Clock::now() - *ready_since < patience) return true;
    if (!worker->channel.try_send({{"type", "ping"}})) throw ChannelClosed();
    if (read_answer(*worker, patience)) return true;
    add(worker);
    return false;
} catch (const ChannelClosed&) {
    dismiss(*worker);
    remove(worker);
    return false;
}

// Closes the connection of a worker that was in use, and those of its process's free workers.
void Workers::remove(const WorkerPtr& worker) {
    worker->channel.interrupt();
    const std::lock_guard lock(mutex_);
    end_use(worker);
    remove_retiring();
    report_usable();
}

void Workers::make_free(WorkerPtr worker) {
    if (worker->process->is_retiring()) return remove(worker);
    const std::lock_guard lock(mutex_);
    if (is_closed_) return worker->channel.interrupt();
    end_use(worker);
    free_.push_back(std::move(worker));
    changed_.notify_all();
    report_usable();
}

void Workers::take(const WorkerPtr& worker, const Limit& limit) {
    if (limit)
        busy_.emplace(worker.get(), limit);
    else
        notified_.insert(worker.get());
    if (const auto found = limits_.find(limit); found != limits_.end()) ++found->second;
}

void Workers::end_use(const WorkerPtr& worker) {
    notified_.erase(worker.get());
    const auto use = busy_.extract(worker.get());
    if (!use) return;
    if (const auto found = limits_.find(use.mapped()); found != limits_.end()) --found->second;
}

void Workers::remove_retiring() {
    std::erase_if(free_, [](const WorkerPtr& worker) {
        const bool is_retiring = worker->process->is_retiring();
        if (is_retiring) worker->channel.interrupt();
        return is_retiring;
    });
}

// Counts the connected workers that have no job, except those that owe the answer to an older ping.
std::size_t Workers::count_idle(Time pinged_after) const {
    const auto stays = [](const Waiting& one) { return !one.worker->process->is_retiring(); };
    const auto may_answer = [&](const Waiting& one) {
        return one.worker->hello && one.since > pinged_after && stays(one);
    };
    return free_.size() + notified_.size() +
           static_cast<std::size_t>(
               std::ranges::count_if(reserved_, stays) +
               std::ranges::count_if(silent_, may_answer));
}

// Pools that share the command all count its idle workers. The broker releases the jobs of the one that comes late.
void Workers::report_usable() {
    const auto idle = count_idle(Clock::now() - max_usable_silence);
    for (const auto& [limit, busy] : limits_)
        limit->report(*this, is_down_ ? std::nullopt : std::optional(idle + busy));
}

// The job's own worker still has its value or its exception, so it waits for the notice.
void Workers::notify_when_settled(
    const WorkerPtr& worker, const std::optional<std::string>& payload, const Delivery& job,
    const JobSettings& settings, bool has_acked, bool has_timed_out) {
    const auto now = Clock::now();
    if (worker) worker->ready_since.reset(); // the notice will keep it busy
    if (const std::lock_guard lock(mutex_); worker) {
        end_use(worker);
        reserved_.push_back({worker, now});
        report_usable();
    }
    auto notify = [self = shared_from_this(), worker, now, payload, has_timed_out,
                   notice = describe_job(job, settings)](
                      std::optional<Outcome> outcome, const std::string& error) mutable {
        constexpr std::size_t max_error_bytes = 2'000; // so that try_send() cannot block
        notice["type"] = "settled";
        notice["outcome"] = outcome ? to_string(outcome->type()) : "";
        notice["timed_out"] = has_timed_out;
        notice["error"] = shortened(error, max_error_bytes);
        std::unique_lock lock(self->mutex_);
        const bool is_reserved = 0 < self->reserved_.remove_if([&](const Waiting& one) {
            return one.worker == worker && one.since == now;
        });
        if (is_reserved && !worker->process->is_retiring()) self->notified_.insert(worker.get());
        lock.unlock();
        const bool is_done = !outcome || (is_reserved && worker->channel.try_send(notice));
        if (is_reserved) self->make_free(worker);
        if (is_done) return;
        put_bytes(notice, "payload", payload.value_or(""));
        lock.lock();
        self->orphaned_notices_.push_back(std::move(notice));
        self->has_notice_.notify_one();
    };
    options_.settlements->expect(
        settings.table->description.name(), job.id(), has_acked, std::move(notify));
}

// The watcher ends the write if the worker does not read. The ping tells when it has read all.
void Workers::send_large_notice(const WorkerPtr& worker, const Json& notice) {
    std::unique_lock lock(mutex_);
    being_notified_ = Waiting{worker, Clock::now()};
    lock.unlock();
    worker->channel.send(notice);
    worker->channel.send({{"type", "ping"}});
    lock.lock();
    being_notified_.reset();
    lock.unlock();
    add(worker);
}

void Workers::send_orphaned_notices() {
    for (std::unique_lock lock(mutex_);; lock.lock()) {
        has_notice_.wait(lock, [&] { return is_closing_ || !orphaned_notices_.empty(); });
        if (orphaned_notices_.empty()) return;
        const auto notice = std::move(orphaned_notices_.front());
        orphaned_notices_.pop_front();
        lock.unlock();
        // A long job may occupy the only worker, so this waits for as long as the broker runs.
        const auto worker = acquire(nullptr, [&] { return Clock::now() >= give_up_at_; });
        try {
            if (!worker) throw ChannelClosed();
            send_large_notice(worker, notice);
        } catch (const ChannelClosed&) {
            if (worker) {
                dismiss(*worker);
                remove(worker);
            }
            options_.warn(fmt::format(
                "no resident process could be told how job {} was settled",
                printable(notice.at("id").get<std::string>())));
        }
    }
}

void Workers::close() {
    std::unique_lock lock(mutex_);
    if (std::exchange(is_closing_, true)) return;
    give_up_at_ = Clock::now() + max_wait_for_last_notices;
    has_notice_.notify_all();
    lock.unlock();
    notifier_.join();
    lock.lock();
    is_closed_ = true;
    for (const auto& worker : free_) worker->channel.interrupt();
    for (const auto* waiting : {&silent_, &reserved_}) {
        for (const auto& one : *waiting) one.worker->channel.interrupt();
    }
}

void Workers::watch(const std::stop_token& stop) {
    const std::stop_callback wake(stop, [this] { watcher_woken_.set(); });
    std::optional<Time> grace_ends_at;
    for (bool was_busy = false;;) {
        watcher_woken_.clear();
        if (stop.stop_requested()) return;
        const auto now = Clock::now();
        if (!grace_ends_at && options_.is_stopping()) grace_ends_at = now + options_.grace;
        const auto shutdown = !grace_ends_at         ? Shutdown::none
                              : now < *grace_ends_at ? Shutdown::within_grace
                                                     : Shutdown::after_grace;
        std::unique_lock lock(mutex_);
        for (auto* conversation : conversations_) conversation->watch(now, shutdown);
        watch_waiting_workers(now);
        std::vector<pollfd> events{{watcher_woken_.descriptor(), POLLIN, 0}};
        for (const auto& one : silent_)
            events.push_back({one.worker->channel.descriptor(), POLLIN, 0});
        // After a wake-up it stays for a tick, so that short jobs do not wake it one by one.
        const bool is_idle = is_watcher_idle_ =
            conversations_.empty() && !was_busy &&
            (silent_.empty() || now - silent_.back().since > max_usable_silence);
        lock.unlock();
        const auto timeout = is_idle ? 1'000ms : tick;
        was_busy = poll(
                       events.data(), static_cast<nfds_t>(events.size()),
                       static_cast<int>(timeout.count())) > 0;
    }
}

void Workers::watch_waiting_workers(Time now) {
    if (being_notified_ && now - being_notified_->since >= max_reservation)
        dismiss(*std::exchange(being_notified_, std::nullopt)->worker);
    const auto count = free_.size();
    silent_.remove_if([&](const Waiting& one) {
        try {
            if (now - one.since >= max_silence) one.worker->process->retire("it does not answer");
            if (one.worker->process->is_retiring()) throw ChannelClosed();
            const bool was_pinged = one.worker->hello.has_value();
            if (!read_answer(*one.worker, 0ms)) return false;
            if (was_pinged) one.worker->ready_since = now; // a waiting job need not ask again
            free_.push_back(one.worker);
        } catch (const ChannelClosed&) {
            dismiss(*one.worker);
        }
        return true;
    });
    reserved_.remove_if([&](const Waiting& one) {
        if (now - one.since >= max_reservation) free_.push_back(one.worker);
        return now - one.since >= max_reservation;
    });
    if (free_.size() > count) changed_.notify_all();
    remove_retiring();
    report_usable();
}

} // namespace rowq::handlers::resident
