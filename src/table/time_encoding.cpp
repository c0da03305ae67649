#include "table/time_encoding.hpp"

#include "base/value_conversions.hpp"

namespace rowq::detail {

TimeEncoding TimeEncoding::of(TimeFormat format) noexcept {
    using namespace std::chrono_literals;
    switch (format) {
    case TimeFormat::whole_seconds: return {.step = 1s};
    case TimeFormat::epoch_seconds: return {.is_epoch = true, .step = 1s};
    case TimeFormat::epoch_milliseconds: return {.is_epoch = true, .step = 1ms};
    case TimeFormat::timestamp: break;
    }
    return {};
}

Value TimeEncoding::encode(Timestamp time) const {
    const std::int64_t steps = (time - offset).time_since_epoch() / step;
    if (is_epoch) return steps;
    return Timestamp(steps * step);
}

std::optional<Timestamp> TimeEncoding::decode(const Value& value) const {
    if (!is_epoch) {
        const auto time = as_timestamp(value);
        return time && *time < Timestamp::max() - offset ? *time + offset : time;
    }
    const auto steps = as_integer(value);
    const auto max_steps = (Timestamp::duration::max() - offset) / step;
    if (!steps || *steps > max_steps || *steps < -max_steps) return std::nullopt;
    return Timestamp(*steps * step) + offset;
}

Timestamp TimeEncoding::round_up(Timestamp time) const noexcept {
    return time + (step - (time - offset).time_since_epoch() % step) % step;
}

std::string TimeEncoding::encode_as_text(Timestamp time) const {
    const Value value = encode(time);
    return is_epoch ? std::to_string(std::get<std::int64_t>(value))
                    : format_timestamp(std::get<Timestamp>(value));
}

} // namespace rowq::detail
