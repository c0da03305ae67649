// A shared deadline that ends all waits for the server, used during shutdown.
#pragma once

#include <sys/timerfd.h>
#include <unistd.h>

#include <chrono>
#include <ctime>

namespace rowq::detail::db {

// A timer that waiting threads poll together with their socket, so it can be set while they wait.
// If the timer could not be created (out of file descriptors), only each wait's own timeout
// applies. Thread safe.
class Cutoff {
public:
    Cutoff() noexcept : timer_(timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK)) {}
    ~Cutoff() {
        if (timer_ >= 0) close(timer_);
    }
    Cutoff(const Cutoff&) = delete;
    Cutoff& operator=(const Cutoff&) = delete;

    void set(std::chrono::steady_clock::time_point at) const noexcept {
        using std::chrono::nanoseconds;
        constexpr nanoseconds::rep second = 1'000'000'000;
        const nanoseconds::rep count = std::chrono::nanoseconds(at.time_since_epoch()).count();
        itimerspec alarm{};
        alarm.it_value.tv_sec = count / second;
        alarm.it_value.tv_nsec = count % second;
        timerfd_settime(timer_, TFD_TIMER_ABSTIME, &alarm, nullptr);
    }

    // Becomes readable at the deadline and stays so; do not read from it. Negative if there is no
    // timer, which poll() ignores.
    [[nodiscard]] int descriptor() const noexcept { return timer_; }

private:
    int timer_;
};

} // namespace rowq::detail::db
