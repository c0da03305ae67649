// Runs a shell command for a job, with the payload on standard input, and waits for it.
#pragma once

#include "handlers/exec/watchdog.hpp"

#include <rowq/log.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

namespace rowq::handlers {

// Lets another thread kill a running command.
struct KillSwitch {
    std::mutex mutex;
    pid_t session = 0; // 0 unless the command runs, so that a reused id is never signalled

    // Gives no process of the command the chance to react to the death of another.
    void kill();
};

struct Command {
    std::string shell_text;
    std::string input;
    // Environment variables that the command gets in addition to those of this process. One
    // without a value is removed.
    std::map<std::string, std::optional<std::string>> environment;
    std::string cwd;                  // empty: that of this process
    bool inherits_descriptors = true; // those that this process has inherited
    std::optional<std::chrono::milliseconds> timeout;
    bool stdout_to_stderr = false; // redirects standard output to standard error
    std::string line_prefix;       // begins each line that goes to standard error or to a terminal
    std::optional<LogLine> json_line; // instead wraps each line that goes to standard error
    // Gets the lines of standard error, and of standard output unless that is captured. Optional.
    std::function<void(std::string_view)> log;
    // Captures standard output until it is closed, up to this many bytes.
    std::optional<std::size_t> max_output;
    bool needs_all_output =
        false; // terminates a command that prints more, instead of discarding it
    KillSwitch* kill_switch = nullptr; // required
    // Refuses further calls of `rowq step` and `rowq job`, and returns whether a step still runs. Required.
    std::function<bool()> end_calls;
};

// How a command ended.
struct CommandResult {
    int exit_code = 0; // if it exited
    int signal = 0;    // if a signal ended it
    bool timed_out = false;
    bool terminated = false;
    bool output_too_long = false;
    bool output_failed = false; // the standard output of this process cannot be written
    std::string output;         // with Command::max_output
    std::string stderr_text;
};

// Returns a folder for temporary files.
[[nodiscard]] const char* writable_folder();

// Returns the process, whose id is also that of its session. The caller must unregister and reap it. An empty `output`
// is inherited. Throws std::runtime_error.
[[nodiscard]] pid_t start_command(
    const Watchdog& watchdog, const Command& command, const platform::Descriptor& output,
    const platform::Descriptor& error_output);

// Runs the command in a new process session. To terminate it, sends SIGTERM to the whole session
// and SIGKILL a few seconds later. Throws std::runtime_error if it cannot start. Thread safe.
// `should_terminate` is polled several times per second.
[[nodiscard]] CommandResult run_command(
    const Watchdog& watchdog, const Command& command,
    const std::function<bool()>& should_terminate);

} // namespace rowq::handlers
