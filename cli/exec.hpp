// Runs a shell command for a job, with the payload on standard input, and waits for it.
#pragma once

#include "keeper.hpp"

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace rowq::cli {

struct Command {
    std::string shell_text;
    std::string input;
    // Added to the inherited variables.
    std::vector<std::pair<std::string, std::string>> environment;
    std::optional<std::chrono::milliseconds> timeout;
    bool output_to_errors = false; // redirects standard output to standard error
};

// How a command ended.
struct CommandEnd {
    int exit_code = 0; // if it exited
    int signal = 0;    // if a signal ended it
    bool timed_out = false;
    bool terminated = false;
};

// Whether a running command should be terminated. Polled several times per second.
enum class Urgency { none, end };

// Runs the command in a new process session. To terminate it, sends SIGTERM to the whole session
// and SIGKILL a few seconds later. Throws std::runtime_error if it cannot start. Thread safe.
[[nodiscard]] CommandEnd run_command(
    const CommandKeeper& keeper, const Command& command, const std::function<Urgency()>& urgency);

} // namespace rowq::cli
