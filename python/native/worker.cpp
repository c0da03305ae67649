#include "worker.hpp"

#include "core/foundation/platform/threads.hpp"
#include "handlers/resident/worker_pools.hpp"

#include <rowq/internal/background.hpp>
#include <rowq/internal/worker_limit.hpp>

#include <fcntl.h>
#include <sys/socket.h>

#include <array>
#include <future>

namespace rowq::python {

using namespace std::chrono_literals;
namespace resident = handlers::resident;

namespace {

// The program that embeds the worker. rowq never ends it, so a task that does not stop keeps its job.
class HostProcess final : public resident::Process {
public:
    explicit HostProcess(std::shared_ptr<LogBuffer> log) : log_(std::move(log)) {}

    void note_hello(const resident::Hello&) override {}
    bool begin_job() override { return true; }
    void end_job(pid_t) override {}
    void retire(const std::string&) override {}
    [[nodiscard]] bool is_retiring() const override { return false; }
    void send_signal(pid_t, int) override {}
    bool kill(const std::string& reason) override {
        log_->add(
            {LogLevel::warning,
             reason +
                 ", and keeps its worker: let the task check stop_requested, or run it with rowq-worker"});
        return false;
    }
    // A connection closes only when the interpreter has ended, and that is not its job's fault.
    Ending wait_for_end() override { return {.was_killed = true, .how = "has exited"}; }

private:
    const std::shared_ptr<LogBuffer> log_;
};

// Another worker must not get the job of a thread that still runs, however long that takes.
std::shared_ptr<Broker> broker_without_deadline(const Engine& engine) {
    if (engine.test_broker()) return engine.test_broker();
    return std::make_shared<Broker>(
        engine.url(), engine.broker_options().grace(std::chrono::years(1)));
}

} // namespace

Worker::Worker(std::shared_ptr<Engine> engine, const Config& config, bool drains)
    : grace(config.grace.value_or(resident::default_grace)),
      engine_(std::move(engine)),
      start_line_(resident::describe_start(engine_->url(), config.subscriptions)),
      workers_(std::make_shared<resident::Workers>(resident::Workers::Options{
          grace, [flag = is_stopping_] { return flag->load(); }, engine_->settlements,
          [log = engine_->log](const std::string& text) {
              log->add({LogLevel::warning, text});
          }})),
      broker_(broker_without_deadline(*engine_)) {
    std::map<resident::PoolKey, std::shared_ptr<resident::ClaimLimit>> limits;
    for (const auto& entry : config.subscriptions) {
        auto& limit = limits[resident::pool_of(entry)];
        if (!limit)
            limit = std::make_shared<resident::ClaimLimit>(resident::pool_size_of(entry), false);
        workers_->report_to(limit);
        subscribe(entry, limit, drains);
    }
    for (const auto& entry : config.limits) broker_->limit(engine_->table(), entry.limit);
    for (const auto& entry : config.schedules) {
        if (!engine_->test_broker()) broker_->schedule(engine_->table(), entry.schedule);
    }
}

void Worker::subscribe(
    const Config::Subscription& entry, const std::shared_ptr<resident::ClaimLimit>& limit,
    bool drains) {
    const auto table = std::make_shared<resident::JobTable>(*broker_, engine_->table());
    Kinds kinds;
    for (const auto& kind : entry.kinds)
        resident::without_timeout(kind).apply_to(
            kinds.add(kind.name, workers_->handler(kind.name, kind, table, limit)));
    const auto subscription = resident::without_timeout(entry).apply_to(
        broker_->subscribe(engine_->table(), entry.queue, kinds));
    subscription.drain(drains);
    limit->apply_to(worker_limit_of(*broker_, subscription));
    if (engine_->test_broker())
        subscription.readiness_check([this] { wait_while_suspended(); }, false);
}

std::vector<platform::Descriptor> Worker::start(std::size_t workers) {
    const auto process = std::make_shared<HostProcess>(engine_->log);
    std::vector<platform::Descriptor> theirs;
    std::vector<std::shared_ptr<resident::Worker>> ours;
    while (ours.size() < workers) {
        std::array<int, 2> ends{};
        if (socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) != 0)
            throw Error(
                ErrorCode::invalid_config,
                "each worker needs two file descriptors: lower workers, or raise the limit (ulimit -n)");
        for (const int end : ends) fcntl(end, F_SETFD, FD_CLOEXEC);
        theirs.emplace_back(ends[0]);
        ours.push_back(
            std::make_shared<resident::Worker>(platform::Descriptor(ends[1]), process, 0));
    }
    broker_->start();
    if (!engine_->test_broker()) engine_->log->add({LogLevel::info, start_line_});
    engine_->share_pool_of(*broker_);
    for (const auto& worker : ours) workers_->add(worker);
    const std::lock_guard lock(mutex_);
    connections_ = std::move(ours);
    return theirs;
}

void Worker::wait() {
    wait_until_stopped(*broker_);
    engine_->leave_pool_of(*broker_);
    workers_->close();
}

void Worker::request_stop() {
    engine_->leave_pool_of(*broker_);
    broker_->request_stop();
    *is_stopping_ = true;
}

void Worker::abandon() {
    request_stop();
    std::unique_lock lock(mutex_);
    for (const auto& worker : connections_) worker->channel.interrupt();
    lock.unlock();
    std::packaged_task<void()> stop([this] { broker_->stop(); });
    const auto stopped = stop.get_future();
    const auto thread = platform::start_thread("rowq-stop", std::move(stop));
    if (stopped.wait_for(5s) != std::future_status::ready) broker_->abort_database_calls();
}

void Worker::set_suspended(bool suspended) {
    const std::lock_guard lock(mutex_);
    is_suspended_ = suspended;
    resumed_.notify_all();
}

void Worker::wait_while_suspended() {
    for (bool is_resumed = false;
         !is_resumed && broker_->health().state != Health::State::stopping;) {
        std::unique_lock lock(mutex_);
        is_resumed = resumed_.wait_for(lock, 10ms, [&] { return !is_suspended_; });
    }
}

} // namespace rowq::python
