// Spawns the process for a command.
#pragma once

#include "exec/run_command.hpp"
#include "file_descriptor.hpp"

namespace rowq::cli {

struct ChildProcess {
    pid_t process = -1; // also the session id
    Descriptor ended;   // a pidfd that becomes readable when the process exits
};

// Starts the command, which is killed if the calling thread exits. Throws std::system_error, or
// std::runtime_error if an environment variable is too long. `output` and `error_output`, if open,
// become the command's standard output and standard error.
[[nodiscard]] ChildProcess spawn(
    const Watchdog& watchdog, const Command& command, const Descriptor& output,
    const Descriptor& error_output);

} // namespace rowq::cli
