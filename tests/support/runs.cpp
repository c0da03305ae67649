// Detects overlapping and out-of-order handler runs.
#include "support/runs.hpp"

#include <algorithm>

namespace rowq::test {

namespace {

void sort_by_begin(std::vector<Run>& runs) {
    std::stable_sort(
        runs.begin(), runs.end(), [](const Run& a, const Run& b) { return a.begin < b.begin; });
}

std::string named(const Run& run) {
    return "row " + run.row + " (process " + std::to_string(run.pid) + ")";
}

std::string at(const Run& run) { return " at " + std::to_string(run.begin) + "\n"; }

} // namespace

bool surely_before(const Place& a, const Place& b) {
    // A delayed job holds up no other, and the history does not say when it became due.
    if (a.priority != b.priority) return a.priority < b.priority && a.put_off_until == 0;
    if (a.put_off_until == 0 && b.put_off_until == 0) return a.id < b.id;
    // Allow for differences between the processes' clocks.
    constexpr std::int64_t differing_clocks = 100'000'000;
    return a.put_off_until == 0 || a.put_off_until + differing_clocks < b.put_off_from;
}

std::string overlaps(std::vector<Run> runs) {
    sort_by_begin(runs);
    std::string problems;
    const Run* last_to_end = nullptr;
    for (const Run& run : runs) {
        if (last_to_end != nullptr && run.begin < last_to_end->end)
            problems += named(run) + " started while " + named(*last_to_end) + " ran," + at(run);
        if (last_to_end == nullptr || run.end > last_to_end->end) last_to_end = &run;
    }
    return problems;
}

std::string passed_over(std::vector<Run> runs) {
    sort_by_begin(runs);
    std::string problems;
    for (std::size_t i = 1; i < runs.size(); ++i) {
        if (!runs[i].place) continue;
        // This job was claimed after the previous run ended, so any job available by then was a
        // candidate.
        const auto claimed = std::min(runs[i - 1].end, runs[i].begin);
        const auto other = std::find_if(
            runs.begin() + static_cast<std::ptrdiff_t>(i) + 1, runs.end(), [&](const Run& later) {
                return later.place && later.free_since <= claimed &&
                       surely_before(*later.place, *runs[i].place);
            });
        if (other != runs.end())
            problems += named(runs[i]) + " passed over " + named(*other) + "," + at(runs[i]);
    }
    return problems;
}

} // namespace rowq::test
