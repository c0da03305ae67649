// Implements the functions of <rowq/schedule.hpp>.
#include "base/json_object.hpp"
#include "base/value_conversions.hpp"
#include "cron/definition.hpp"
#include "cron/timing.hpp"

#include <rowq/schedule.hpp>

namespace rowq {

std::string_view to_string(MissedRuns policy) noexcept {
    if (policy == MissedRuns::skip) return "skip";
    return policy == MissedRuns::one ? "one" : "all";
}

std::string_view to_string(Overlap policy) noexcept {
    return policy == Overlap::skip ? "skip" : "allow";
}

std::string_view to_string(ScheduleChange change) noexcept {
    if (change == ScheduleChange::added) return "added";
    return change == ScheduleChange::updated ? "updated" : "unchanged";
}

std::optional<MissedRuns> parse_missed_runs(std::string_view name) noexcept {
    for (const auto policy : {MissedRuns::skip, MissedRuns::one, MissedRuns::all}) {
        if (to_string(policy) == name) return policy;
    }
    return std::nullopt;
}

std::optional<Overlap> parse_overlap(std::string_view name) noexcept {
    for (const auto policy : {Overlap::allow, Overlap::skip}) {
        if (to_string(policy) == name) return policy;
    }
    return std::nullopt;
}

std::vector<RunTime> next_runs(const Schedule& schedule, Timestamp after, std::size_t count) {
    const detail::cron::Timing timing(schedule);
    std::vector<RunTime> runs;
    while (runs.size() < count) {
        after = timing.next(after);
        runs.push_back({after, timing.utc_offset(after)});
    }
    return runs;
}

std::optional<ScheduledRun> ScheduledRun::from_headers(std::string_view headers) {
    using namespace detail;
    if (headers.find(cron::schedule_header) == std::string_view::npos) return std::nullopt;
    std::optional<std::string> name;
    std::optional<Timestamp> scheduled_at;
    for (const auto& member : split_json_object(headers).value_or(JsonMembers())) {
        if (member.name == cron::schedule_header) name = as_text(column_value(member));
        if (member.name == cron::scheduled_at_header)
            scheduled_at = parse_timestamp(as_text(column_value(member)).value_or(""));
    }
    if (!name || !scheduled_at) return std::nullopt;
    return ScheduledRun{std::move(*name), *scheduled_at};
}

std::string ScheduledRun::time_text() const {
    auto text = detail::format_timestamp(time);
    text[text.find(' ')] = 'T';
    return text.substr(0, text.size() - 3) + "Z"; // milliseconds
}

} // namespace rowq
