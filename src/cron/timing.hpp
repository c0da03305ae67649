// The instants at which a schedule runs.
#pragma once

#include "cron/cron_expression.hpp"

#include <rowq/schedule.hpp>

#include <chrono>
#include <memory>
#include <optional>

namespace rowq::detail::cron {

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
