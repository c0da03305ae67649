// Decides which runs of a due schedule get a job. Pure.
#pragma once

#include "cron/timing.hpp"

#include <rowq/schedule.hpp>

#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

namespace rowq::detail::cron {

// A run that is later than this counts as missed.
inline constexpr std::chrono::minutes max_run_delay{1};
// Bounds the size of one transaction. A schedule with more runs to catch up on stays due.
inline constexpr std::size_t max_runs_at_once = 10;

struct DueRuns {
    std::vector<Timestamp> runs = {};      // oldest first
    Timestamp next = {};                   // the schedule's next run, after all of `runs`
    std::optional<Timestamp> skipped = {}; // the latest run, if a `skip` policy leaves it out
};

// Applies the schedule's policy for missed runs to those from `first` to `now`. Requires
// `first <= now`. The work does not grow with the number of runs that are left out.
[[nodiscard]] DueRuns due_runs(
    const Schedule& schedule, const Timing& timing, Timestamp first, Timestamp now);

} // namespace rowq::detail::cron
