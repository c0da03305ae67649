// Starts a command, waits for it, and terminates it on timeout or request.
#include "handlers/exec/run_command.hpp"

#include "core/foundation/platform/files.hpp"
#include "core/foundation/platform/processes.hpp"
#include "core/foundation/platform/system.hpp"
#include "handlers/exec/kill_session.hpp"
#include "handlers/exec/output_relay.hpp"

#include <poll.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <stdexcept>
#include <system_error>
#include <vector>

namespace rowq::handlers {

using namespace std::chrono_literals;

namespace {

constexpr auto kill_after = 3s;        // from SIGTERM to SIGKILL
constexpr auto check_interval = 100ms; // interval between timeout and termination checks

enum class ProcessState : std::uint8_t { running, succeeded, failed };

ProcessState state_of_process(pid_t process) {
    siginfo_t info{};
    waitid(P_PID, static_cast<id_t>(process), &info, WEXITED | WNOHANG | WNOWAIT);
    if (info.si_pid != process) return ProcessState::running;
    return info.si_status == 0 ? ProcessState::succeeded : ProcessState::failed;
}

// Returns this process's environment with the command's variables added, replaced or removed.
std::vector<std::string> merged_environment(const Command& command) {
    constexpr std::size_t max_variable = 131'072; // Linux's limit, including the name and NUL
    std::vector<std::string> merged;
    for (char** entry = platform::environment(); *entry != nullptr; ++entry) {
        const std::string_view text(*entry);
        if (!command.environment.contains(std::string(text.substr(0, text.find('=')))))
            merged.emplace_back(text);
    }
    for (const auto& [name, value] : command.environment) {
        if (value) merged.push_back(name + "=" + *value);
    }
    for (const auto& variable : merged) {
        if (variable.size() >= max_variable)
            throw std::runtime_error(
                "the job's " + variable.substr(0, variable.find('=')) +
                " is longer than the 128 KiB limit for an environment variable");
    }
    return merged;
}

// How long to wait before looking again whether a command has exited, if the system cannot report
// that. This delays a job by at most a tenth of its time.
std::chrono::milliseconds exit_check_interval(std::chrono::steady_clock::duration time_so_far) {
    const auto tenth = std::chrono::floor<std::chrono::milliseconds>(time_so_far / 10);
    return std::clamp(tenth, 1ms, check_interval);
}

// Closes the pipe at its end, or if output that is needed is too long.
void read_some_output(platform::Descriptor& pipe, const Command& command, CommandResult& end) {
    std::array<char, 16'384> buffer{};
    const auto size = ::read(pipe.get(), buffer.data(), buffer.size());
    if (size < 0) return;
    end.output_too_long |= end.output.size() + static_cast<std::size_t>(size) > command.max_output;
    if (size == 0 || (end.output_too_long && command.needs_all_output))
        pipe = platform::Descriptor();
    else if (!end.output_too_long)
        end.output.append(buffer.data(), static_cast<std::size_t>(size));
}

OutputRelay::Options relay_to_stderr(const Command& command, const char* stream) {
    OutputRelay::Options options{
        .prefix = command.line_prefix, .json_line = command.json_line, .log = command.log};
    if (options.json_line) options.json_line->fields.emplace_back("stream", stream);
    return options;
}

// Empty if the command can inherit standard output. What goes to a file or a pipe may be data, so it
// gets no prefix.
std::optional<OutputRelay::Options> relay_of_stdout(const Command& command) {
    if (command.stdout_to_stderr) return relay_to_stderr(command, "stdout");
    const auto prefix = isatty(STDOUT_FILENO) != 0 ? command.line_prefix : "";
    if (prefix.empty() && !command.log) return std::nullopt;
    return OutputRelay::Options{.to_stdout = true, .prefix = prefix, .log = command.log};
}

} // namespace

// A container with a read-only root usually still has /dev/shm.
const char* writable_folder() {
    const char* const chosen = std::getenv("TMPDIR");
    for (const char* folder : {chosen, "/tmp"}) {
        if (folder != nullptr && access(folder, W_OK | X_OK) == 0) return folder;
    }
    return "/dev/shm";
}

// The input is a file. A pipe would be unsafe: if the worker died while writing, the command would
// mistake the truncated payload for a complete one.
pid_t start_command(
    const Watchdog& watchdog, const Command& command, const platform::Descriptor& output,
    const platform::Descriptor& error_output) {
    const auto input = platform::read_only_file(command.input);
    if (!input)
        throw std::system_error(
            errno, std::generic_category(), "cannot store the payload for the command's stdin");
    const auto [process, error] = platform::spawn(
        {.text = command.shell_text,
         .environment = merged_environment(command),
         .cwd = command.cwd,
         .input = input.get(),
         .output = output.get(),
         .error_output = error_output.get(),
         .first_private_descriptor =
             command.inherits_descriptors ? watchdog.first_private_fd() : STDERR_FILENO + 1,
         .has_own_session = true,
         .announce_to = watchdog.pipe()});
    if (error == 0) return process;
    if (process > 0) {
        watchdog.unregister(process);
        waitpid(process, nullptr, 0);
    }
    throw std::system_error(
        error, std::generic_category(),
        "a command cannot be started" + (command.cwd.empty() ? "" : " in " + command.cwd));
}

void KillSwitch::kill() {
    const std::lock_guard lock(mutex);
    if (session == 0) return;
    ::kill(-session, SIGSTOP);
    signal_session(session, SIGSTOP);
    kill_session(session);
}

CommandResult run_command(
    const Watchdog& watchdog, const Command& command,
    const std::function<bool()>& should_terminate) {
    using Clock = std::chrono::steady_clock;
    OutputRelay stderr_relay(relay_to_stderr(command, "stderr"));
    std::optional<OutputRelay> stdout_relay;
    CommandResult end;
    platform::Descriptor captured, output;
    if (command.max_output) {
        end.output.reserve(*command.max_output); // nothing may throw while the command runs
        auto pipe = platform::open_pipe("a command cannot be started");
        captured = std::move(pipe.read_end);
        output = std::move(pipe.write_end);
    } else if (auto options = relay_of_stdout(command)) {
        output = stdout_relay.emplace(std::move(*options)).take_input();
    }
    std::unique_lock switch_lock(command.kill_switch->mutex);
    const pid_t process = start_command(watchdog, command, output, stderr_relay.take_input());
    command.kill_switch->session = process;
    switch_lock.unlock();
    output = platform::Descriptor();
    const auto ended = platform::exit_descriptor(process);
    const auto started = Clock::now();
    const auto is_overdue = [&] {
        return command.timeout && Clock::now() - started >= *command.timeout;
    };
    std::optional<Clock::time_point> kill_at;
    for (;;) {
        const auto state = state_of_process(process);
        const bool runs = state == ProcessState::running;
        // A background process, such as tee, may still be writing the result.
        const bool has_ended = !runs && (!captured || kill_at || state == ProcessState::failed);
        if (has_ended && !kill_at && !command.end_calls()) break;
        // SIGTERM usually ends the shell at once, while the programs that it has started clean up.
        if (has_ended && kill_at &&
            (Clock::now() >= *kill_at || platform::processes_in_session(process).empty()))
            break;
        std::array<pollfd, 2> events{
            {{runs ? ended.get() : -1, POLLIN, 0}, {captured.get(), POLLIN, 0}}};
        const auto timeout = ended ? check_interval : exit_check_interval(Clock::now() - started);
        poll(events.data(), events.size(), static_cast<int>(timeout.count()));
        if (events[0].revents != 0) continue;
        if (events[1].revents != 0) read_some_output(captured, command, end);
        const auto now = Clock::now();
        end.timed_out = end.timed_out || is_overdue();
        end.terminated = end.terminated || should_terminate();
        if (!kill_at && (end.timed_out || end.terminated ||
                         (end.output_too_long && command.needs_all_output))) {
            command.end_calls(); // a script that traps the signal must start no further step
            signal_session(process, SIGTERM);
            kill_at = now + kill_after;
        }
        if (kill_at && now >= *kill_at) kill_session(process);
    }
    if (kill_at) kill_session(process); // kill any children that survived SIGTERM
    switch_lock.lock();
    command.kill_switch->session = 0;
    switch_lock.unlock();
    watchdog.unregister(process);
    int status = 0;
    waitpid(process, &status, 0);
    if (WIFEXITED(status)) end.exit_code = WEXITSTATUS(status);
    if (WIFSIGNALED(status)) end.signal = WTERMSIG(status);
    const auto give_up = [&] { return is_overdue() || should_terminate(); };
    // The command cannot know that its output was lost, so its job must not count as done.
    using enum OutputRelay::Status;
    const auto relayed = stdout_relay ? stdout_relay->finish(give_up).status : passed_on;
    end.output_failed = relayed == failed;
    if (relayed == abandoned && !command.stdout_to_stderr)
        (is_overdue() ? end.timed_out : end.terminated) = true;
    end.stderr_text = stderr_relay.finish(give_up).text;
    return end;
}

} // namespace rowq::handlers
