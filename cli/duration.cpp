// Parses and formats durations and times.
#include "duration.hpp"

#include "global_options.hpp"

#include <rowq/config.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <array>
#include <ctime>
#include <optional>

namespace rowq::cli {

using namespace std::chrono_literals;

namespace {

std::tm calendar_fields(Timestamp time, std::tm* (*convert)(const std::time_t*, std::tm*)) {
    const std::time_t count =
        std::chrono::floor<std::chrono::seconds>(time).time_since_epoch().count();
    std::tm fields{};
    convert(&count, &fields);
    return fields;
}

Timestamp from_local_fields(std::tm fields) {
    fields.tm_isdst = -1; // as on that day
    return Timestamp(std::chrono::seconds(std::mktime(&fields)));
}

struct TypedTime {
    Timestamp time; // read as UTC if it has no offset
    bool has_offset = false;
};

// Reads a date with an optional time and offset, as RFC 3339, `date`, Go and Ruby write it.
std::optional<TypedTime> read_typed_time(std::string text) {
    for (char& c : text) {
        if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
        if (c == ',') c = '.';
    }
    constexpr std::string_view utc = " UTC";
    const bool names_utc = text.ends_with(utc);
    if (names_utc) text.resize(text.size() - utc.size());
    constexpr std::size_t date_size = std::string_view("2026-11-30").size();
    auto clock = text.substr(0, text.find_first_of("Z+-", date_size));
    const auto zone = text.substr(clock.size());
    if (clock.ends_with(' ')) clock.pop_back();
    for (const char* omitted : {"", ":00", " 00:00:00"}) {
        if (const auto time = parse_timestamp(fmt::format("{}{}{}", clock, omitted, zone)))
            return TypedTime{*time, names_utc || !zone.empty()};
    }
    return std::nullopt;
}

} // namespace

std::chrono::milliseconds parse_duration(std::string_view option, const std::string& text) {
    return parse_option(option, rowq::parse_duration, text);
}

std::string format_relative_time(std::chrono::microseconds from_now) {
    const auto span = std::chrono::abs(from_now);
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(span).count();
    const std::string text = seconds >= 172'800 ? fmt::format("{}d", seconds / 86'400)
                             : seconds >= 7'200 ? fmt::format("{}h", seconds / 3'600)
                             : seconds >= 120   ? fmt::format("{}m", seconds / 60)
                                                : fmt::format("{}s", seconds);
    return from_now > 0us ? "in " + text : text + " ago";
}

std::string format_duration(std::chrono::microseconds duration) {
    const auto in_units = [&](std::chrono::duration<double> unit, const char* name) {
        const double count = duration / unit;
        return count < 100 ? fmt::format("{:.3g}{}", count, name)
                           : fmt::format("{:.0f}{}", count, name);
    };
    if (duration >= 48h) return in_units(24h, "d");
    if (duration >= 2h) return in_units(1h, "h");
    if (duration >= 2min) return in_units(1min, "m");
    return duration >= 1s ? in_units(1s, "s") : in_units(1ms, "ms");
}

Timestamp parse_due_time(std::string_view option, const std::string& text) {
    const auto typed = read_typed_time(text);
    if (typed && typed->has_offset) return typed->time;
    throw UsageError(fmt::format(
        "{}: \"{}\" {}; write 2030-01-31T09:00Z or 2030-01-31T09:00:00+01:00", option, text,
        typed ? "lacks a UTC offset" : "is not a valid date and time with a UTC offset"));
}

Timestamp parse_past_time(std::string_view option, const std::string& text, Timestamp now) try {
    if (text == "now") return now;
    if (text == "today" || text == "yesterday") {
        auto day = calendar_fields(now, localtime_r);
        day.tm_hour = day.tm_min = day.tm_sec = 0;
        if (text == "yesterday") --day.tm_mday;
        return from_local_fields(day);
    }
    if (const auto typed = read_typed_time(text)) {
        const auto time = typed->time;
        if (typed->has_offset) return time;
        return from_local_fields(calendar_fields(time, gmtime_r)) + time.time_since_epoch() % 1s;
    }
    return now - rowq::parse_duration(text);
} catch (const Error&) {
    throw UsageError(fmt::format(
        "{}: {} is not a time; write 2h, 7d, today, yesterday, 2026-11-30 or '2026-11-30 15:04'",
        option, shell_word(text)));
}

std::string format_local_time(Timestamp time) {
    const auto fields = calendar_fields(time, localtime_r);
    std::array<char, 64> text{};
    return {text.data(), std::strftime(text.data(), text.size(), "%F %T %Z", &fields)};
}

} // namespace rowq::cli
