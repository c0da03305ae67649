// A minimal init process, like `docker run --init`: forwards signals and reaps orphans.
#include "pid1.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

namespace rowq::cli {

namespace {

pid_t cli_process = 0; // set before the handler is

// Forwards what a process has sent. The child gets the terminal's signals itself.
void forward_signal(int signal, siginfo_t* info, void*) {
    if (info->si_code == SI_USER || info->si_code == SI_QUEUE) kill(cli_process, signal);
}

void forward_signals_to(pid_t child) {
    cli_process = child;
    struct sigaction action {};
    action.sa_sigaction = forward_signal;
    action.sa_flags = SA_SIGINFO;
    for (int signal = 1; signal < NSIG; ++signal) {
        if (signal != SIGCHLD) sigaction(signal, &action, nullptr);
    }
}

// Reaps every process that exits, until `child` has. Returns its exit status.
int reap_until_exit_of(pid_t child) {
    int status = 0;
    while (wait(&status) != child) {
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

} // namespace

std::optional<int> act_as_container_init() {
    if (getpid() != 1) return std::nullopt;
    sigset_t all, before;
    sigfillset(&all);
    sigprocmask(
        SIG_BLOCK, &all, &before); // keeps early signals pending until they can be forwarded
    std::signal(SIGCHLD, SIG_DFL); // an inherited SIG_IGN would hide the child's exit
    const pid_t child = fork();
    if (child <= 0) { // in the child, or fork() failed: run the CLI in this process
        sigprocmask(SIG_SETMASK, &before, nullptr);
        return std::nullopt;
    }
    forward_signals_to(child);
    sigprocmask(SIG_UNBLOCK, &all, nullptr);
    return reap_until_exit_of(child);
}

} // namespace rowq::cli
