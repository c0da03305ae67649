// Tells other processes of rows that have entered.
#pragma once

#include "db/database.hpp"
#include "query/prepared.hpp"

#include <condition_variable>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

namespace rowq::detail::query {

// What processes tell each other about a table, in whatever schema.
[[nodiscard]] std::string channel_of(std::string_view table);

// Off the way of whoever writes them: a server lets one transaction at a time commit an announcement. What comes while one is on its way goes with the
// next, each queue once. One that fails is forgotten: others look at their next poll.
// Safe to use from any thread. Does nothing where the server passes nothing on.
class Notifier {
public:
    // heard: where the server can tell others, it does.
    Notifier(db::Database& database, bool heard);
    ~Notifier() { finish(); }

    // Returns when all is sent; what comes later is not.
    void finish();

    // An empty group: all of the table.
    void announce(std::string_view table, std::string_view group);

    // The same for a transaction of somebody else's: it is sent by the commit, and by no rollback. Valid as long as this; empty where the server passes
    // nothing on.
    [[nodiscard]] std::optional<db::Call> announcement(
        std::string_view table, std::string_view group) const;

private:
    using Queues = std::set<std::pair<std::string, std::string>>; // by channel and group

    void run(const std::stop_token& stop);
    void send(const Queues& queues) noexcept;

    db::Database& database_;
    Prepared statement_;
    std::mutex mutex_;
    std::condition_variable_any arrived_;
    Queues waiting_;
    bool finished_ = false;
    std::jthread thread_; // runs from the first announcement on
};

} // namespace rowq::detail::query
