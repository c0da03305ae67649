// The instants at which a schedule runs.
#pragma once

#include <rowq/schedule.hpp>

#include <bitset>
#include <chrono>
#include <memory>
#include <optional>
#include <string_view>

namespace rowq::detail::cron {

using LocalMinute = std::chrono::local_time<std::chrono::minutes>;

// Parses five-field cron expressions and finds the wall-clock times that match them.
// Pure: knows neither time zones nor the current time. docs/guides/schedules.md gives the
// syntax.
class CronExpression {
public:
    // Throws `invalid_config` if the text is malformed or matches no date.
    explicit CronExpression(std::string_view text);

    // Returns the first matching minute after `after`. It is at most eight years later.
    [[nodiscard]] LocalMinute next(LocalMinute after) const;
    [[nodiscard]] bool matches(LocalMinute time) const;
    [[nodiscard]] bool matches_every_hour() const noexcept { return hours_.count() == 24; }

    // Throws `invalid_config` if cron would choose other days. Where both day fields are restricted, one of
    // them has to match. But cron takes a field for restricted unless it starts with "*", and rowq
    // if it leaves out a day. Stored expressions keep rowq's rule, so the constructor accepts them.
    void require_same_days_as_cron() const;

private:
    using Values = std::bitset<60>; // bit n is set if the field matches the value n

    [[nodiscard]] bool matches_day(std::chrono::local_days day, bool either_day) const;
    [[nodiscard]] bool matches_any_day() const;

    Values minutes_;
    Values hours_;
    Values days_; // bit 0 stands for the last day of the month
    Values months_;
    Values weekdays_;         // 0 is Sunday
    bool either_day_ = false; // both day fields are restricted, so one of them has to match
    bool either_day_in_cron_ = false;
};

// An interval, or a cron expression in a time zone. Reads no clock. Thread safe.
class Timing {
public:
    // Uses `cron`, `time_zone` and `every`. Throws `invalid_config` if they are invalid, or if this
    // host lacks the zone.
    explicit Timing(const Schedule& schedule);

    // Returns the first run after `after`. Runs are whole milliseconds.
    [[nodiscard]] Timestamp next(Timestamp after) const;
    [[nodiscard]] std::chrono::seconds utc_offset(Timestamp time) const;
    // Whether it runs at least once an hour, so that its pace matters more than its times.
    [[nodiscard]] bool is_frequent() const;

private:
    struct Zone; // hides cctz from the files that include this one

    [[nodiscard]] Timestamp next_match(const CronExpression& expression, Timestamp after) const;

    std::chrono::milliseconds interval_{0};
    std::optional<CronExpression> expression_;
    std::shared_ptr<const Zone> zone_;
};

} // namespace rowq::detail::cron
