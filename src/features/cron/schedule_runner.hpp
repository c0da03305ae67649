// Enqueues the jobs of one table's schedules when they are due.
#pragma once

#include "core/foundation/runtime/service.hpp"
#include "features/cron/schedule_changes.hpp"

#include <rowq/clock.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace rowq::detail::cron {

// Decides which schedules a process tries to run, and when to look again.
// A schedule that could not be run stays due in the database, where another process may succeed
// with it. This process backs off, until the schedule changes. Pure, and not thread safe.
class RunPlanner {
public:
    using Time = runtime::Time;

    struct Plan {
        std::vector<UpcomingRun> due = {};
        // The time until a further schedule can be tried. Empty if there is none.
        std::optional<std::chrono::microseconds> next_in = {};
    };

    // How many upcoming runs to read in order to see `wanted` that are not backing off.
    [[nodiscard]] std::size_t rows_needed(std::size_t wanted) const noexcept {
        return wanted + waiting_.size();
    }
    [[nodiscard]] Plan plan(std::vector<UpcomingRun> upcoming, Time now);

    // The run was locked, or the database was briefly unavailable.
    void postpone(const UpcomingRun& run, Time now);
    // The attempt failed. The delay doubles from 2 s to 30 s.
    void back_off(const UpcomingRun& run, Time now);
    // Only other processes declare the schedule. The first call gives them 5 s to take the run, and
    // returns true. A further call means that they have not, and puts the schedule aside.
    [[nodiscard]] bool wait_for_others(const UpcomingRun& run, Time now);

private:
    struct Waiting {
        std::int64_t revision = 0;
        int failures = 0;
        Time until = {};
        bool has_waited_for_others = false;
    };

    [[nodiscard]] Waiting& entry_for(const UpcomingRun& run);

    std::map<std::string, Waiting> waiting_; // by name
};

// A service that has the table's poll ask for the next run once a second, and wakes up for its exact
// time. Idle schedules thus cost no round trip.
//
// That query misses a schedule whose next run was chosen while the database's clock was ahead. The
// runner therefore reviews all schedules at the start, when the clock goes back, and once a minute.
class ScheduleRunner {
public:
    using Time = runtime::Time;

    // Called by the service's steps.
    struct Callbacks {
        std::function<bool()> may_have_schedules; // nothing is sent while this returns false
        // The description with which to insert a schedule's jobs. It must outlive the runner.
        std::function<const TableSpec&(const Schedule&)> description;
        workflow::PushEffectsByTable effects;
        std::function<void(std::string_view queue, std::size_t jobs)> enqueued;
        std::function<void(std::string_view text)> warn;
    };

    // Does not connect. `database` and `clock` must outlive the runner.
    ScheduleRunner(
        const runtime::Runtime& runtime, db::Database& database, const Clock& clock,
        std::string_view table, const std::shared_ptr<notify::TablePoll>& poll,
        Declarations declared, Callbacks callbacks);

    // Stopping it lets the current transaction finish, but starts no other.
    [[nodiscard]] runtime::Service& service() noexcept { return service_; }
    // By the last reading; `never` if there is no schedule. Thread safe.
    [[nodiscard]] Time next_run() const noexcept { return next_run_; }

private:
    [[nodiscard]] Time step(Time now);
    // Returns nothing if the schedules cannot be read.
    [[nodiscard]] RunPlanner::Plan look_ahead(std::size_t wanted);
    void watch_clock(Timestamp database_now);
    [[nodiscard]] bool needs_review() const;
    [[nodiscard]] std::vector<UpcomingRun> review();    // returns the schedules to attempt
    [[nodiscard]] bool attempt(const UpcomingRun& due); // false if the database is unreachable
    [[nodiscard]] const ScheduledJobs& jobs_of(const Schedule& schedule);
    void retire(const UpcomingRun& due);
    void record_failure(const UpcomingRun& due, const Error& error);
    void warn_once(const std::string& text);

    const Clock& clock_;
    const Declarations declared_;
    const Callbacks callbacks_;
    ScheduleStore store_;
    notify::PolledRead upcoming_;
    // Read again after a failure, to follow schema changes.
    std::map<const TableSpec*, ScheduledJobs> jobs_;
    RunPlanner planner_;
    bool is_located_ = false;
    bool expects_runs_ = false; // the next step is for a run, so it reads more than one
    std::chrono::seconds poll_period_{};
    Time next_review_{};
    // The least by which the database's clock was ahead of the steady one at the last reading.
    // Empty if that failed or found no schedule.
    std::optional<std::chrono::microseconds> clock_offset_;
    std::map<std::string, int> blocked_tries_; // consecutive ones, by schedule
    std::set<std::string> warned_;
    std::atomic<Time> next_run_ = runtime::never;
    runtime::Service service_;
};

} // namespace rowq::detail::cron
