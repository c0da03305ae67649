// Polls for the subscriptions of a broker that have no free worker.
#pragma once

#include "base/event_fd.hpp"
#include "consume/consumer.hpp"
#include "db/commit_watcher.hpp"

#include <memory>
#include <stop_token>
#include <thread>
#include <vector>

namespace rowq::detail::broker {

using Consumers = std::vector<std::unique_ptr<consume::Consumer>>;

// One thread sends one statement per table for all of its queues, so a thousand idle subscriptions
// cost little more than one. It also has consumers release prefetched jobs that have gone stale,
// and reports when the pool has reconnected.
class IdlePoller {
public:
    // `consumers` must outlive this object and not change. `changes` signals writes by other
    // processes, and may be null.
    IdlePoller(
        db::Database& database, Observer& observer, const Consumers& consumers,
        std::unique_ptr<db::CommitWatcher> changes);

private:
    struct Request {
        consume::Consumer* consumer;
        consume::Consumer::WakeEpoch epoch;
    };

    void run(const std::stop_token& stop);
    void poll_tables(bool database_changed);
    void poll_table(const std::vector<Request>& requests);

    db::Database& database_;
    Observer& observer_;
    const Consumers& consumers_;
    std::unique_ptr<db::CommitWatcher> changes_;
    EventFd stopped_;
    std::jthread thread_; // declared last, because it uses the other members
};

} // namespace rowq::detail::broker
