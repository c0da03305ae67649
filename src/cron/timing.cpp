#include "cron/timing.hpp"

#include "base/sanitize_text.hpp"

#include <rowq/error.hpp>

#include <cctz/civil_time.h>
#include <cctz/time_zone.h>
#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::cron {

namespace {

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
        "package tzdata and restart",
        printable(on_one_line(shortened(name, 100)))));
}

} // namespace

struct Timing::Zone {
    cctz::time_zone rules;
};

Timing::Timing(const Schedule& schedule) {
    if (schedule.cron.empty() != schedule.every.has_value())
        reject_timing("a schedule needs either a cron expression or an interval, but not both");
    if (schedule.every) {
        interval_ = *schedule.every;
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
