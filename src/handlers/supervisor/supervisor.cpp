#include "handlers/supervisor/supervisor.hpp"

#include "core/foundation/platform/threads.hpp"

#include <fmt/format.h>
#include <poll.h>

namespace rowq::handlers::resident {

using namespace std::chrono_literals;

namespace {

constexpr auto max_exit_time = 15s; // from the end of a retiring process's last job
constexpr auto first_backoff = 100ms, max_backoff = 10'000ms;
// A process that ends sooner without having had a job has failed to start. One that has not connected by then is reported.
constexpr auto start_time = 10s;
constexpr auto max_start_time = 5min;

} // namespace

Supervisor::Supervisor(
    const Watchdog& watchdog, ResidentCommand command, Workers::Options options, Log log)
    : workers(std::make_shared<Workers>(std::move(options))),
      watchdog_(watchdog),
      command_(std::move(command)),
      log_(std::move(log)) {
    for (std::size_t i = 0; i < command_.processes; ++i)
        vacancies_.push_back((command_.workers + i) / command_.processes);
    thread_ = platform::start_thread(
        "rowq-supervisor", [this](const std::stop_token& stop) { run(stop); });
}

Supervisor::~Supervisor() { workers->close(); }

Hello Supervisor::wait_for_hello() {
    auto& state = *published_;
    std::unique_lock lock(state.mutex);
    state.changed.wait(lock, [&] { return state.first_hello || !state.problem.empty(); });
    if (!state.first_hello) throw std::runtime_error(state.problem);
    return *state.first_hello;
}

std::function<std::string()> Supervisor::problem_reader() const {
    return [state = published_] {
        const std::lock_guard lock(state->mutex);
        return state->problem;
    };
}

void Supervisor::run(const std::stop_token& stop) {
    const std::stop_callback wake(stop, [this] { changed_->set(); });
    for (;; wait_for_change()) {
        changed_->clear();
        const bool is_stopping = stop.stop_requested();
        children_.remove_if([&](Child& child) { return look_after(child, is_stopping); });
        if (is_stopping && children_.empty()) return;
        if (!is_stopping) start_processes();
        publish_state();
    }
}

// Until a process has worked, only one is started, so that a mistake in the command is printed once.
void Supervisor::start_processes() {
    while (!vacancies_.empty() && Clock::now() >= next_start_) try {
            if (!has_worked_ && (!children_.empty() || failed_starts_ > 0)) return;
            children_.push_back(
                {std::make_shared<ChildProcess>(watchdog_, command_, vacancies_.back(), changed_)});
            vacancies_.pop_back();
        } catch (const std::exception& error) {
            note_failed_start(error.what());
            if (has_worked_) log_(LogLevel::error, error.what());
        }
}

bool Supervisor::look_after(Child& child, bool is_stopping) {
    auto& process = *child.process;
    while (auto worker = process.accept()) workers->add(std::move(worker));
    if (is_stopping) process.retire("");
    const auto ending = process.reap();
    const auto state = process.state();
    has_worked_ |= state.hello.has_value();
    if (state.hello && !ending && !std::exchange(child.has_said_hello, true)) last_failure_.clear();
    const auto age = Clock::now() - process.started_at;
    if (!state.hello && !ending && age >= start_time) note_slow_start(child, age);
    if (state.hello && (state.jobs > 0 || age >= start_time) &&
        !std::exchange(child.has_proved_itself, true))
        failed_starts_ = 0;
    if (!state.retired_at) return false;

    const auto log = [&](LogLevel level, const std::string& what) {
        if (has_worked_ && !is_stopping)
            log_(level, fmt::format("resident process {} {}", process.pid(), what));
    };
    // If it has merely closed a connection, it may be about to fail, and its successor would do so at once.
    const bool is_replaced = ending || !state.reason.empty() || state.jobs > 0;
    if (is_replaced && !std::exchange(child.has_successor, true)) {
        vacancies_.push_back(process.workers);
        if (!state.reason.empty() && !state.was_killed)
            log(LogLevel::info, "is replaced, because " + state.reason);
    }
    if (!ending) {
        const bool is_overdue =
            state.running_jobs == 0 && Clock::now() - *state.retired_at >= max_exit_time;
        if (is_overdue || (is_stopping && !state.hello))
            process.kill("it did not exit when its connections were closed");
        return false;
    }
    if (ending->was_killed || state.reason.empty()) log(LogLevel::warning, ending->how);
    if (!child.has_proved_itself)
        note_failed_start(
            fmt::format("a resident process has failed to start: it {}", ending->how));
    return true;
}

void Supervisor::note_slow_start(Child& child, Clock::duration age) {
    if (age >= max_start_time) child.process->kill("it has not connected within 5 minutes");
    if (std::exchange(child.is_slow, true)) return;
    const auto text = fmt::format(
        "resident process {} has not connected yet: it is still loading, or has no client of the handler protocol",
        child.process->pid());
    log_(LogLevel::warning, text);
    if (has_worked_) last_failure_ = text;
}

// Processes that fail together count once.
void Supervisor::note_failed_start(const std::string& failure) {
    last_failure_ = failure;
    if (Clock::now() < next_start_) return;
    next_start_ =
        Clock::now() + std::min(first_backoff * (1 << std::min(failed_starts_, 10)), max_backoff);
    ++failed_starts_;
}

void Supervisor::publish_state() {
    std::optional<Hello> hello;
    for (const auto& child : children_) {
        if (auto state = child.process->state(); !hello && !state.retired_at)
            hello = std::move(state.hello);
    }
    const std::lock_guard lock(published_->mutex);
    published_->problem = hello ? "" : last_failure_;
    workers->update(!published_->problem.empty());
    if (!published_->first_hello) published_->first_hello = std::move(hello);
    published_->changed.notify_all();
}

void Supervisor::wait_for_change() const {
    std::vector<pollfd> events{{changed_->descriptor(), POLLIN, 0}};
    bool must_poll = !vacancies_.empty();
    for (const auto& child : children_) {
        const auto& process = child.process;
        events.push_back({process->listener(), POLLIN, 0});
        events.push_back({process->exit_descriptor(), POLLIN, 0});
        must_poll |=
            process->exit_descriptor() < 0 || process->is_retiring() || !child.has_said_hello;
    }
    poll(events.data(), static_cast<nfds_t>(events.size()), must_poll ? 50 : -1);
}

} // namespace rowq::handlers::resident
