// The names of the public enumerators, and of counts.
#include <rowq/admin.hpp>
#include <rowq/health.hpp>
#include <rowq/outcome.hpp>
#include <rowq/unique.hpp>

#include <algorithm>
#include <array>

namespace rowq {

namespace {

using namespace std::string_view_literals;

constexpr std::array job_state_names{"due"sv,  "delayed"sv, "running"sv,
                                     "done"sv, "dead"sv,    "other"sv};

std::string_view enum_name(auto value, const auto& names) noexcept {
    return names[static_cast<std::size_t>(value)];
}

} // namespace

std::string_view to_string(Outcome::Kind kind) noexcept {
    return enum_name(
        kind,
        std::array{"ack"sv, "drop"sv, "retry"sv, "retry_after"sv, "dead_letter"sv, "snooze"sv});
}

std::string_view to_string(Health::State state) noexcept {
    return enum_name(state, std::array{"starting"sv, "running"sv, "stopping"sv, "stopped"sv});
}

std::string_view to_string(Severity severity) noexcept {
    return enum_name(severity, std::array{"info"sv, "warning"sv, "error"sv});
}

std::string_view to_string(CancelResult result) noexcept {
    return enum_name(
        result, std::array{"cancelled"sv, "deleted"sv, "requested"sv, "finished"sv, "not_found"sv});
}

std::string_view to_string(PushOutcome outcome) noexcept {
    return enum_name(
        outcome, std::array{"inserted"sv, "duplicate"sv, "replaced"sv, "queued_behind"sv});
}

std::string_view to_string(JobState state) noexcept { return enum_name(state, job_state_names); }

std::optional<JobState> parse_job_state(std::string_view name) noexcept {
    const auto* found = std::ranges::find(job_state_names, name);
    if (found == job_state_names.end()) return std::nullopt;
    return static_cast<JobState>(found - job_state_names.begin());
}

std::string to_string(const Count& count) {
    const auto number = std::to_string(count.value);
    if (count.accuracy == Count::Accuracy::at_least) return number + "+";
    return count.accuracy == Count::Accuracy::estimate ? "~" + number : number;
}

} // namespace rowq
