// Receives notifications (LISTEN/NOTIFY) about jobs that other processes have published.
#pragma once

#include "base/event_fd.hpp"
#include "db/database.hpp"
#include "query/prepared.hpp"
#include "sql/dialect.hpp"

#include <rowq/error.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace rowq::detail::notify {

// Uses one connection and one thread for all tables of a broker. Reconnects immediately after a
// disconnect, then with backoff. After reconnecting it wakes all subscriptions, because
// notifications may have been missed.
class Listener {
public:
    struct Reports {
        // Called for a notified queue. An empty `group` means all queues of the channel.
        std::function<void(std::string_view channel, std::string_view group)> wake;
        std::function<void(const Error&)> lost;          // called once per outage
        std::function<void(std::string_view)> poll_only; // why notifications do not arrive
    };

    // The warning for when notifications do not arrive, as behind a transaction pooler.
    static const std::string_view poll_only_warning;

    // `interval` is the time between heartbeats on the connection.
    Listener(
        db::Database& database, const sql::Dialect& dialect, const std::set<std::string>& channels,
        std::chrono::milliseconds interval, Reports reports);

private:
    void run(std::unique_ptr<db::Connection> session, const std::stop_token& stop);
    [[nodiscard]] std::unique_ptr<db::Connection> listen() const;
    [[nodiscard]] bool hear(db::Connection& session, const std::stop_token& stop);
    bool wake(const std::vector<db::Notification>& heard) const;

    db::Database& database_;
    std::set<std::string> channels_;
    std::string own_channel_; // private channel for probe notifications
    std::vector<query::Prepared> listen_;
    query::Prepared announce_;
    query::Prepared read_only_;
    std::chrono::milliseconds interval_;
    Reports reports_;
    std::chrono::milliseconds pause_{0}; // reconnect backoff; reset when a probe arrives
    std::size_t missed_probes_ = 0;      // consecutive probes that did not arrive
    EventFd stopped_;
    std::jthread thread_; // declared last, because it uses the other members
};

} // namespace rowq::detail::notify
