// Postpones termination by SIGINT, SIGTERM, SIGQUIT or SIGHUP until the table is dropped.
#pragma once

#include <stdexcept>

namespace rowq::cli::bench {

struct Interrupted : std::runtime_error {
    Interrupted() : std::runtime_error("interrupted") {}
};

// From now on, these signals are only recorded. That includes repeated ones, because a closing
// terminal and timeout(1) can each send two.
void defer_signals();

// Throws Interrupted if a signal has arrived.
void throw_if_interrupted();

// If a signal has arrived, ends the process by that signal, so that a calling script stops too.
void raise_deferred_signal();

} // namespace rowq::cli::bench
