// A timed wait on a file descriptor that another thread can interrupt.
#pragma once

#include <chrono>

namespace rowq::detail {

class EventFd {
public:
    using Time = std::chrono::steady_clock::time_point;

    EventFd(); // throws `connect` if eventfd() fails, usually for lack of file descriptors
    ~EventFd();
    EventFd(const EventFd&) = delete;
    EventFd& operator=(const EventFd&) = delete;

    // Makes all current and future waits return immediately. Async-signal-safe.
    void set() noexcept;
    void clear() noexcept; // undoes set()

    // Waits until set() is called, `descriptor` is readable or `until` is reached. Returns true if
    // `descriptor` is readable. Pass -1 to wait without a descriptor. A signal also ends this wait.
    bool wait(int descriptor, Time until) const noexcept;
    // Waits, with no timeout, until set() is called or `descriptor` is readable. Returns true if
    // `descriptor` is readable. A signal does not end this wait.
    bool wait(int descriptor = -1) const noexcept;

    // Becomes readable when set() is called.
    [[nodiscard]] int descriptor() const noexcept { return event_; }

private:
    int event_ = -1;
};

} // namespace rowq::detail
