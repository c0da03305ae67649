#include "cron/run_planner.hpp"

#include "base/backoff.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::cron {

// Forgets the schedules that have changed or are no longer listed.
RunPlanner::Plan RunPlanner::plan(std::vector<UpcomingRun> upcoming, Time now) {
    Plan result;
    std::map<std::string, Waiting> still_waiting;
    for (auto& run : upcoming) {
        auto wait = run.due_in;
        const auto found = waiting_.find(run.name);
        if (found != waiting_.end() && found->second.revision == run.revision) {
            wait = std::max(
                wait, std::chrono::ceil<std::chrono::microseconds>(found->second.until - now));
            still_waiting.insert(*found);
        }
        if (wait.count() <= 0)
            result.due.push_back(std::move(run));
        else
            result.next_in = std::min(wait, result.next_in.value_or(wait));
    }
    waiting_ = std::move(still_waiting);
    return result;
}

void RunPlanner::postpone(const UpcomingRun& run, Time now) {
    entry_for(run).until = now + std::chrono::milliseconds(500);
}

void RunPlanner::back_off(const UpcomingRun& run, Time now) {
    constexpr Backoff backoff{std::chrono::seconds(2), std::chrono::seconds(30)};
    auto& entry = entry_for(run);
    entry.until = now + backoff.delay(++entry.failures);
}

RunPlanner::Waiting& RunPlanner::entry_for(const UpcomingRun& run) {
    auto& entry = waiting_[run.name];
    if (entry.revision != run.revision) entry = {.revision = run.revision};
    return entry;
}

} // namespace rowq::detail::cron
