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
class SocketAlarms {
public:
    using Time = std::chrono::steady_clock::time_point;

    SocketAlarms() : thread_([this] { run(); }) {}
    ~SocketAlarms();
    SocketAlarms(const SocketAlarms&) = delete;
    SocketAlarms& operator=(const SocketAlarms&) = delete;

    // Enforces a deadline during its lifetime. The socket must stay open until it is destroyed.
    class Alarm {
    public:
        Alarm(SocketAlarms& alarms, int socket, Time at);
        ~Alarm();
        Alarm(const Alarm&) = delete;
        Alarm& operator=(const Alarm&) = delete;

        [[nodiscard]] bool rang() const;

    private:
        friend class SocketAlarms;
        SocketAlarms& alarms_;
        const int socket_;
        const Time at_;
        bool rang_ = false;
    };

    // Caps the deadline of all current and future alarms at `at`.
    void end_waits_at(Time at) noexcept;

private:
    void run();

    mutable std::mutex mutex_;
    std::condition_variable changed_;
    std::vector<Alarm*> set_;
    Time end_ = Time::max();
    // When the thread next wakes up. Only an earlier alarm has to notify it, which is rare.
    Time next_ = Time::max();
    bool stopping_ = false;
    std::jthread thread_; // declared last, because it uses the other members
};

} // namespace rowq::detail::db
