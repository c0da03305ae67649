#include "broker/health_rules.hpp"

#include <fmt/format.h>

namespace rowq::detail::broker {

Health judged(Health health, std::string_view control_error) {
    auto& problems = health.problems;
    health.live = health.state != Health::State::stopped;
    if (health.state != Health::State::running)
        problems.push_back(fmt::format("the broker is {}", to_string(health.state)));
    for (const auto& one : health.subscriptions) {
        if (one.stuck >= one.workers && one.busy == one.workers) {
            health.live = false;
            problems.push_back(
                fmt::format("every worker of {} is stuck: restart the process", one.subscription));
        }
        if (!one.error.empty())
            problems.push_back(fmt::format("{} cannot claim: {}", one.subscription, one.error));
    }
    if (!control_error.empty())
        problems.push_back(fmt::format("cannot check for pauses: {}", control_error));
    health.ready = problems.empty();
    return health;
}

} // namespace rowq::detail::broker
