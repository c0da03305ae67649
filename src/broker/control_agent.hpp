// The thread that keeps a broker in step with the control tables.
#pragma once

#include "base/event_fd.hpp"
#include "broker/idle_poller.hpp"
#include "broker/table_agent.hpp"
#include "consume/last_error.hpp"
#include "cron/schedule_runner.hpp"

#include <atomic>
#include <future>
#include <list>
#include <thread>

namespace rowq::detail::broker {

// Runs one TableAgent per table, and polls the schedule runners, once a second.
class ControlAgent {
public:
    // Applies the current directives, so that no paused or cancelled job starts. Throws Error if
    // they cannot be read. The consumers and runners must outlive this object.
    ControlAgent(
        db::Database& database, const Consumers& consumers,
        std::list<cron::ScheduleRunner>& runners);
    ~ControlAgent() { stop(); }
    ControlAgent(const ControlAgent&) = delete;
    ControlAgent& operator=(const ControlAgent&) = delete;

    void start();
    void announce_shutdown() noexcept { stopping_ = true; }
    // Removes the heartbeats. If that takes too long, aborts all calls to the database, so call it
    // after everything else that uses the database has stopped.
    void stop();

    // Why the database could not be reached the last time; empty if it could. Thread safe.
    [[nodiscard]] std::string error() const { return error_.text(); }

private:
    void run(const std::stop_token& stop);
    void synchronize();
    void poll_schedules(EventFd::Time now);

    db::Database& database_;
    std::list<TableAgent> tables_;
    std::list<cron::ScheduleRunner>& runners_;
    consume::LastError error_;
    std::atomic<bool> stopping_ = false;
    EventFd stopped_;
    std::promise<void> finished_;
    std::jthread thread_; // declared last, because it uses the other members
};

} // namespace rowq::detail::broker
