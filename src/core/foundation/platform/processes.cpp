// What both variants share of processes.hpp.
#include "core/foundation/platform/processes.hpp"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <system_error>

namespace rowq::platform {

namespace {

// Everything that the new process needs, because it must not allocate.
struct ChildSetup {
    const ShellCommand& command;
    char* const* arguments;
    char* const* environment;
    int errors; // a pipe that takes the errno of a failure
};

bool announce_self(int pipe) {
    const pid_t self = getpid();
    return pipe < 0 || write(pipe, &self, sizeof self) == sizeof self;
}

bool redirect(int descriptor, int stream) {
    if (descriptor < 0) return true;
    return (descriptor == stream ? fcntl(stream, F_SETFD, 0) : dup2(descriptor, stream)) >= 0;
}

void close_on_exec_from(int first) {
    if (close_range_on_exec(first)) return;
    for (int number = end_of_descriptors() - 1; number >= first; --number)
        fcntl(number, F_SETFD, FD_CLOEXEC);
}

// The parent's handlers must be gone before any signal is unblocked, because they would act on its memory.
void reset_signals() {
    for (int signal = 1; signal < NSIG; ++signal) {
        struct sigaction action {};
        if (sigaction(signal, nullptr, &action) != 0 || action.sa_handler == SIG_DFL) continue;
        const bool is_reset_if_ignored =
            signal == SIGPIPE || signal == SIGXFSZ || signal == SIGINT || signal == SIGTERM;
        if (action.sa_handler != SIG_IGN || is_reset_if_ignored) std::signal(signal, SIG_DFL);
    }
    sigset_t none;
    sigemptyset(&none);
    pthread_sigmask(SIG_SETMASK, &none, nullptr);
}

// Returns only on failure.
int run_in_child(const void* argument) {
    const auto& [command, arguments, environment, errors] =
        *static_cast<const ChildSetup*>(argument);
    if ((command.has_own_session ? setsid() : setpgid(0, 0)) >= 0 &&
        announce_self(command.announce_to) && redirect(command.input, STDIN_FILENO) &&
        redirect(command.output, STDOUT_FILENO) && redirect(command.error_output, STDERR_FILENO) &&
        (command.cwd.empty() || chdir(command.cwd.c_str()) == 0)) {
        close_on_exec_from(command.first_private_descriptor);
        reset_signals();
        execve("/bin/sh", arguments, environment);
    }
    const int error = errno;
    [[maybe_unused]] const auto written = write(errors, &error, sizeof error);
    return 127;
}

// Returns the child's errno, or 0 once its exec has closed the pipe. The wait is limited, because a
// process that the application has forked meanwhile may keep the pipe open.
int wait_for_exec(const Descriptor& errors) {
    pollfd reported{errors.get(), POLLIN, 0};
    while (poll(&reported, 1, 10'000) < 0 && errno == EINTR) {
    }
    int error = 0;
    return reported.revents != 0 && read(errors.get(), &error, sizeof error) > 0 ? error : 0;
}

} // namespace

Spawned spawn(ShellCommand command) try {
    std::string shell = "sh", option = "-c";
    const std::array<char*, 4> arguments{shell.data(), option.data(), command.text.data(), nullptr};
    std::vector<char*> environment;
    for (auto& variable : command.environment) environment.push_back(variable.data());
    environment.push_back(nullptr);
    Pipe errors = open_pipe("");
    const ChildSetup setup{command, arguments.data(), environment.data(), errors.write_end.get()};

    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    const pid_t process = start_process(run_in_child, &setup);
    const int error = errno;
    pthread_sigmask(SIG_SETMASK, &before, nullptr);

    errors.write_end = Descriptor();
    return {process, process < 0 ? error : wait_for_exec(errors.read_end)};
} catch (const std::system_error& error) {
    return {.error = error.code().value()};
}

} // namespace rowq::platform
