// Timeouts, and waiting on a socket until a timeout or shutdown.
#pragma once

#include "core/foundation/platform/pollable_flag.hpp"

#include <poll.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>

namespace rowq::detail::db {

// Caps timeouts, so that adding one to the current time cannot overflow.
inline constexpr std::chrono::milliseconds max_timeout = std::chrono::hours(24 * 365);

// Ends all waits for the server at the shutdown deadline. Waiting threads poll its descriptor
// together with their socket, so it can be set while they wait. Thread safe.
class ShutdownDeadline {
public:
    using Time = std::chrono::steady_clock::time_point;

    // May be called again, with an earlier or a later time.
    void set(Time at) const noexcept {
        at_ = at;
        was_set_.set();
    }
    [[nodiscard]] Time at() const noexcept { return at_; }

    // Becomes readable at the first call of set(), and stays so. Do not read from it.
    [[nodiscard]] int descriptor() const noexcept { return was_set_.descriptor(); }

private:
    mutable std::atomic<Time> at_ = Time::max();
    platform::PollableFlag was_set_;
};

// Ends a wait at the time `at` or at that of the shared ShutdownDeadline, whichever comes first.
struct Deadline {
    std::chrono::steady_clock::time_point at;
    const ShutdownDeadline* shutdown = nullptr;
    std::chrono::steady_clock::time_point since = std::chrono::steady_clock::now();

    // Restarts the timeout: moves the deadline to now plus the original duration.
    void restart() noexcept {
        const auto now = std::chrono::steady_clock::now();
        at += now - since;
        since = now;
    }
};

[[nodiscard]] inline Deadline deadline_after(
    std::chrono::milliseconds limit, const ShutdownDeadline& shutdown) {
    const auto now = std::chrono::steady_clock::now();
    return {now + std::min(limit, max_timeout), &shutdown, now};
}

// Returns the socket's poll events, 0 if the deadline passed first, or POLLHUP if poll() fails.
[[nodiscard]] inline short wait_for(int socket, short events, Deadline deadline) {
    using std::chrono::milliseconds;
    const ShutdownDeadline* const timer = deadline.shutdown;
    std::array<pollfd, 2> ready{
        pollfd{socket, events, 0}, pollfd{timer != nullptr ? timer->descriptor() : -1, POLLIN, 0}};
    for (milliseconds longest_poll = std::chrono::hours(1);;) {
        const auto now = std::chrono::steady_clock::now();
        if (now >= deadline.at) return 0;
        const auto end = timer != nullptr ? std::clamp(timer->at(), now, deadline.at) : deadline.at;
        const auto timeout = std::min(std::chrono::ceil<milliseconds>(end - now), longest_poll);
        const int count = ::poll(ready.data(), ready.size(), static_cast<int>(timeout.count()));
        if (count < 0 && errno == EINTR) continue;
        if (count < 0) return POLLHUP;
        if (ready[0].revents != 0 || end == now) return ready[0].revents;
        if (ready[1].revents != 0) { // it cannot announce a second change, so look regularly
            ready[1].fd = -1;
            longest_poll = milliseconds(10);
        }
    }
}

} // namespace rowq::detail::db
