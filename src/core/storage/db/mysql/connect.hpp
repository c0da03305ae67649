// Opens and configures a MySQL or MariaDB connection.
#pragma once

#include "core/foundation/runtime/service.hpp"
#include "core/storage/db/connect_hooks.hpp"
#include "core/storage/db/host_selector.hpp"
#include "core/storage/db/mysql/handle.hpp"
#include "core/storage/db/mysql/url.hpp"

#include <chrono>
#include <mutex>
#include <string>
#include <vector>

namespace rowq::detail::db {

// Deadlines for blocking calls into the MySQL client library.
// The library's own timeouts are whole seconds and are fixed at connection time. Instead, a
// service shuts the socket down at the deadline, which fails the blocked call. Thread safe.
class SocketWatchdog {
public:
    using Time = std::chrono::steady_clock::time_point;

    SocketWatchdog() { service_.start(runtime::never); }

    // Enforces a deadline during its lifetime. The socket must stay open until it is destroyed.
    class Timeout {
    public:
        Timeout(SocketWatchdog& watchdog, int socket, Time at);
        ~Timeout();
        Timeout(const Timeout&) = delete;
        Timeout& operator=(const Timeout&) = delete;

        [[nodiscard]] bool expired() const; // also true if the shutdown deadline came first
        [[nodiscard]] Time at() const noexcept { return at_; }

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
    [[nodiscard]] Time shut_down_expired(Time now);

    mutable std::mutex mutex_;
    std::vector<Timeout*> timeouts_;
    Time end_ = Time::max();
    // When the service next runs. Only an earlier timeout has to wake it, which is rare.
    Time next_ = Time::max();
    runtime::Service service_{runtime::Runtime(), [this](runtime::Time) {
                                  return service_.timeline().from_real(
                                      shut_down_expired(Time::clock::now()));
                              }};
};

// Throws `connect`. The URL's connect_timeout overrides `timeout`, which is rounded up to seconds.
// The socket joins `sockets`, unless that is null.
[[nodiscard]] MysqlHandle connect_mysql(
    const MysqlUrl& url, const ConnectHooks& hooks, std::chrono::milliseconds timeout,
    SocketWatchdog& watchdog, SocketGroup* sockets);

// Whether the server has MariaDB's setting innodb_snapshot_isolation.
[[nodiscard]] bool knows_snapshot_isolation(MYSQL* connection);

// The statements that configure a new or reset session.
[[nodiscard]] std::string mysql_session_setup(MYSQL* connection);

} // namespace rowq::detail::db
