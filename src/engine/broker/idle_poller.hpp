// Polls for the subscriptions of a broker that have no free worker.
#pragma once

#include "engine/consume/consumer.hpp"
#include "foundation/base/event_fd.hpp"
#include "foundation/runtime/service.hpp"
#include "storage/db/database.hpp"

#include <memory>
#include <vector>

namespace rowq::detail::broker {

using Consumers = std::vector<std::unique_ptr<consume::Consumer>>;

// Sends one statement per table for all of its queues, so a thousand idle subscriptions
// cost little more than one. It also has consumers release prefetched jobs that have gone stale,
// notices a failover, and reports when the pool has reconnected.
class IdlePoller {
public:
    // `consumers` must outlive this object and not change. `changes` signals writes by other
    // processes, and may be null.
    IdlePoller(
        const runtime::Runtime& runtime, db::Database& database, Observer& observer,
        const Consumers& consumers, std::unique_ptr<db::CommitWatcher> changes);

private:
    struct Request {
        consume::Consumer* consumer;
        consume::Consumer::WakeEpoch epoch;
    };

    using Time = runtime::Time;

    [[nodiscard]] Time step(Time now);
    [[nodiscard]] bool was_read_only(Time now);
    void poll_tables(bool database_changed);
    void poll_table(const std::vector<Request>& requests);

    db::Database& database_;
    Observer& observer_;
    const Consumers& consumers_;
    std::unique_ptr<db::CommitWatcher> changes_;
    EventFd stopped_;
    const std::optional<sql::Statement> read_only_ = sql::dialect_for(database_.kind()).read_only();
    Time last_probe_ = Time::clock::now();
    Time next_tick_;
    unsigned ticks_ = 0;
    runtime::Service statistics_;
    runtime::Service polling_;
};

} // namespace rowq::detail::broker
