#include "limit_text.hpp"

#include "global_options.hpp"

#include <rowq/config.hpp>

#include <nlohmann/json.hpp>

namespace rowq::cli {

Rate parse_rate(std::string_view option, const std::string& text) {
    return parse_option(option, rowq::parse_rate, text);
}

nlohmann::json limit_json(const Limit& limit) {
    nlohmann::json object{{"queue", limit.queue}, {"per_partition_key", limit.per_partition_key}};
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
    object["declared"] = status.declared;
    return object;
}

} // namespace rowq::cli
