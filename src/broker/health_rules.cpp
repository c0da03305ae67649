#include "broker/health_rules.hpp"

#include <fmt/format.h>

namespace rowq::detail::broker {

Health judged(
    Health health, std::span<const consume::Consumer::Status> consumers,
    std::string_view control_error) {
    auto& problems = health.problems;
    health.live = health.state != Health::State::stopped;
    if (health.state != Health::State::running)
        problems.push_back(fmt::format("the broker is {}", to_string(health.state)));
    for (const auto& status : consumers) {
        const auto& one = health.subscriptions.emplace_back(status.health);
        if (status.blocked) {
            health.live = false;
            problems.push_back(
                fmt::format("{} is blocked by stuck jobs: restart the process", one.subscription));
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
