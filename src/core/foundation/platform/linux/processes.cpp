// Processes on Linux: vfork(), process descriptors and /proc.
#include "core/foundation/platform/processes.hpp"

#include "core/foundation/platform/system.hpp"

#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include <csignal>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>

namespace rowq::platform {

namespace {

// The headers of glibc 2.28 lack these. The numbers are the same on all current architectures.
constexpr long pidfd_open_call = 434;
constexpr long close_range_call = 436;
constexpr unsigned close_range_cloexec = 1U << 2U;

bool is_zombie(pid_t process) {
    char state = 'R';
    std::ifstream file(fmt::format("/proc/{}/status", process));
    for (std::string word; file >> word;) {
        if (word == "State:") file >> state;
    }
    return state == 'Z' || state == 'X';
}

// The entries of a folder in /proc that are processes or threads.
std::vector<pid_t> ids_in(const std::string& folder) {
    std::vector<pid_t> ids;
    std::error_code gone;
    for (std::filesystem::directory_iterator entry(folder, gone), end; entry != end;
         entry.increment(gone)) {
        if (const pid_t id = std::atoi(entry->path().filename().c_str()); id > 0) ids.push_back(id);
    }
    return ids;
}

} // namespace

bool is_linux_variant() noexcept { return true; }

std::chrono::microseconds time_since_boot() noexcept {
    timespec now{};
    clock_gettime(CLOCK_BOOTTIME, &now);
    return std::chrono::seconds(now.tv_sec) + std::chrono::microseconds(now.tv_nsec / 1'000);
}

// Forking a process with many threads and buffers would cost more than most commands do.
pid_t start_process(int (*main)(const void*), const void* argument) noexcept {
    const pid_t parent = getpid();
    // NOLINTBEGIN(clang-analyzer-security.insecureAPI.vfork, clang-analyzer-unix.Vfork)
    const pid_t process = vfork();
    if (process != 0) return process;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    _exit(getppid() == parent ? main(argument) : 127); // the parent may have died before prctl()
    // NOLINTEND(clang-analyzer-security.insecureAPI.vfork, clang-analyzer-unix.Vfork)
}

bool close_range_on_exec(int first) noexcept {
    return syscall(close_range_call, first, ~0U, close_range_cloexec) == 0;
}

Descriptor exit_descriptor(pid_t child) noexcept {
    return Descriptor(static_cast<int>(syscall(pidfd_open_call, child, 0)));
}

std::vector<pid_t> processes_in_session(pid_t session) {
    auto processes = ids_in("/proc");
    std::erase_if(
        processes, [&](pid_t process) { return getsid(process) != session || is_zombie(process); });
    return processes;
}

std::string program_of(pid_t process) {
    std::string name;
    std::getline(std::ifstream(fmt::format("/proc/{}/comm", process)), name);
    return name;
}

} // namespace rowq::platform
