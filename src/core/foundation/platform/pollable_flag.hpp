// A flag that poll() can wait for, so that another thread or a signal handler can interrupt a wait
// for a socket. It is a pipe that holds bytes while the flag is set.
#pragma once

#include "core/foundation/platform/descriptor.hpp"

#include <chrono>

namespace rowq::platform {

// Thread safe.
class PollableFlag {
public:
    using Time = std::chrono::steady_clock::time_point;

    PollableFlag(); // throws `connect` if the process is short of file descriptors
    PollableFlag(const PollableFlag&) = delete;
    PollableFlag& operator=(const PollableFlag&) = delete;

    // Makes all current and future waits return immediately. Async-signal-safe.
    void set() const noexcept;
    void clear() const noexcept; // undoes set()

    // Waits until set() is called, `descriptor` is readable or `until` is reached. Returns true if
    // `descriptor` is readable. Pass -1 to wait without a descriptor. A signal also ends this wait.
    bool wait(int descriptor, Time until) const noexcept;
    // Waits, with no timeout, until set() is called or `descriptor` is readable. Returns true if
    // `descriptor` is readable. A signal does not end this wait.
    bool wait(int descriptor = -1) const noexcept;

    // Is readable while the flag is set. Do not read from it.
    [[nodiscard]] int descriptor() const noexcept { return pipe_.read_end.get(); }

private:
    Pipe pipe_;
};

} // namespace rowq::platform
