// Finds out in which parallel part of its script a call of `rowq step` or `rowq job` is made.
//
// After `rowq step a || rowq step b`, the script has acted on a failure of the first step. After
// `rowq step a & rowq step b &`, it has not. POSIX makes a script's shell ignore SIGINT for the commands that it
// starts with `&`, which tells the two apart. On Linux without /proc, every call belongs to the main branch.
#pragma once

#include <sys/types.h>

#include <set>

namespace rowq::cli {

// Returns the outermost background process above this one, or this one. 0: the main branch.
[[nodiscard]] pid_t branch_of_this_process();

// Whether the script of these processes, which are in a call, has another one that waits neither for a child nor
// for the output of the script's other processes.
[[nodiscard]] bool script_is_busy(const std::set<pid_t>& callers);

} // namespace rowq::cli
