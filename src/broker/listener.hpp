// Hears of rows that other processes have written.
#pragma once

#include "broker/stop_event.hpp"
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

namespace rowq::detail::broker {

// One session and one thread for all tables of a broker. A session that ends is replaced at once, or after a back-off; since nobody knows what it has missed,
// all look for work then.
class Listener {
public:
    struct Reports {
        std::function<void(std::string_view channel, std::string_view group)>
            wake;                                        // empty group: all
        std::function<void(const Error&)> lost;          // once an outage
        std::function<void(std::string_view)> poll_only; // why notifications do not arrive
    };

    // Why nothing arrives behind a proxy that shares sessions.
    static const std::string_view poll_only_warning;

    // interval: between two looks whether the session still lives.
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
    std::string own_channel_; // on which this hears itself
    std::vector<query::Prepared> listen_;
    query::Prepared announce_;
    query::Prepared read_only_;
    std::chrono::milliseconds interval_;
    Reports reports_;
    std::chrono::milliseconds pause_{0}; // before the next session; grows until one hears itself
    std::size_t missed_probes_ = 0;      // consecutive
    StopEvent stopped_;
    std::jthread thread_; // last: it uses the rest
};

} // namespace rowq::detail::broker
