#include "limit_text.hpp"

#include "base/value_conversions.hpp"
#include "duration.hpp"
#include "global_options.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace rowq::cli {

Rate parse_rate(std::string_view option, const std::string& text) {
    const auto slash = text.find('/');
    const auto jobs = detail::parse_number<std::int64_t>(std::string_view(text).substr(0, slash));
    if (!jobs || slash == std::string::npos || slash + 1 == text.size())
        throw UsageError(
            fmt::format("{}: \"{}\" is not a rate; write 100/s, 600/m or 5/10s", option, text));
    auto period = text.substr(slash + 1);
    if (period == "ms" || period == "s" || period == "m" || period == "h") period.insert(0, 1, '1');
    const Rate rate{*jobs, parse_duration(option, period)};
    if (rate.jobs < 1 || rate.jobs > max_limit || rate.period.count() < 1 ||
        rate.period > max_rate_period)
        throw UsageError(fmt::format(
            "{}: a rate needs 1 to {} jobs, and a period of 1ms to 744h", option, max_limit));
    return rate;
}

nlohmann::json limit_json(const Limit& limit) {
    nlohmann::json object{{"queue", limit.queue}, {"per_key", limit.per_key}};
    if (limit.concurrency) object["concurrency"] = *limit.concurrency;
    if (!limit.rate) return object;
    object["rate"] = to_string(*limit.rate);
    object["effective_burst"] = limit.rate->effective_burst();
    if (limit.rate->burst) object["burst"] = *limit.rate->burst;
    return object;
}

nlohmann::json limit_json(const LimitStatus& status) {
    auto object = limit_json(status.limit);
    if (status.limit.concurrency) object["slots_in_use"] = status.slots_in_use;
    object["reached"] = status.reached;
    return object;
}

} // namespace rowq::cli
