// Receives notifications (LISTEN/NOTIFY) about jobs that other processes have published.
#pragma once

#include "core/engine/notify/traffic_meter.hpp"
#include "core/foundation/platform/pollable_flag.hpp"
#include "core/foundation/runtime/service.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/query/bind.hpp"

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

// Uses one connection for all tables of a broker, and lends it to the pool. Reconnects immediately after a
// disconnect, then with backoff. Pauses while notifications are frequent; see TrafficMeter.
class Listener {
public:
    struct Callbacks {
        // Gets notifications in the order of their commits, and returns how many count as traffic.
        std::function<std::size_t(std::span<const db::Notification>)> received;
        std::function<void()> paused;           // notifications are missed from now on
        std::function<void()> resumed;          // after a pause or a reconnect
        std::function<void(const Error&)> lost; // once per outage, if the first reconnect fails
        std::function<void()> poll_only;        // called when notifications do not arrive
    };

    // `interval` is the timeout of a heartbeat, and a third of the time between two. It is clamped to 1 to 30 s.
    Listener(
        db::Database& database, const std::set<std::string>& channels,
        std::chrono::milliseconds interval, Callbacks callbacks);

private:
    // Lasts as long as one connection, and returns when to open the next.
    [[nodiscard]] runtime::Time step();
    [[nodiscard]] std::unique_ptr<db::Pool::Loan> listen();
    [[nodiscard]] bool receive(db::Pool::Loan& loan, const std::stop_token& stop);
    void set_listening(db::Connection& session, bool listens) const;
    void check_server(db::Connection& session) const;

    db::Database& database_;
    std::string probe_channel_; // private channel for probe notifications
    std::vector<sql::Statement> listen_;
    sql::Statement unlisten_;
    sql::Statement notify_;
    sql::Statement read_only_;
    std::chrono::milliseconds interval_;
    Callbacks callbacks_;
    int reconnects_ = 0;                 // reconnects since a probe notification last arrived
    std::size_t missed_probes_ = 0;      // consecutive probes that did not arrive
    platform::PollableFlag interrupted_; // by a stop, or after the pool has used the connection
    std::unique_ptr<db::Pool::Loan> first_session_;
    runtime::Service service_; // has a runtime of its own, because its step does not end
};

} // namespace rowq::detail::notify
