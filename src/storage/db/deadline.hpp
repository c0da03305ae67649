// Timeouts, and waiting on a socket until a timeout or shutdown.
#pragma once

#include <poll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>

namespace rowq::detail::db {

// Caps timeouts, so that adding one to the current time cannot overflow.
inline constexpr std::chrono::milliseconds max_timeout = std::chrono::hours(24 * 365);

// Ends all waits for the server at the shutdown deadline.
// A timer that waiting threads poll together with their socket, so it can be set while they wait.
// If the timer could not be created (out of file descriptors), only each wait's own timeout
// applies. Thread safe.
class ShutdownTimer {
public:
    ShutdownTimer() noexcept
        : timer_(timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK)) {}
    ~ShutdownTimer() {
        if (timer_ >= 0) close(timer_);
    }
    ShutdownTimer(const ShutdownTimer&) = delete;
    ShutdownTimer& operator=(const ShutdownTimer&) = delete;

    void set(std::chrono::steady_clock::time_point at) const noexcept {
        const auto nanoseconds = std::chrono::nanoseconds(at.time_since_epoch()).count();
        const itimerspec alarm{{}, {nanoseconds / std::nano::den, nanoseconds % std::nano::den}};
        timerfd_settime(timer_, TFD_TIMER_ABSTIME, &alarm, nullptr);
    }

    // Becomes readable at the deadline and stays so; do not read from it. Negative if there is no
    // timer, which poll() ignores.
    [[nodiscard]] int descriptor() const noexcept { return timer_; }

private:
    int timer_;
};

// Ends a wait at the time `at` or when the shared ShutdownTimer fires, whichever comes first.
struct Deadline {
    std::chrono::steady_clock::time_point at;
    int shutdown_timer = -1; // see ShutdownTimer
    std::chrono::steady_clock::time_point since = std::chrono::steady_clock::now();

    // Restarts the timeout: moves the deadline to now plus the original duration.
    void restart() noexcept {
        const auto now = std::chrono::steady_clock::now();
        at += now - since;
        since = now;
    }
};

[[nodiscard]] inline Deadline deadline_after(
    std::chrono::milliseconds limit, const ShutdownTimer& shutdown_timer) {
    const auto now = std::chrono::steady_clock::now();
    return {now + std::min(limit, max_timeout), shutdown_timer.descriptor(), now};
}

// Returns the socket's poll events, 0 if the deadline passed first, or POLLHUP if poll() fails.
[[nodiscard]] inline short wait_for(int socket, short events, Deadline deadline) {
    using std::chrono::milliseconds;
    std::array<pollfd, 2> ready{
        pollfd{socket, events, 0}, pollfd{deadline.shutdown_timer, POLLIN, 0}};
    for (;;) {
        const auto left =
            std::chrono::ceil<milliseconds>(deadline.at - std::chrono::steady_clock::now()).count();
        if (left <= 0) return 0;
        const int count = ::poll(
            ready.data(), ready.size(),
            static_cast<int>(std::min<milliseconds::rep>(left, 3'600'000)));
        if (count > 0) return ready[0].revents;
        if (count < 0 && errno != EINTR) return POLLHUP;
    }
}

} // namespace rowq::detail::db
