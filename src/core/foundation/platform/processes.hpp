// Starts shell commands, and finds out which processes they have started in turn.
#pragma once

#include "core/foundation/platform/descriptor.hpp"

#include <sys/types.h>

#include <string>
#include <vector>

namespace rowq::platform {

struct ShellCommand {
    std::string text;                     // for /bin/sh -c
    std::vector<std::string> environment; // all its variables, as NAME=VALUE
    std::string cwd = {};                 // empty: that of this process
    // Its standard streams. Negative: that of this process.
    int input = -1, output = -1, error_output = -1;
    // It inherits no descriptor from this number upwards. Not every library sets close-on-exec.
    int first_private_descriptor = STDERR_FILENO + 1;
    bool has_own_session = false; // otherwise it gets only a process group of its own
    // A pipe to which the new process writes its pid_t before it runs the command, which is not run
    // if that fails. So the reader knows of every command, whenever this process dies. Negative: none.
    int announce_to = -1;
};

struct Spawned {
    pid_t process = -1; // if positive, the caller must reap it, even after an error
    int error = 0;      // the errno of a command that has not been started
};

// Starts the command with no signal blocked, and with the default action for SIGPIPE, SIGXFSZ,
// SIGINT and SIGTERM. On Linux, its shell is killed if the calling thread ends. Thread safe.
//
// posix_spawn() would not do: it cannot announce the process, and only some C libraries let it
// change the directory or close descriptors.
[[nodiscard]] Spawned spawn(ShellCommand command);

// Becomes readable when the child exits. Empty unless the system is Linux 5.3 or newer.
[[nodiscard]] Descriptor exit_descriptor(pid_t child) noexcept;

// Omits zombies, and returns nothing if the processes cannot be listed.
[[nodiscard]] std::vector<pid_t> processes_in_session(pid_t session);

// The name of the process's program. Empty if it is unknown.
[[nodiscard]] std::string program_of(pid_t process);

// For the two variants:

// Runs `main` in a new process, which exits with its result. The process may share this one's memory
// until it calls exec, so `main` must neither allocate nor lock. Returns -1 and sets errno on failure.
[[nodiscard]] pid_t start_process(int (*main)(const void*), const void* argument) noexcept;
// Sets close-on-exec on all descriptors from `first` upwards, if one system call can do that.
[[nodiscard]] bool close_range_on_exec(int first) noexcept;

} // namespace rowq::platform
