#include "exec/script_branch.hpp"

#include "foundation/platform/processes.hpp"

#include <unistd.h>

#include <algorithm>
#include <string>

namespace rowq::cli {

// Each job's command has a session of its own.
pid_t branch_of_this_process() {
    pid_t branch = 0;
    for (pid_t process = getpid(); process > 0 && getsid(process) == getsid(0);) {
        const auto details = platform::details_of(process);
        if (details.ignores_interrupts) branch = process;
        process = details.parent;
    }
    return branch;
}

bool script_is_busy(const std::set<pid_t>& callers) {
    if (callers.empty()) return false;
    const auto script = platform::process_tree(getsid(*callers.begin()));
    std::set<pid_t> in_calls = callers;    // and their descendants
    std::set<std::string> outputs, inputs; // the second, of the processes without children
    for (const auto& process : script) {
        if (in_calls.contains(process.parent)) {
            in_calls.insert(process.id);
            continue;
        }
        for (const int descriptor : {STDOUT_FILENO, STDERR_FILENO})
            outputs.insert(platform::pipe_identity(process.id, descriptor));
        if (callers.contains(process.id)) continue;
        if (!process.is_asleep) return true;
        if (std::ranges::count(script, process.id, &platform::Process::parent) == 0)
            inputs.insert(platform::pipe_identity(process.id, STDIN_FILENO));
    }
    return std::ranges::any_of(inputs, [&](const std::string& input) {
        return input.empty() || !outputs.contains(input);
    });
}

} // namespace rowq::cli
