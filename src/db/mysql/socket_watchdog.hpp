// Deadlines for blocking calls into the MySQL client library.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <vector>

namespace rowq::detail::db {

// The library's own timeouts are whole seconds and are fixed at connection time. Instead, a
// watchdog thread shuts the socket down at the deadline, which fails the blocked call. Thread safe.
class SocketWatchdog {
public:
    using Time = std::chrono::steady_clock::time_point;

    SocketWatchdog() : thread_([this] { run(); }) {}
    ~SocketWatchdog();
    SocketWatchdog(const SocketWatchdog&) = delete;
    SocketWatchdog& operator=(const SocketWatchdog&) = delete;

    // Enforces a deadline during its lifetime. The socket must stay open until it is destroyed.
    class Timeout {
    public:
        Timeout(SocketWatchdog& watchdog, int socket, Time at);
        ~Timeout();
        Timeout(const Timeout&) = delete;
        Timeout& operator=(const Timeout&) = delete;

        [[nodiscard]] bool expired() const;

    private:
        friend class SocketWatchdog;
        SocketWatchdog& watchdog_;
        const int socket_;
        const Time at_;
        bool expired_ = false;
    };

    // Caps the deadline of all current and future timeouts at `at`.
    void set_shutdown_deadline(Time at) noexcept;

private:
    void run();

    mutable std::mutex mutex_;
    std::condition_variable changed_;
    std::vector<Timeout*> timeouts_;
    Time end_ = Time::max();
    // When the thread next wakes up. Only an earlier timeout has to notify it, which is rare.
    Time next_ = Time::max();
    bool stopping_ = false;
    std::jthread thread_; // declared last, because it uses the other members
};

} // namespace rowq::detail::db
