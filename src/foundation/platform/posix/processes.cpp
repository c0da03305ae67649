// Processes with POSIX alone: fork(), and the program `ps`, which is its only way to list them.
#include "foundation/platform/processes.hpp"

#include "foundation/platform/system.hpp"

#include <array>
#include <csignal>
#include <cstdio>
#include <ctime>
#include <memory>
#include <sstream>

namespace rowq::platform {

namespace {

// `command -p` finds the system's own ps, whatever PATH is.
std::vector<Process> living_processes() {
    const std::unique_ptr<FILE, int (*)(FILE*)> listing(
        popen("command -p ps -A -o pid= -o ppid= -o state= </dev/null", "r"), pclose);
    std::vector<Process> processes;
    std::array<char, 128> line{};
    while (listing && std::fgets(line.data(), line.size(), listing.get()) != nullptr) {
        Process process;
        char state = 0;
        if (!(std::istringstream(line.data()) >> process.id >> process.parent >> state)) continue;
        process.is_asleep = state == 'S' || state == 'I'; // I: for more than 20 s
        if (state != 'Z') processes.push_back(process);
    }
    return processes;
}

} // namespace

bool is_linux_variant() noexcept { return false; }

std::chrono::microseconds time_since_boot() noexcept {
    timespec now{};
    clock_gettime(CLOCK_MONOTONIC, &now);
    return std::chrono::seconds(now.tv_sec) + std::chrono::microseconds(now.tv_nsec / 1'000);
}

pid_t start_process(int (*main)(const void*), const void* argument) noexcept {
    const pid_t process = fork();
    if (process == 0) _exit(main(argument));
    return process;
}

bool close_range_on_exec(int) noexcept { return false; }

Descriptor exit_descriptor(pid_t) noexcept { return Descriptor(); }

std::vector<pid_t> processes_in_session(pid_t session) {
    std::vector<pid_t> members;
    for (const Process& process : living_processes()) {
        if (getsid(process.id) == session) members.push_back(process.id);
    }
    return members;
}

std::vector<Process> process_tree(pid_t root) {
    const auto all = living_processes();
    std::vector<Process> tree;
    for (const Process& process : all) {
        if (process.id == root) tree.push_back(process);
    }
    for (std::size_t visited = 0; visited < tree.size(); ++visited) {
        for (const Process& process : all) {
            if (process.parent == tree[visited].id && process.id != root) tree.push_back(process);
        }
    }
    return tree;
}

pid_t oldest_ancestor_ignoring_interrupts() {
    struct sigaction action {};
    sigaction(SIGINT, nullptr, &action);
    return action.sa_handler == SIG_IGN ? getpid() : 0;
}

std::string pipe_identity(pid_t, int) { return ""; }

} // namespace rowq::platform
