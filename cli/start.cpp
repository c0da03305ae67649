// As vfork does it: the child borrows our memory until it becomes the command. Copying a process with threads and buffers costs more than
// most commands do.
#include "start.hpp"

#include "input_file.hpp"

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
// clone() under the name that ThreadSanitizer leaves alone: else it takes the call for a fork, and ignores from then on what orders this thread's memory.
extern "C" int __clone(int (*)(void*), void*, int, void*, ...); // NOLINT: the C library's
constexpr auto begin_process = __clone;
#else
constexpr auto begin_process = clone;
#endif

namespace rowq::cli {

namespace {

constexpr std::size_t max_variable = 131'072; // MAX_ARG_STRLEN, with its name and its end

// All signals wait while it lives.
class SignalsHeld {
public:
    SignalsHeld() noexcept {
        sigset_t all;
        sigfillset(&all);
        pthread_sigmask(SIG_SETMASK, &all, &former_);
    }
    ~SignalsHeld() { pthread_sigmask(SIG_SETMASK, &former_, nullptr); }
    SignalsHeld(const SignalsHeld&) = delete;
    SignalsHeld& operator=(const SignalsHeld&) = delete;

private:
    sigset_t former_{};
};

// For the child; all but `error` is read only.
struct Plan {
    char* const* arguments;
    char* const* environment;
    int input;
    bool output_to_errors;
    int keeper;
    unsigned own_files; // from this number on
    pid_t parent;
    int error = 0; // why it did not become the command
};

// Runs in our memory while this thread waits: it allocates nothing, takes no lock, and calls the kernel itself, since sanitizers note what
// passes through the C library as this process's doing. No signal gets through until none of our handlers is left.
__attribute__((no_sanitize("address"), no_sanitize("thread"), no_sanitize("undefined"))) int become(
    void* given) {
    Plan& plan = *static_cast<Plan*>(given);
    const auto self = static_cast<pid_t>(syscall(SYS_getpid));
    syscall(SYS_setsid);
    syscall(SYS_prctl, PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0);
    // Without a keeper it could outlive its worker.
    if (syscall(SYS_write, plan.keeper, &self, sizeof self) != sizeof self) {
        plan.error = errno;
        return 127;
    }
    if (syscall(SYS_getppid) != plan.parent) return 127; // the worker died before PR_SET_PDEATHSIG
    syscall(SYS_dup3, plan.input, STDIN_FILENO, 0);
    if (plan.output_to_errors) syscall(SYS_dup3, STDERR_FILENO, STDOUT_FILENO, 0);
    constexpr std::size_t mask_size = _NSIG / 8;
    const std::array<unsigned long, 8> nothing{}; // the default action, and an empty mask
    for (const int signal : {SIGPIPE, SIGXFSZ, SIGINT, SIGTERM})
        syscall(SYS_rt_sigaction, signal, nothing.data(), nullptr, mask_size);
    syscall(SYS_rt_sigprocmask, SIG_SETMASK, nothing.data(), nullptr, mask_size);
    // Not all libraries say of their sockets that no other program is to have them.
    syscall(SYS_close_range, plan.own_files, ~0U, CLOSE_RANGE_CLOEXEC);
    syscall(SYS_execve, "/bin/sh", plan.arguments, plan.environment);
    plan.error = errno;
    return 127;
}

// Variables of the same name are replaced, not doubled.
std::vector<std::string> merged_environment(const Command& command) {
    std::vector<std::string> merged;
    for (char** entry = environ; *entry != nullptr; ++entry) {
        const std::string_view text(*entry);
        bool replaced = false;
        for (const auto& [name, value] : command.environment)
            replaced = replaced || text.substr(0, text.find('=')) == name;
        if (!replaced) merged.emplace_back(text);
    }
    for (const auto& [name, value] : command.environment) merged.push_back(name + "=" + value);
    for (const auto& variable : merged) {
        if (variable.size() >= max_variable)
            throw std::runtime_error(
                "the row's " + variable.substr(0, variable.find('=')) +
                " is longer than the 128 KiB that a command's environment takes");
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

Started start(const CommandKeeper& keeper, const Command& command) {
    const Descriptor input = input_file(command.input);
    std::vector<std::string> words{"sh", "-c", command.shell_text};
    auto variables = merged_environment(command);
    const auto arguments = pointers(words);
    const auto environment = pointers(variables);
    Plan plan{arguments.data(), environment.data(), input.get(), command.output_to_errors,
              keeper.pipe(),    keeper.own_files(), getpid()};
    alignas(std::max_align_t) std::array<std::byte, 32'768> stack; // NOLINT: the child's to fill
    int ended = -1;
    const SignalsHeld held; // until the child is itself, our handlers would run in it
    const pid_t process = begin_process(
        become, stack.data() + stack.size(), CLONE_VM | CLONE_VFORK | CLONE_PIDFD | SIGCHLD, &plan,
        &ended);
    if (process < 0) plan.error = errno;
    Started started{process, Descriptor(ended)};
    if (plan.error == 0) return started;
    if (process > 0) {
        keeper.ended(process);
        waitpid(process, nullptr, 0);
    }
    throw std::system_error(plan.error, std::generic_category(), "a command cannot be started");
}

} // namespace rowq::cli
