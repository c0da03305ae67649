#include "handlers/supervisor/child_process.hpp"

#include "core/foundation/platform/memory.hpp"
#include "core/foundation/platform/processes.hpp"
#include "core/foundation/platform/sockets.hpp"
#include "handlers/exec/kill_session.hpp"

#include <fmt/format.h>
#include <sys/wait.h>

#include <cerrno>
#include <csignal>
#include <cstring>

namespace rowq::handlers::resident {

namespace {

constexpr std::size_t kept_output_bytes = 2'000;

// A shell that waits for its command reports a signal as 128 plus its number.
Process::Ending ending_of(int status) {
    const int code = WIFEXITED(status) ? WEXITSTATUS(status) : 0;
    const int signal = WIFSIGNALED(status)        ? WTERMSIG(status)
                       : code > 128 && code < 160 ? code - 128
                                                  : 0;
    Process::Ending ending{.was_terminated = signal == SIGTERM || signal == SIGINT};
    const auto by_signal = fmt::format("signal {} ({})", signal, strsignal(signal));
    if (WIFSIGNALED(status))
        ending.how = "was killed by " + by_signal;
    else
        ending.how = fmt::format(
            "has exited with status {}{}", code, signal != 0 ? ", as after " + by_signal : "");
    return ending;
}

} // namespace

ChildProcess::ChildProcess(
    const Watchdog& watchdog, const ResidentCommand& resident, std::size_t worker_count,
    std::shared_ptr<const platform::PollableFlag> changed)
    : workers(worker_count),
      watchdog_(watchdog),
      max_jobs_(resident.max_jobs),
      max_memory_(resident.max_memory),
      changed_(std::move(changed)),
      listener_(std::in_place, writable_folder()),
      stdout_relay_(relay_options(!resident.command.stdout_to_stderr)),
      stderr_relay_(relay_options(false)) {
    auto command = resident.command;
    command.environment[worker_socket_variable] = listener_->path();
    command.environment["ROWQ_WORKERS"] = std::to_string(workers);
    command.inherits_descriptors = false;
    pid_ = start_command(watchdog, command, stdout_relay_.take_input(), stderr_relay_.take_input());
    exited_ = platform::exit_descriptor(pid_);
}

OutputRelay::Options ChildProcess::relay_options(bool to_stdout) {
    const auto keep = [this](std::string_view lines) {
        const std::lock_guard lock(mutex_);
        last_output_ += lines.substr(lines.size() - std::min(lines.size(), kept_output_bytes));
        last_output_.erase(
            0, last_output_.size() - std::min(last_output_.size(), kept_output_bytes));
    };
    return {.to_stdout = to_stdout, .log = keep};
}

void ChildProcess::note_hello(const Hello& hello) {
    const std::lock_guard lock(mutex_);
    if (!state_.hello) state_.hello = hello;
    changed_->set();
}

bool ChildProcess::begin_job() {
    const std::lock_guard lock(mutex_);
    if (state_.retired_at) return false;
    if (++state_.running_jobs == 1) last_output_.clear(); // it is not about this job
    if (++state_.jobs == max_jobs_) retire_locked("it has begun its maximum number of jobs");
    return true;
}

void ChildProcess::end_job(pid_t member) {
    const auto used = max_memory_ > 0 ? platform::resident_bytes(member) : 0;
    const std::lock_guard lock(mutex_);
    --state_.running_jobs;
    if (state_.retired_at)
        state_.retired_at = Clock::now();
    else if (used > max_memory_)
        retire_locked(fmt::format(
            "it uses {} MB of memory, and its limit is {} MB", used / 1'000'000,
            max_memory_ / 1'000'000));
}

void ChildProcess::retire(const std::string& reason) {
    const std::lock_guard lock(mutex_);
    retire_locked(reason);
}

void ChildProcess::retire_locked(const std::string& reason) {
    if (state_.retired_at) return;
    state_.retired_at = Clock::now();
    state_.reason = reason;
    changed_->set();
}

bool ChildProcess::is_retiring() const {
    const std::lock_guard lock(mutex_);
    return state_.retired_at.has_value();
}

void ChildProcess::send_signal(pid_t member, int signal) {
    const std::lock_guard lock(mutex_);
    if (!has_exited_ && member > 0 && getsid(member) == pid_) ::kill(member, signal);
}

bool ChildProcess::kill(const std::string& reason) {
    const std::lock_guard lock(mutex_);
    if (has_exited_ || state_.was_killed) return false;
    retire_locked(reason);
    state_.reason = reason;
    state_.was_killed = true;
    ::kill(-pid_, SIGKILL);
    return true;
}

Process::Ending ChildProcess::wait_for_end() {
    std::unique_lock lock(mutex_);
    ended_.wait(lock, [&] { return ending_.has_value(); });
    return *ending_;
}

ChildProcess::State ChildProcess::state() const {
    const std::lock_guard lock(mutex_);
    return state_;
}

std::shared_ptr<Worker> ChildProcess::accept() {
    if (!listener_) return nullptr;
    auto accepted = platform::accept_connection(listener());
    if (!accepted && (errno == EMFILE || errno == ENFILE))
        kill("rowq has no file descriptor for its connection; raise the limit (ulimit -n)");
    const auto peer = accepted ? platform::local_peer(accepted.get()) : std::nullopt;
    if (!peer || peer->user != geteuid()) return nullptr;
    if (getsid(peer->process) != pid_) {
        kill("its handler runs in another session or container, where rowq could not stop it");
        return nullptr;
    }
    auto worker = std::make_shared<Worker>(std::move(accepted), shared_from_this(), peer->process);
    connections_.push_back(worker);
    if (connections_.size() == workers) listener_.reset();
    return worker;
}

std::optional<Process::Ending> ChildProcess::reap() {
    siginfo_t info{};
    waitid(P_PID, static_cast<id_t>(pid_), &info, WEXITED | WNOHANG | WNOWAIT);
    if (info.si_pid != pid_) return std::nullopt;
    std::unique_lock lock(mutex_);
    has_exited_ = true;
    retire_locked("");
    lock.unlock();

    kill_session(pid_);
    watchdog_.unregister(pid_);
    int status = 0;
    waitpid(pid_, &status, 0);
    listener_.reset();
    for (auto* relay : {&stdout_relay_, &stderr_relay_})
        static_cast<void>(relay->finish([] { return true; }));

    auto ending = ending_of(status);
    lock.lock();
    // It may have died by itself just before the kill.
    ending.was_killed = state_.was_killed && WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL;
    if (ending.was_killed) ending.how = "was killed, because " + state_.reason;
    ending.last_output = last_output_.substr(0, last_output_.find_last_not_of(" \t\r\n") + 1);
    ending_ = ending;
    ended_.notify_all();
    // A process that has left the session may still have the other ends open.
    for (const auto& connection : connections_) {
        if (const auto worker = connection.lock()) worker->channel.interrupt();
    }
    return ending;
}

} // namespace rowq::handlers::resident
