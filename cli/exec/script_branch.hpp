// Finds out in which parallel part of its script a call of `rowq step` or `rowq job` is made.
//
// After `rowq step a || rowq step b`, the script has acted on a failure of the first step. After
// `rowq step a & rowq step b &`, it has not. POSIX makes a script's shell ignore SIGINT for the commands that it
// starts with `&`, which tells the two apart. Without /proc, every call belongs to the main branch.
#pragma once

#include <sys/types.h>

namespace rowq::cli {

struct ScriptBranch {
    pid_t background_process =
        0; // the outermost one above this process, or this one. 0: the main branch
    bool has_siblings = false; // the script has other processes, which may be about to start a step
};

[[nodiscard]] ScriptBranch branch_of_this_process();

} // namespace rowq::cli
