// Receives notifications (LISTEN/NOTIFY) about jobs that other processes have published.
#pragma once

#include "foundation/base/event_fd.hpp"
#include "foundation/runtime/service.hpp"
#include "storage/db/database.hpp"
#include "storage/query/bind.hpp"

#include <rowq/error.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::notify {

inline constexpr std::string_view poll_only_warning =
    "notifications do not arrive, possibly because of a pooler such as PgBouncer; jobs from other "
    "processes are found by polling; with session pooling, add pool_mode=session to the URL";

// Uses one connection for all tables of a broker. Reconnects immediately after a
// disconnect, then with backoff. After reconnecting it wakes all subscriptions, because
// notifications may have been missed.
class Listener {
public:
    struct Callbacks {
        // Called for a notified queue. An empty `queue` means all queues of the channel.
        std::function<void(std::string_view channel, std::string_view queue)> wake;
        std::function<void(const Error&)> lost; // once per outage, if the first reconnect fails
        std::function<void()> poll_only;        // called when notifications do not arrive
    };

    // `interval` is the time between heartbeats on the connection. It is clamped to 1 to 30 s.
    Listener(
        const runtime::Runtime& runtime, db::Database& database,
        const std::set<std::string>& channels, std::chrono::milliseconds interval,
        Callbacks callbacks);

private:
    // Lasts as long as one connection, and returns when to open the next.
    [[nodiscard]] runtime::Time step();
    [[nodiscard]] std::unique_ptr<db::Connection> listen() const;
    [[nodiscard]] bool receive(db::Connection& session, const std::stop_token& stop);
    bool wake(const std::vector<db::Notification>& notifications) const;

    db::Database& database_;
    std::set<std::string> channels_;
    std::string probe_channel_; // private channel for probe notifications
    std::vector<sql::Statement> listen_;
    sql::Statement notify_;
    sql::Statement read_only_;
    std::chrono::milliseconds interval_;
    Callbacks callbacks_;
    int reconnects_ = 0;            // reconnects since a probe notification last arrived
    std::size_t missed_probes_ = 0; // consecutive probes that did not arrive
    EventFd stopped_;
    std::unique_ptr<db::Connection> first_session_;
    runtime::Service service_;
};

} // namespace rowq::detail::notify
