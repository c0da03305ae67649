// Enforces the handler timeouts of a broker's subscriptions.
#pragma once

#include "base/event_fd.hpp"
#include "broker/idle_poller.hpp"

#include <algorithm>
#include <stop_token>
#include <thread>

namespace rowq::detail::broker {

// Has a thread of its own that never uses the database, so timeouts also fire during an outage.
class TimeoutMonitor {
public:
    // `consumers` must outlive this object and not change.
    explicit TimeoutMonitor(const Consumers& consumers)
        : thread_([this, &consumers](const std::stop_token& stop) { run(consumers, stop); }) {}

private:
    void run(const Consumers& consumers, const std::stop_token& stop) {
        const std::stop_callback end(stop, [this] { stopped_.set(); });
        while (!stop.stop_requested()) {
            const auto now = EventFd::Time::clock::now();
            auto next = now + std::chrono::hours(1);
            for (const auto& consumer : consumers)
                next = std::min(next, consumer->supervisor().check_timeouts(now));
            stopped_.wait(-1, next);
        }
    }

    EventFd stopped_;
    std::jthread thread_; // declared last, because it uses `stopped_`
};

} // namespace rowq::detail::broker
