#include "features/history/settings.hpp"

#include "core/foundation/base/json_object.hpp"
#include "core/foundation/base/value_conversions.hpp"

namespace rowq::detail::history {

HistorySettings Settings::of(std::string_view queue) const {
    HistorySettings settings{
        .queue = std::string(queue),
        .enabled = is_on_by_default,
        .payload_bytes = has_row_security ? 0 : 8'192,
        .log_bytes = has_row_security ? 0 : 4'096,
        .max_age = std::chrono::days(7),
        .max_bytes = 1'000'000'000};
    for (const auto name : {std::string_view(), queue}) {
        if (const auto found = stored.find(name); found != stored.end())
            settings = overlaid(std::move(settings), found->second);
    }
    return settings;
}

HistorySettings overlaid(HistorySettings base, const HistorySettings& changes) {
    if (changes.enabled) base.enabled = changes.enabled;
    if (changes.payload_bytes) base.payload_bytes = changes.payload_bytes;
    if (changes.log_bytes) base.log_bytes = changes.log_bytes;
    if (changes.max_age) base.max_age = changes.max_age;
    if (changes.max_bytes) base.max_bytes = changes.max_bytes;
    return base;
}

std::string problem_with(const HistorySettings& settings) {
    constexpr std::int64_t max_part = 1'048'576, min_total = 10'000,
                           max_total = 1'000'000'000'000'000;
    const auto is_outside = [](const auto& value, auto min, auto max) {
        return value && (*value < min || *value > max);
    };
    if (is_outside(settings.payload_bytes, 0, max_part) ||
        is_outside(settings.log_bytes, 0, max_part))
        return "the history can keep between 0 bytes and 1 MiB of a payload or a log";
    if (is_outside(settings.max_age, std::chrono::seconds(1), std::chrono::days(36'525)))
        return "the maximum age of the history must be between 1 s and 100 years";
    if (is_outside(settings.max_bytes, min_total, max_total))
        return "the maximum size of the history must be between 10 kB and 1,000 TB";
    if (!settings.queue.empty() && (settings.max_age || settings.max_bytes))
        return "the maximum age and size apply to the whole table: leave the queue out";
    return {};
}

std::string encode_settings(const HistorySettings& settings) {
    JsonMembers members{{"queue", quote_json(settings.queue)}};
    const auto add = [&](const char* name, std::optional<std::int64_t> value) {
        if (value) members.push_back({name, std::to_string(*value)});
    };
    if (settings.enabled) members.push_back({"enabled", *settings.enabled ? "true" : "false"});
    add("payload_bytes", settings.payload_bytes);
    add("log_bytes", settings.log_bytes);
    if (settings.max_age) add("max_age_s", settings.max_age->count());
    add("max_bytes", settings.max_bytes);
    return join_json_object(members);
}

std::optional<HistorySettings> decode_settings(std::string_view text) {
    const auto members = split_json_object(text);
    if (!members) return std::nullopt;
    HistorySettings settings;
    for (const auto& member : *members) {
        const auto value = column_value(member);
        const auto number = as_integer(value);
        if (member.name == "queue") settings.queue = as_text(value).value_or("");
        if (member.name == "enabled") settings.enabled = as_bool(value);
        if (member.name == "payload_bytes") settings.payload_bytes = number;
        if (member.name == "log_bytes") settings.log_bytes = number;
        if (member.name == "max_age_s" && number) settings.max_age = std::chrono::seconds(*number);
        if (member.name == "max_bytes") settings.max_bytes = number;
    }
    return problem_with(settings).empty() ? std::optional(settings) : std::nullopt;
}

} // namespace rowq::detail::history
