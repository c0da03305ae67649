#include "features/cron/definition.hpp"

#include "core/foundation/base/json_object.hpp"
#include "core/foundation/base/stable_hash.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "features/cron/timing.hpp"

#include <rowq/error.hpp>
#include <rowq/internal/checks.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>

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

void check_new_timing(const Schedule& schedule) {
    if (schedule.cron.empty()) return;
    detail::cron::CronExpression(schedule.cron).require_same_days_as_cron();
}

std::vector<RunTime> next_runs(const Schedule& schedule, TimePoint after, std::size_t count) {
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
    auto text = format_timestamp(time);
    text[text.find(' ')] = 'T';
    return text.substr(0, text.size() - 3) + "Z"; // milliseconds
}

} // namespace rowq

namespace rowq::detail::cron {

namespace {

constexpr std::size_t max_schedule_name_bytes = 200;
constexpr std::size_t max_schedule_payload_bytes = 64 * 1024;
constexpr std::size_t max_definition_bytes = 16 * 1024;
constexpr int max_missed_limit = 1'000;

void require_of_schedule(bool holds, std::string_view otherwise) {
    if (!holds) throw Error(ErrorCode::invalid_config, otherwise);
}

bool is_all_text(const std::map<std::string, std::string>& values) {
    return std::ranges::all_of(
        values, [](const auto& one) { return is_text_id(one.first) && is_text_id(one.second); });
}

bool has_valid_max_missed(const Schedule& schedule) {
    return schedule.max_missed >= 1 && schedule.max_missed <= max_missed_limit;
}

// Returns false for an unknown key or policy, or a number that is out of range.
bool read_definition_field(
    Schedule& schedule, const std::string& key, const nlohmann::json& value) {
    const auto assign = [](auto& field, const auto& parsed) {
        field = parsed.value_or(field);
        return parsed.has_value();
    };
    if (key == "missed")
        return assign(schedule.missed, parse_missed_runs(value.get<std::string>()));
    if (key == "overlap") return assign(schedule.overlap, parse_overlap(value.get<std::string>()));
    if (key == "max_missed") {
        schedule.max_missed =
            static_cast<int>(json_integer(value, 1, max_missed_limit).value_or(0));
        return has_valid_max_missed(schedule);
    }
    if (key == "priority") return (schedule.priority = json_integer(value)).has_value();
    if (key == "every_ms" || key == "expires_ms") {
        const auto count = json_integer(value, 1, max_stored_milliseconds);
        if (count)
            (key == "every_ms" ? schedule.every : schedule.expires) =
                std::chrono::milliseconds(*count);
        return count.has_value();
    }
    if (key == "cron")
        schedule.cron = value.get<std::string>();
    else if (key == "time_zone")
        schedule.time_zone = value.get<std::string>();
    else if (key == "queue")
        schedule.queue = value.get<std::string>();
    else if (key == "kind")
        schedule.kind = value.get<std::string>();
    else if (key == "headers" && value.is_object())
        schedule.headers = value.dump();
    else if (key == "partition_key")
        schedule.partition_key = value.get<std::string>();
    else if (key == "columns")
        value.get_to(schedule.columns);
    else
        return false;
    return true;
}

std::optional<Schedule> try_decode_definition(std::string_view text) try {
    const auto object = parse_json(text);
    if (!object || !object->is_object()) return std::nullopt;
    Schedule schedule;
    for (auto field = object->begin(); field != object->end(); ++field) {
        if (!read_definition_field(schedule, field.key(), field.value())) return std::nullopt;
    }
    return schedule;
} catch (const nlohmann::json::exception&) {
    return std::nullopt;
}

} // namespace

// MySQL ignores trailing spaces when it compares names.
bool is_schedule_name(std::string_view name) {
    return !name.empty() && name.size() <= max_schedule_name_bytes && name.front() != ' ' &&
           name.back() != ' ' && printable(on_one_line(std::string(name))) == name;
}

void check_schedule(const Schedule& schedule) {
    require_of_schedule(
        is_schedule_name(schedule.name),
        "a schedule's name must be UTF-8 text of 1 to 200 bytes, without control characters and "
        "without a space at either end");
    static_cast<void>(Timing(schedule));
    require_of_schedule(
        schedule.payload.size() <= max_schedule_payload_bytes,
        "a schedule's payload must not exceed 64 KiB: store the data elsewhere and refer to it");
    require_of_schedule(has_valid_max_missed(schedule), "max_missed must be from 1 to 1000");
    require_of_schedule(
        schedule.overlap != Overlap::skip || schedule.missed != MissedRuns::all,
        "the jobs for all missed runs would overlap: allow overlap, or choose another policy for "
        "missed runs");
    require_of_schedule(
        is_text_id(schedule.queue) && is_text_id(schedule.kind) &&
            is_text_id(schedule.partition_key.value_or("")) && is_all_text(schedule.columns),
        "a schedule's queue, kind, partition key and columns must be UTF-8 without zero bytes");
    const auto headers = parse_json(schedule.headers);
    require_of_schedule(
        headers && headers->is_object(), "a schedule's headers must be a JSON object, in UTF-8");
    require_of_schedule(
        headers->dump().find("\\u0000") == std::string::npos,
        "a schedule's headers must be UTF-8 without zero bytes");
    require_of_schedule(
        !headers->contains(schedule_header) && !headers->contains(scheduled_at_header),
        "rowq sets the headers rowq_schedule and rowq_scheduled_at: leave them out");
    require_of_schedule(
        encode_definition(schedule).size() <= max_definition_bytes,
        "a schedule's headers and columns must not exceed 16 KiB");
}

std::string encode_definition(const Schedule& schedule) {
    nlohmann::json object{
        {"time_zone", schedule.time_zone},
        {"queue", schedule.queue},
        {"missed", to_string(schedule.missed)},
        {"max_missed", schedule.max_missed},
        {"overlap", to_string(schedule.overlap)}};
    if (!schedule.cron.empty()) object["cron"] = schedule.cron;
    if (!schedule.kind.empty()) object["kind"] = schedule.kind;
    if (schedule.every)
        object["every_ms"] = std::chrono::ceil<std::chrono::milliseconds>(*schedule.every).count();
    if (schedule.expires)
        object["expires_ms"] =
            std::chrono::ceil<std::chrono::milliseconds>(*schedule.expires).count();
    if (schedule.priority) object["priority"] = *schedule.priority;
    if (const auto headers = parse_json(schedule.headers); headers && !headers->empty())
        object["headers"] = *headers;
    if (schedule.partition_key) object["partition_key"] = *schedule.partition_key;
    if (!schedule.columns.empty()) object["columns"] = schedule.columns;
    return object.dump();
}

Schedule decode_definition(std::string_view text) {
    if (auto schedule = try_decode_definition(text)) return std::move(*schedule);
    throw Error(
        ErrorCode::schema,
        "this version of rowq cannot read the schedule's definition: upgrade rowq, or add the "
        "schedule again");
}

std::string digest_of(const Schedule& schedule) {
    return fmt::format("{:x}", stable_hash({encode_definition(schedule), schedule.payload}));
}

} // namespace rowq::detail::cron
