// Enqueues the jobs of one table's schedules when they are due.
#pragma once

#include "base/event_fd.hpp"
#include "cron/run_planner.hpp"
#include "cron/schedule_store.hpp"
#include "cron/scheduled_jobs.hpp"

#include <rowq/clock.hpp>

#include <atomic>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <thread>

namespace rowq::detail::cron {

// poll() asks the database for the next run. Only if that is near does it start a thread, which
// waits for the exact time and enqueues. Idle schedules thus cost one query per poll, and a blocked
// enqueue never delays the caller.
//
// That query misses a schedule whose next run was chosen while the database's clock was ahead. The
// thread therefore reviews all schedules at the start, when the clock goes back, and once a minute.
class ScheduleRunner {
public:
    using Time = std::chrono::steady_clock::time_point;

    // Called on the thread of poll() or on the runner's own, but not concurrently.
    struct Callbacks {
        std::function<void(std::string_view queue)> enqueued;
        std::function<void(std::string_view text)> warn;
    };

    // Does not connect. `database` and `clock` must outlive the runner.
    ScheduleRunner(db::Database& database, const Clock& clock, Table table, Callbacks callbacks);
    ~ScheduleRunner();
    ScheduleRunner(const ScheduleRunner&) = delete;
    ScheduleRunner& operator=(const ScheduleRunner&) = delete;

    [[nodiscard]] const std::string& table_name() const noexcept { return table_.name(); }

    // Call once a second, from one thread. Reports failures through the callback.
    void poll(Time now);
    // Lets the current transaction finish, but starts no other. Thread safe.
    void request_stop() noexcept;
    // Call after request_stop() and after the last poll().
    void join();

private:
    // Returns nothing if the schedules cannot be read.
    [[nodiscard]] RunPlanner::Plan look_ahead(std::size_t wanted, Time now);
    void watch_clock(Timestamp database_now, Time asked_at);
    [[nodiscard]] bool needs_review() const;
    [[nodiscard]] std::vector<UpcomingRun> review(); // returns the schedules to attempt
    void run(RunPlanner::Plan plan);
    [[nodiscard]] bool attempt(const UpcomingRun& due); // false if the database is unreachable
    void record_failure(const UpcomingRun& due, const Error& error);
    void warn_once(const std::string& text);

    const Clock& clock_;
    const Table table_;
    const Callbacks callbacks_;

    // These belong to the runner's thread while `busy_` is set, and otherwise to poll().
    ScheduleStore store_;
    std::optional<ScheduledJobs> jobs_; // read again after a failure, to follow schema changes
    RunPlanner planner_;
    bool is_located_ = false;
    Time next_poll_{};
    Time next_review_{};
    // The least by which the database's clock was ahead of the steady one at the last reading.
    // Empty if that failed or found no schedule.
    std::optional<std::chrono::microseconds> clock_offset_;
    std::map<std::string, int> lock_timeouts_; // consecutive ones, by schedule
    std::set<std::string> warned_;

    std::atomic<bool> busy_ = false;
    std::atomic<bool> stopping_ = false;
    EventFd stopped_;
    std::jthread thread_; // declared last, because it uses the other members
};

} // namespace rowq::detail::cron
