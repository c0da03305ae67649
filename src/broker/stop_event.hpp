// A timed wait on a file descriptor that another thread can interrupt.
#pragma once

#include <chrono>

namespace rowq::detail::broker {

class StopEvent {
public:
    using Time = std::chrono::steady_clock::time_point;

    StopEvent(); // throws `connect` if no file descriptor is available
    ~StopEvent();
    StopEvent(const StopEvent&) = delete;
    StopEvent& operator=(const StopEvent&) = delete;

    // Makes all current and future waits return immediately.
    void set() noexcept;

    // Waits until set() is called, `descriptor` is readable or `until` is reached. Returns true if
    // `descriptor` is readable. Pass -1 to wait without a descriptor.
    bool wait(int descriptor, Time until) const noexcept;

private:
    int event_ = -1;
};

} // namespace rowq::detail::broker
