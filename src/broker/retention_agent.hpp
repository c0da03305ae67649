// The thread that prunes a broker's done and dead jobs.
#pragma once

#include "base/event_fd.hpp"
#include "broker/idle_poller.hpp"
#include "broker/pruner.hpp"

#include <future>
#include <thread>
#include <vector>

namespace rowq::detail::broker {

// Runs the pruners in turn, and rests after each step so that it never keeps the database busy.
// Starts no thread unless a subscription sets keep_done() or keep_dead().
class RetentionAgent {
public:
    // Throws `invalid_config` like Pruner. The consumers must outlive this object.
    RetentionAgent(db::Database& database, const Consumers& consumers);
    ~RetentionAgent() { stop(); }
    RetentionAgent(const RetentionAgent&) = delete;
    RetentionAgent& operator=(const RetentionAgent&) = delete;

    void start();
    void request_stop() noexcept;
    // If a step does not end soon, aborts all calls to the database, so call it after everything
    // else that uses the database has stopped.
    void stop();

private:
    using Time = EventFd::Time;
    struct Task {
        Pruner pruner;
        Time due;
    };

    void run(const std::stop_token& stop);
    // Returns how long to rest.
    [[nodiscard]] static Pruner::Duration step(Task& task, const std::stop_token& stop);

    db::Database& database_;
    std::vector<Task> tasks_;
    std::optional<EventFd> stopped_;
    std::promise<void> finished_;
    std::jthread thread_; // declared last, because it uses the other members
};

} // namespace rowq::detail::broker
