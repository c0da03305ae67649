// Unbuffered writes to standard output and standard error that cannot hold up a shutdown.
//
// A write blocks while nobody reads the stream, for example because a log collector hangs. That is
// right while the process runs, since no output is lost. But a graceful shutdown waits for the
// threads that write, so it would never end. After SIGINT or SIGTERM, a write therefore gets two
// seconds. If it needs longer, the stream is abandoned, and all further output to it is discarded.
//
// O_NONBLOCK is no alternative, because it would also apply to the other processes that share the
// stream. Instead, a thread interrupts the blocked write with a signal.
#pragma once

#include <rowq/log.hpp>

#include <string_view>

namespace rowq::handlers {

// Turns the time limit on for the rest of the process. SIGINT and SIGTERM still reach whichever
// handler is installed. If SIGHUP is neither ignored nor handled, it becomes SIGTERM when it is the
// first of these signals, and has no effect afterwards. Call before any other thread starts. Child processes must reset their
// signal mask. Throws std::system_error if the thread cannot start.
void limit_writes_after_stop_signal();

// Writes to standard output, and returns false if the text was discarded. Throws std::runtime_error
// if the stream is closed or its disk is full. Thread safe.
bool print_unbuffered(std::string_view text);

// These write to standard error and ignore failures. Thread safe.
void print_error(std::string_view text) noexcept;
void print_log(LogFormat format, const LogLine& line) noexcept;

// Shows a line on standard error, which must be a terminal. The next output of any function here
// erases it. Thread safe.
void print_status(std::string_view text);
void erase_status() noexcept;

} // namespace rowq::handlers
