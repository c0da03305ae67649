// Detects a demoted primary while the broker is idle.
#pragma once

#include "db/database.hpp"
#include "query/bind.hpp"

#include <chrono>

namespace rowq::detail::broker {

// Asks the server whether a failover has made it read-only. An idle broker would not notice
// otherwise, because it never writes. Not thread safe.
class FailoverProbe {
public:
    using Time = std::chrono::steady_clock::time_point;

    explicit FailoverProbe(db::Database& database);

    // Call regularly. Every few seconds, asks the server and reports a demotion to the pool.
    // Returns true if the server was read-only since the previous probe: subscriptions should poll.
    [[nodiscard]] bool poll(Time now);

private:
    db::Pool* pool_; // null for SQLite
    std::optional<sql::Statement> read_only_;
    Time last_probe_ = Time::clock::now();
};

} // namespace rowq::detail::broker
