// Starts a command, waits for it, and terminates it on timeout or request.
#include "exec/run_command.hpp"

#include "exec/kill_session.hpp"
#include "exec/spawn.hpp"
#include "exec/stderr_relay.hpp"

#include <poll.h>
#include <sys/wait.h>

#include <csignal>

namespace rowq::cli {

using namespace std::chrono_literals;

namespace {

constexpr auto kill_after = 3s;        // from SIGTERM to SIGKILL
constexpr auto check_interval = 100ms; // interval between timeout and termination checks

bool has_ended(pid_t process) {
    siginfo_t info{};
    waitid(P_PID, static_cast<id_t>(process), &info, WEXITED | WNOHANG | WNOWAIT);
    return info.si_pid == process;
}

} // namespace

CommandResult run_command(
    const Watchdog& watchdog, const Command& command,
    const std::function<bool()>& should_terminate) {
    using Clock = std::chrono::steady_clock;
    std::optional<StderrRelay> relay, stdout_relay;
    if (command.captures_stderr || command.json_line) relay.emplace(command.json_line);
    if (command.stdout_to_stderr && command.json_line)
        stdout_relay.emplace(command.json_line, "stdout");
    const auto [process, ended] = spawn(
        watchdog, command, stdout_relay ? stdout_relay->take_input() : Descriptor(),
        relay ? relay->take_input() : Descriptor());
    const auto started = Clock::now();
    const auto is_overdue = [&] {
        return command.timeout && Clock::now() - started >= *command.timeout;
    };
    CommandResult end;
    std::optional<Clock::time_point> kill_at;
    while (!has_ended(process)) {
        pollfd wait{ended.get(), POLLIN, 0};
        if (poll(&wait, 1, static_cast<int>(check_interval.count())) > 0) continue;
        const auto now = Clock::now();
        end.timed_out = end.timed_out || is_overdue();
        end.terminated = end.terminated || should_terminate();
        if (!kill_at && (end.timed_out || end.terminated)) {
            signal_session(process, SIGTERM);
            kill_at = now + kill_after;
        }
        if (kill_at && now >= *kill_at) kill_session(process);
    }
    if (kill_at) kill_session(process); // kill any children that survived SIGTERM
    watchdog.unregister(process);
    int status = 0;
    waitpid(process, &status, 0);
    if (WIFEXITED(status)) end.exit_code = WEXITSTATUS(status);
    if (WIFSIGNALED(status)) end.signal = WTERMSIG(status);
    const auto give_up = [&] { return is_overdue() || should_terminate(); };
    if (stdout_relay) static_cast<void>(stdout_relay->finish(give_up));
    if (relay) end.stderr_text = relay->finish(give_up);
    return end;
}

} // namespace rowq::cli
