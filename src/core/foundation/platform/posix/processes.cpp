// Processes without Linux's calls: fork(), and the program `ps`, which is POSIX's only way to list them.
#include "core/foundation/platform/processes.hpp"

#include "core/foundation/platform/system.hpp"

#include <array>
#include <cstdio>
#include <ctime>
#include <memory>
#include <sstream>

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
    auto listing = run_ps("-A -o pid= -o state=");
    std::vector<pid_t> members;
    pid_t process = 0;
    for (std::string state; listing >> process >> state;) {
        if (state[0] != 'Z' && getsid(process) == session) members.push_back(process);
    }
    return members;
}

std::string program_of(pid_t process) {
    std::string path;
    std::getline(run_ps("-o comm= -p " + std::to_string(process)), path);
    return path.substr(path.rfind('/') + 1);
}

} // namespace rowq::platform
