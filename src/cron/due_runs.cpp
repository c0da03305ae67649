#include "cron/due_runs.hpp"

#include <algorithm>

namespace rowq::detail::cron {

namespace {

// Returns the last `count` runs from `first` to `now`. Looks back twice as far until it has enough.
std::vector<Timestamp> latest_runs(
    const Timing& timing, Timestamp first, Timestamp now, std::size_t count) {
    for (std::chrono::seconds window(1);; window *= 2) {
        const bool is_complete = now - window <= first;
        std::vector<Timestamp> runs;
        for (auto run = is_complete ? first : timing.next(now - window); run <= now;
             run = timing.next(run))
            runs.push_back(run);
        if (runs.size() > count)
            runs.erase(runs.begin(), runs.end() - static_cast<std::ptrdiff_t>(count));
        if (is_complete || runs.size() == count) return runs;
    }
}

} // namespace

DueRuns due_runs(const Schedule& schedule, const Timing& timing, Timestamp first, Timestamp now) {
    const int count = schedule.missed == MissedRuns::all ? schedule.max_missed : 1;
    DueRuns due{latest_runs(timing, first, now, static_cast<std::size_t>(count)), timing.next(now)};
    if (due.runs.size() > max_runs_at_once) {
        due.next = due.runs[max_runs_at_once];
        due.runs.resize(max_runs_at_once);
    }
    if (schedule.missed == MissedRuns::skip && now - due.runs.back() > max_run_delay) {
        due.skipped = due.runs.back();
        due.runs.clear();
    }
    return due;
}

} // namespace rowq::detail::cron
