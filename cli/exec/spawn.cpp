// Spawns commands like vfork(): the child shares our memory until exec. Forking a process with many
// threads and buffers would cost more than most commands do.
#include "exec/spawn.hpp"

#include "exec/input_file.hpp"

#include <sched.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <stdexcept>
#include <string_view>
#include <system_error>

extern char** environ; // NOLINT: POSIX declares it so

#if defined(__SANITIZE_THREAD__)
// An alias of clone() that ThreadSanitizer does not intercept. It would treat clone() as a fork and
// ignore this thread's synchronization from then on.
extern "C" int __clone(int (*)(void*), void*, int, void*, ...); // NOLINT: the C library's
constexpr auto clone_process = __clone;
#else
constexpr auto clone_process = clone;
#endif

namespace rowq::cli {

namespace {

constexpr std::size_t max_variable = 131'072; // MAX_ARG_STRLEN, including the name and NUL

// Blocks all signals on this thread for the object's lifetime.
class SignalBlocker {
public:
    SignalBlocker() noexcept {
        sigset_t all;
        sigfillset(&all);
        pthread_sigmask(SIG_SETMASK, &all, &previous_);
    }
    ~SignalBlocker() { pthread_sigmask(SIG_SETMASK, &previous_, nullptr); }
    SignalBlocker(const SignalBlocker&) = delete;
    SignalBlocker& operator=(const SignalBlocker&) = delete;

private:
    sigset_t previous_{};
};

// The arguments for the child process, which writes only `error`.
struct ChildSetup {
    char* const* arguments;
    char* const* environment;
    int input;
    int error_output; // negative: inherit standard error
    int output;       // negative: inherit standard output
    const char* cwd;  // null: inherit it
    int watchdog;
    unsigned first_private_fd; // the first descriptor to close on exec
    pid_t parent;
    int error = 0; // errno if the command could not be started
};

// The child's entry point. It shares the parent's memory, so it must not allocate or lock. It uses
// raw system calls because sanitizers would attribute libc calls to the parent. Signals stay
// blocked until the parent's handlers have been reset.
__attribute__((no_sanitize("address"), no_sanitize("thread"), no_sanitize("undefined"))) int
child_main(void* given) {
    ChildSetup& setup = *static_cast<ChildSetup*>(given);
    const auto self = static_cast<pid_t>(syscall(SYS_getpid));
    syscall(SYS_setsid);
    syscall(SYS_prctl, PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0);
    // Register with the watchdog, or fail: an unregistered command could outlive its worker.
    if (syscall(SYS_write, setup.watchdog, &self, sizeof self) != sizeof self) {
        setup.error = errno;
        return 127;
    }
    if (syscall(SYS_getppid) != setup.parent) return 127; // the worker died before PR_SET_PDEATHSIG
    syscall(SYS_dup3, setup.input, STDIN_FILENO, 0);
    if (setup.output >= 0) syscall(SYS_dup3, setup.output, STDOUT_FILENO, 0);
    if (setup.error_output >= 0) syscall(SYS_dup3, setup.error_output, STDERR_FILENO, 0);
    constexpr std::size_t mask_size = _NSIG / 8;
    const std::array<unsigned long, 8> nothing{}; // the default action, and an empty mask
    for (const int signal : {SIGPIPE, SIGXFSZ, SIGINT, SIGTERM})
        syscall(SYS_rt_sigaction, signal, nothing.data(), nullptr, mask_size);
    syscall(SYS_rt_sigprocmask, SIG_SETMASK, nothing.data(), nullptr, mask_size);
    // Not every client library sets close-on-exec on its sockets.
    syscall(SYS_close_range, setup.first_private_fd, ~0U, CLOSE_RANGE_CLOEXEC);
    if (setup.cwd == nullptr || syscall(SYS_chdir, setup.cwd) == 0)
        syscall(SYS_execve, "/bin/sh", setup.arguments, setup.environment);
    setup.error = errno;
    return 127;
}

// Returns this process's environment with the command's variables added, replaced or removed.
std::vector<std::string> merged_environment(const Command& command) {
    std::vector<std::string> merged;
    for (char** entry = environ; *entry != nullptr; ++entry) {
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

std::vector<char*> pointers(std::vector<std::string>& texts) {
    std::vector<char*> result;
    for (auto& text : texts) result.push_back(text.data());
    result.push_back(nullptr);
    return result;
}

} // namespace

ChildProcess spawn(
    const Watchdog& watchdog, const Command& command, const Descriptor& output,
    const Descriptor& error_output) {
    const Descriptor input = input_file(command.input);
    std::vector<std::string> words{"sh", "-c", command.shell_text};
    auto variables = merged_environment(command);
    const auto arguments = pointers(words);
    const auto environment = pointers(variables);
    ChildSetup setup{arguments.data(), environment.data(),
                     input.get(),      error_output.get(),
                     output.get(),     command.cwd.empty() ? nullptr : command.cwd.c_str(),
                     watchdog.pipe(),  watchdog.first_private_fd(),
                     getpid()};
    alignas(std::max_align_t) std::array<std::byte, 32'768> stack; // NOLINT: written by the child
    int ended = -1;
    const SignalBlocker held; // keeps our signal handlers from running in the child before exec
    const pid_t process = clone_process(
        child_main, stack.data() + stack.size(), CLONE_VM | CLONE_VFORK | CLONE_PIDFD | SIGCHLD,
        &setup, &ended);
    if (process < 0) setup.error = errno;
    ChildProcess started{process, Descriptor(ended)};
    if (setup.error == 0) return started;
    if (process > 0) {
        watchdog.unregister(process);
        waitpid(process, nullptr, 0);
    }
    throw std::system_error(
        setup.error, std::generic_category(),
        "a command cannot be started" + (command.cwd.empty() ? "" : " in " + command.cwd));
}

} // namespace rowq::cli
