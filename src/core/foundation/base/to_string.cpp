// The text forms of the public enumerators, counts, ids and rates.
#include <rowq/admin.hpp>
#include <rowq/health.hpp>
#include <rowq/limit.hpp>
#include <rowq/outcome.hpp>
#include <rowq/push_options.hpp>
#include <rowq/table_options.hpp>
#include <rowq/value.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>
#include <utility>

namespace rowq {

namespace {

using namespace std::string_view_literals;

constexpr std::array job_state_names{"due"sv,       "deferred"sv, "scheduled"sv, "retrying"sv,
                                     "waiting"sv,   "running"sv,  "done"sv,      "dead"sv,
                                     "cancelled"sv, "expired"sv,  "other"sv};

std::string_view enum_name(auto value, const auto& names) noexcept {
    return names[static_cast<std::size_t>(value)];
}

} // namespace

std::string_view to_string(Outcome::Type kind) noexcept {
    return enum_name(
        kind,
        std::array{"ack"sv, "drop"sv, "retry"sv, "retry_after"sv, "dead_letter"sv, "snooze"sv});
}

std::string_view to_string(PauseScope scope) noexcept {
    return enum_name(scope, std::array{"none"sv, "key"sv, "queue"sv});
}

std::optional<PauseScope> parse_pause_scope(std::string_view name) noexcept {
    for (const auto scope : {PauseScope::none, PauseScope::key, PauseScope::queue}) {
        if (to_string(scope) == name) return scope;
    }
    return std::nullopt;
}

std::string_view to_string(KeyHold hold) noexcept {
    return enum_name(
        hold, std::array{
                  "paused"sv, "paused_by_handler"sv, "head_dead"sv, "head_delayed"sv,
                  "concurrency_limited"sv, "rate_limited"sv});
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
    return enum_name(outcome, std::array{"inserted"sv, "duplicate"sv, "replaced"sv, "deferred"sv});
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

namespace {
constexpr std::array ordering_names{"none"sv,         "key"sv,   "key-skip-dead"sv,
                                    "key-relaxed"sv,  "queue"sv, "queue-skip-dead"sv,
                                    "queue-relaxed"sv};
} // namespace

std::string_view to_string(Ordering order) noexcept {
    return ordering_names.at(static_cast<std::size_t>(order));
}

std::optional<Ordering> parse_ordering(std::string_view name) noexcept {
    for (std::size_t i = 0; i < ordering_names.size(); ++i) {
        if (ordering_names.at(i) == name) return static_cast<Ordering>(i);
    }
    return std::nullopt;
}

std::string_view to_string(ClaimStrategy strategy) noexcept {
    switch (strategy) {
    case ClaimStrategy::row_lock: return "row-lock";
    case ClaimStrategy::lease: return "lease";
    case ClaimStrategy::advisory: return "advisory";
    }
    return {};
}

std::optional<ClaimStrategy> parse_claim_strategy(std::string_view name) noexcept {
    for (const auto one :
         {ClaimStrategy::row_lock, ClaimStrategy::lease, ClaimStrategy::advisory}) {
        if (to_string(one) == name) return one;
    }
    return std::nullopt;
}

std::string_view to_string(Isolation level) noexcept {
    static constexpr std::array<std::string_view, 4> names{
        "read_uncommitted", "read_committed", "repeatable_read", "serializable"};
    return names.at(static_cast<std::size_t>(level));
}

std::string to_string(const Id& id) {
    return id.is_integer() ? std::to_string(id.integer()) : std::get<std::string>(id.to_value());
}

Value Id::to_value() const {
    return std::visit([](const auto& id) { return Value(id); }, value_);
}

void Id::reject_as_integer() const {
    throw Error(
        ErrorCode::invalid_config,
        "the id is text, not an integer: call rowq::to_string() instead");
}

std::string to_string(const Outcome& outcome) {
    if (outcome.waits()) return "waiting";
    const auto type = outcome.type();
    if (type != Outcome::Type::retry_after && type != Outcome::Type::snooze)
        return std::string(to_string(type));
    const auto pause = outcome.pauses() == PauseScope::none
                           ? std::string()
                           : fmt::format(", pause={}", to_string(outcome.pauses()));
    return fmt::format(
        "{}({}s{})", to_string(type), std::chrono::duration<double>(outcome.delay()).count(),
        pause);
}

std::int64_t Rate::effective_burst() const noexcept {
    const auto length = std::max<std::int64_t>(period.count(), 1);
    const auto count = std::clamp<std::int64_t>(jobs, 1, max_limit);
    return burst.value_or(std::min((count * 100 - 1) / length + 1, max_limit));
}

std::string to_string(const Rate& rate) {
    constexpr std::array<std::pair<std::int64_t, std::string_view>, 3> units{
        {{3'600'000, "h"}, {60'000, "m"}, {1'000, "s"}}};
    const std::int64_t length = rate.period.count();
    for (const auto& [size, unit] : units) {
        if (length == size) return fmt::format("{}/{}", rate.jobs, unit);
        if (length % size == 0) return fmt::format("{}/{}{}", rate.jobs, length / size, unit);
    }
    return fmt::format("{}/{}ms", rate.jobs, length);
}

} // namespace rowq
