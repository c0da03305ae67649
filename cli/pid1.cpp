// A minimal init process, like `docker run --init`: forwards signals and reaps orphans.
#include "pid1.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

namespace rowq::cli {

namespace {

// Reaps all exited processes. Returns the exit status of `child` if it was among them.
std::optional<int> reap(pid_t child) {
    std::optional<int> ended;
    int status = 0;
    for (pid_t process = 0; (process = waitpid(-1, &status, WNOHANG)) > 0;) {
        if (process == child)
            ended = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    }
    return ended;
}

} // namespace

std::optional<int> act_as_container_init() {
    if (getpid() != 1) return std::nullopt;
    sigset_t all, before;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before); // keep early signals pending for sigwaitinfo()
    std::signal(SIGCHLD, SIG_DFL);         // an inherited SIG_IGN would hide the child's exit
    const pid_t child = fork();
    if (child <= 0) { // in the child, or fork() failed: run the CLI in this process
        sigprocmask(SIG_SETMASK, &before, nullptr);
        return std::nullopt;
    }
    for (;;) {
        siginfo_t info{};
        const int signal = sigwaitinfo(&all, &info);
        if (signal == SIGCHLD) {
            if (const auto status = reap(child)) return status;
        } else if (signal > 0 && info.si_code != SI_KERNEL) { // the child gets tty signals itself
            kill(child, signal);
        }
    }
}

} // namespace rowq::cli
