// Decides which schedules a process tries to run, and when to look again.
#pragma once

#include "cron/schedule_store.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace rowq::detail::cron {

// A schedule that could not be run stays due in the database, where another process may succeed
// with it. This process backs off, until the schedule changes. Pure, and not thread safe.
class RunPlanner {
public:
    using Time = std::chrono::steady_clock::time_point;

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

private:
    struct Waiting {
        std::int64_t revision = 0;
        int failures = 0;
        Time until = {};
    };

    [[nodiscard]] Waiting& entry_for(const UpcomingRun& run);

    std::map<std::string, Waiting> waiting_; // by name
};

} // namespace rowq::detail::cron
