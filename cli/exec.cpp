// Starts a command, waits for it, and terminates it on timeout or request.
#include "exec.hpp"

#include "session.hpp"
#include "start.hpp"

#include <poll.h>
#include <sys/wait.h>

#include <csignal>

namespace rowq::cli {

using namespace std::chrono_literals;

namespace {

constexpr auto kill_after = 3s;       // from SIGTERM to SIGKILL
constexpr auto between_looks = 100ms; // interval between timeout and urgency checks

bool has_ended(pid_t process) {
    siginfo_t info{};
    waitid(P_PID, static_cast<id_t>(process), &info, WEXITED | WNOHANG | WNOWAIT);
    return info.si_pid == process;
}

} // namespace

CommandEnd run_command(
    const CommandKeeper& keeper, const Command& command, const std::function<Urgency()>& urgency) {
    using Clock = std::chrono::steady_clock;
    const auto [process, ended] = start(keeper, command);
    const auto started = Clock::now();
    CommandEnd end;
    std::optional<Clock::time_point> kill_at;
    while (!has_ended(process)) {
        pollfd wait{ended.get(), POLLIN, 0};
        if (poll(&wait, 1, static_cast<int>(between_looks.count())) > 0) continue;
        const auto now = Clock::now();
        end.timed_out = end.timed_out || (command.timeout && now - started >= *command.timeout);
        end.terminated = end.terminated || urgency() == Urgency::end;
        if (!kill_at && (end.timed_out || end.terminated)) {
            signal_session(process, SIGTERM);
            kill_at = now + kill_after;
        }
        if (kill_at && now >= *kill_at) end_session(process);
    }
    if (kill_at) end_session(process); // kill any children that survived SIGTERM
    keeper.ended(process);
    int status = 0;
    waitpid(process, &status, 0);
    if (WIFEXITED(status)) end.exit_code = WEXITSTATUS(status);
    if (WIFSIGNALED(status)) end.signal = WTERMSIG(status);
    return end;
}

} // namespace rowq::cli
