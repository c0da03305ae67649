#include "exec/script_branch.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <csignal>
#include <cstdint>
#include <fstream>
#include <string>

namespace rowq::cli {

namespace {

struct ProcessStatus {
    pid_t parent = 0;
    bool ignores_interrupts = false;
};

ProcessStatus read_process_status(pid_t process) {
    ProcessStatus status;
    std::uint64_t ignored = 0;
    std::ifstream file(fmt::format("/proc/{}/status", process));
    for (std::string word; file >> word;) {
        if (word == "PPid:") file >> std::dec >> status.parent;
        if (word == "SigIgn:") file >> std::hex >> ignored;
    }
    status.ignores_interrupts = (ignored & (1U << (SIGINT - 1U))) != 0;
    return status;
}

bool has_several_children(pid_t process) {
    pid_t first = 0, second = 0;
    std::ifstream(fmt::format("/proc/{0}/task/{0}/children", process)) >> first >> second;
    return second != 0;
}

} // namespace

// Each job's command has a session of its own.
ScriptBranch branch_of_this_process() {
    ScriptBranch branch;
    for (pid_t process = getpid(); process > 0 && getsid(process) == getsid(0);) {
        const auto status = read_process_status(process);
        if (status.ignores_interrupts) branch.background_process = process;
        branch.has_siblings |= has_several_children(process);
        process = status.parent;
    }
    return branch;
}

} // namespace rowq::cli
