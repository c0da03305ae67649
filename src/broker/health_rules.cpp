#include "broker/health_rules.hpp"

#include <fmt/format.h>

#include <map>

namespace rowq::detail::broker {

Health judged(
    Health health, std::span<const consume::Consumer::Status> consumers,
    std::string_view control_error) {
    auto& problems = health.problems;
    health.live = health.state != Health::State::stopped;
    if (health.state != Health::State::running)
        problems.push_back(fmt::format("the broker is {}", to_string(health.state)));
    std::map<std::string_view, std::size_t> stuck_by_pool;
    for (const auto& status : consumers)
        stuck_by_pool[status.health.worker_pool] += status.stuck_workers;
    for (const auto& status : consumers) {
        const auto& one = health.subscriptions.emplace_back(status.health);
        if (status.blocked ||
            (status.pool_size > 0 && stuck_by_pool[one.worker_pool] >= status.pool_size)) {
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
