#include "features/cron/timing.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/text.hpp"

#include <rowq/error.hpp>
#include <rowq/internal/text.hpp>

#include <cctz/civil_time.h>
#include <cctz/time_zone.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

namespace rowq::detail::cron {

namespace {

constexpr std::size_t max_expression_bytes = 1'000;
constexpr unsigned last_day_bit = 0;

struct CronField {
    std::string_view name;
    unsigned min;
    unsigned max;
    std::string_view words = {}; // the names of the values from `min` on, each with a space
    bool takes_last_day = false;
};

constexpr CronField minute_field{"minute", 0, 59};
constexpr CronField hour_field{"hour", 0, 23};
constexpr CronField day_field{"day of the month", 1, 31, {}, true};
constexpr CronField month_field{"month", 1, 12, "jan feb mar apr may jun jul aug sep oct nov dec "};
constexpr CronField weekday_field{"day of the week", 0, 7, "sun mon tue wed thu fri sat "};

constexpr std::array<std::pair<std::string_view, std::string_view>, 7> cron_shortcuts{
    {{"@hourly", "0 * * * *"},
     {"@daily", "0 0 * * *"},
     {"@midnight", "0 0 * * *"},
     {"@weekly", "0 0 * * 0"},
     {"@monthly", "0 0 1 * *"},
     {"@yearly", "0 0 1 1 *"},
     {"@annually", "0 0 1 1 *"}}};

[[noreturn]] void reject_cron(std::string_view why) { throw Error(ErrorCode::invalid_config, why); }

std::string shown_cron(std::string_view text) {
    return printable(on_one_line(shortened(text, 100)));
}

// Keeps empty parts.
std::vector<std::string_view> split_cron(std::string_view text, std::string_view separators) {
    std::vector<std::string_view> parts;
    for (;;) {
        const auto end = text.find_first_of(separators);
        parts.push_back(text.substr(0, end));
        if (end == std::string_view::npos) return parts;
        text.remove_prefix(end + 1);
    }
}

// Returns the five fields of an expression in lower case.
std::vector<std::string_view> cron_fields(std::string_view text) {
    auto fields = split_cron(text, " \t");
    std::erase(fields, std::string_view());
    if (fields.size() == 1 && fields.front().starts_with('@')) {
        for (const auto& [name, meaning] : cron_shortcuts) {
            if (name == fields.front()) return split_cron(meaning, " ");
        }
        reject_cron("the names are @hourly, @daily, @weekly, @monthly and @yearly");
    }
    if (fields.size() != 5)
        reject_cron(fmt::format(
            "it needs 5 fields (minute, hour, day, month, weekday), as in \"30 2 * * *\", but has {}",
            fields.size()));
    return fields;
}

unsigned parse_cron_value(const CronField& field, std::string_view text) {
    constexpr std::size_t stride = 4; // three letters and a space
    for (unsigned i = 0; i * stride < field.words.size(); ++i) {
        if (field.words.substr(i * stride, stride - 1) == text) return field.min + i;
    }
    const auto value = parse_number<unsigned>(text);
    if (!value || *value < field.min || *value > field.max)
        reject_cron(fmt::format(
            "the {} must be from {} to {}, not \"{}\"", field.name, field.min, field.max,
            shown_cron(text)));
    return *value;
}

// Parses "*", "A" or "A-B", each with an optional "/STEP".
void add_cron_range(const CronField& field, std::string_view text, std::bitset<60>& values) {
    const auto slash = text.find('/');
    const bool has_step = slash != std::string_view::npos;
    const unsigned step = has_step ? parse_number<unsigned>(text.substr(slash + 1)).value_or(0) : 1;
    if (const auto max_step = field.max - field.min + 1; step < 1 || step > max_step)
        reject_cron(fmt::format(
            "a step of the {} must be from 1 to {}; for a longer period, use an interval",
            field.name, max_step));

    const auto range = text.substr(0, slash);
    const auto dash = range.find('-');
    unsigned first = field.min, last = field.max;
    if (range != "*") first = parse_cron_value(field, range.substr(0, dash));
    if (dash != std::string_view::npos)
        last = parse_cron_value(field, range.substr(dash + 1));
    else if (range != "*" && !has_step)
        last = first;
    if (&field == &weekday_field && last == 0 && first > 0) last = 7; // as in "sat-sun"
    if (first > last)
        reject_cron(fmt::format(
            "the range \"{}\" runs backwards; write two ranges with a comma", shown_cron(range)));
    for (unsigned value = first; value <= last; value += step) values.set(value);
}

std::bitset<60> parse_cron_field(const CronField& field, std::string_view text) {
    std::bitset<60> values;
    for (const auto item : split_cron(text, ",")) {
        if (field.takes_last_day && item == "l")
            values.set(last_day_bit);
        else
            add_cron_range(field, item, values);
    }
    return values;
}

[[noreturn]] void reject_timing(std::string_view why) {
    throw Error(ErrorCode::invalid_config, why);
}

// cctz reads any file that a name leads to, and "localtime" differs between hosts.
bool is_zone_name(std::string_view name) {
    const auto is_allowed = [](char c) {
        return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
               c == '/' || c == '_' || c == '+' || c == '-';
    };
    return !name.empty() && name.size() <= 64 && name.front() >= 'A' && name.front() <= 'Z' &&
           std::ranges::all_of(name, is_allowed);
}

cctz::time_zone load_zone(const std::string& name) {
    auto zone = cctz::utc_time_zone();
    if (name == "UTC" || (is_zone_name(name) && cctz::load_time_zone(name, &zone))) return zone;
    reject_timing(fmt::format(
        "this host has no time zone \"{}\": use a name such as Europe/Berlin, or install the "
        "package tzdata and restart; set TZDIR if its files are not in /usr/share/zoneinfo",
        printable(on_one_line(shortened(name, 100)))));
}

} // namespace

CronExpression::CronExpression(std::string_view text) {
    try {
        if (text.size() > max_expression_bytes)
            reject_cron(fmt::format("it is longer than {} bytes", max_expression_bytes));
        const auto lower_case = sql::lower(text);
        const auto fields = cron_fields(lower_case);
        minutes_ = parse_cron_field(minute_field, fields[0]);
        hours_ = parse_cron_field(hour_field, fields[1]);
        days_ = parse_cron_field(day_field, fields[2]);
        months_ = parse_cron_field(month_field, fields[3]);
        weekdays_ = parse_cron_field(weekday_field, fields[4]);
        if (weekdays_[7]) weekdays_.set(0).reset(7);
        either_day_ = (days_ >> 1).count() < 31 && weekdays_.count() < 7;
        either_day_in_cron_ = !fields[2].starts_with('*') && !fields[4].starts_with('*');
        if (!matches_any_day()) reject_cron("none of its months has such a day, so it never runs");
    } catch (const Error& error) {
        reject_cron(fmt::format(
            "the cron expression \"{}\" is invalid: {}", shown_cron(text), error.text()));
    }
}

// A leap year has every date, and each of its months has every weekday.
bool CronExpression::matches_any_day() const {
    using namespace std::chrono;
    for (local_days day{2000y / 1 / 1}; day < local_days{2001y / 1 / 1}; day += days(1)) {
        if (matches_day(day, either_day_)) return true;
    }
    return false;
}

// In 28 years, each date falls on each weekday.
void CronExpression::require_same_days_as_cron() const {
    using namespace std::chrono;
    if (either_day_ == either_day_in_cron_) return;
    for (local_days day{2000y / 1 / 1}; day < local_days{2028y / 1 / 1}; day += days(1)) {
        if (matches_day(day, true) == matches_day(day, false)) continue;
        reject_cron(
            either_day_
                ? "cron would run this expression on the days that match both day fields, because one "
                  "starts with *, but rowq on those that match either. For either, write that field "
                  "as a range or a list. For both, set one field to *, and test it in the handler"
                : "cron would run this expression on every day, because a day field lists all days, "
                  "but rowq only on those of the other day field. Write * for all days");
    }
}

bool CronExpression::matches_day(std::chrono::local_days day, bool either_day) const {
    const std::chrono::year_month_day date(day);
    if (!months_[unsigned{date.month()}]) return false;
    const bool is_last = date.day() == (date.year() / date.month() / std::chrono::last).day();
    const bool by_date = days_[unsigned{date.day()}] || (is_last && days_[last_day_bit]);
    const bool by_weekday = weekdays_[std::chrono::weekday(day).c_encoding()];
    return either_day ? by_date || by_weekday : by_date && by_weekday;
}

bool CronExpression::matches(LocalMinute time) const {
    const auto day = std::chrono::floor<std::chrono::days>(time);
    const auto minute = static_cast<std::size_t>((time - day).count());
    return minutes_[minute % 60] && hours_[minute / 60] && matches_day(day, either_day_);
}

LocalMinute CronExpression::next(LocalMinute after) const {
    constexpr std::size_t minutes_per_day = 24 * 60;
    const auto start = after + std::chrono::minutes(1);
    auto day = std::chrono::floor<std::chrono::days>(start);
    auto minute = static_cast<std::size_t>((start - day).count());
    for (;; day += std::chrono::days(1), minute = 0) {
        if (!matches_day(day, either_day_)) continue;
        for (; minute < minutes_per_day; ++minute) {
            if (hours_[minute / 60] && minutes_[minute % 60])
                return day + std::chrono::minutes(minute);
        }
    }
}

struct Timing::Zone {
    cctz::time_zone rules;
};

Timing::Timing(const Schedule& schedule) {
    if (schedule.cron.empty() != schedule.every.has_value())
        reject_timing("a schedule needs either a cron expression or an interval, but not both");
    if (schedule.every) {
        interval_ = std::chrono::ceil<std::chrono::milliseconds>(*schedule.every);
        if (interval_ < std::chrono::seconds(1) || interval_ > std::chrono::days(366))
            reject_timing("the interval must be from 1 s to 366 days");
        if (schedule.time_zone != "UTC")
            reject_timing("an interval has no time zone: leave it out, or use a cron expression");
    } else {
        expression_.emplace(schedule.cron);
    }
    zone_ = std::make_shared<const Zone>(Zone{load_zone(schedule.time_zone)});
}

std::chrono::seconds Timing::utc_offset(Timestamp time) const {
    return std::chrono::seconds(
        zone_->rules.lookup(std::chrono::floor<std::chrono::seconds>(time)).offset);
}

bool Timing::is_frequent() const {
    return expression_ ? expression_->matches_every_hour() : interval_ <= std::chrono::hours(1);
}

Timestamp Timing::next(Timestamp after) const {
    if (expression_) return next_match(*expression_, after);
    const auto elapsed = after.time_since_epoch() % interval_; // negative before 1970
    return after - elapsed + (elapsed.count() < 0 ? interval_.zero() : interval_);
}

// When the clocks change, an expression for every hour follows real time: it runs in both passes of
// a repeated hour. Any other runs once for each wall-clock time: in the first pass, or at the end of
// a skipped hour.
Timestamp Timing::next_match(const CronExpression& expression, Timestamp after) const {
    using namespace std::chrono;
    const bool follows_real_time = expression.matches_every_hour();
    // If the clocks are about to go back, earlier wall-clock times will come again.
    const auto offset = std::min(utc_offset(after), utc_offset(after + days(1)));
    LocalMinute local(floor<minutes>(after.time_since_epoch() + offset));
    auto second_pass = Timestamp::max();
    for (;;) {
        local = expression.next(local);
        const auto found = zone_->rules.lookup(
            cctz::civil_second() + seconds(local.time_since_epoch()).count()); // from 1970
        const bool is_skipped = found.kind == cctz::time_zone::civil_lookup::SKIPPED;
        if (is_skipped && follows_real_time) continue;
        const Timestamp first_pass = is_skipped ? found.trans : found.pre;
        if (first_pass > after) return std::min(first_pass, second_pass);
        if (follows_real_time && found.post > after)
            second_pass = std::min<Timestamp>(second_pass, found.post);
    }
}

} // namespace rowq::detail::cron
