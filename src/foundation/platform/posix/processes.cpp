// Processes without Linux's calls: fork(), and the program `ps`, which is POSIX's only way to list them.
#include "foundation/platform/processes.hpp"

#include "foundation/platform/system.hpp"

#include <array>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <memory>
#include <sstream>

#ifdef __APPLE__
#include <sys/sysctl.h>
#endif

namespace rowq::platform {

namespace {

// Returns the output. `command -p` finds the system's own ps, whatever PATH is.
std::stringstream run_ps(const std::string& options) {
    const std::unique_ptr<FILE, int (*)(FILE*)> ps(
        popen(("command -p ps " + options + " </dev/null").c_str(), "r"), pclose);
    std::stringstream output;
    std::array<char, 128> part{};
    while (ps && std::fgets(part.data(), part.size(), ps.get()) != nullptr) output << part.data();
    return output;
}

std::vector<Process> living_processes() {
    auto listing = run_ps("-A -o pid= -o ppid= -o state=");
    std::vector<Process> processes;
    Process process;
    for (std::string state; listing >> process.id >> process.parent >> state;) {
        process.is_asleep = state[0] == 'S' || state[0] == 'I'; // I: for more than 20 s
        if (state[0] != 'Z') processes.push_back(process);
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

// POSIX has no way to ask which signals another process ignores. Only the ps of macOS lacks that column.
ProcessDetails details_of(pid_t process) {
    pid_t parent = 0;
    std::uint64_t ignored = 0;
#ifdef __APPLE__
    std::array<int, 4> name{CTL_KERN, KERN_PROC, KERN_PROC_PID, process};
    kinfo_proc info{};
    std::size_t size = sizeof info;
    sysctl(name.data(), name.size(), &info, &size, nullptr, 0);
    parent = info.kp_eproc.e_ppid;
    ignored = info.kp_proc.p_sigignore;
#else
    run_ps("-o ppid= -o sigignore= -p " + std::to_string(process)) >> parent >> std::hex >> ignored;
#endif
    return {parent, (ignored & (1U << (SIGINT - 1U))) != 0};
}

std::string program_of(pid_t process) {
    std::string path;
    std::getline(run_ps("-o comm= -p " + std::to_string(process)), path);
    return path.substr(path.rfind('/') + 1);
}

std::string pipe_identity(pid_t, int) { return ""; }

} // namespace rowq::platform
