#include "claim/limits/subscription_limits.hpp"

#include "base/sanitize_text.hpp"

#include <fmt/format.h>

#include <string_view>

namespace rowq::detail::claim {

namespace {

bool reads_every_queue(const Table& table) { return table.all_groups() && !table.ordered_by_key(); }

// A FIFO group runs one job at a time anyway.
bool is_met_by_order(const Table& table, const Limit& limit) {
    if (limit.rate) return false;
    return limit.per_key ? table.ordered_by_key() : table.fifo() && !table.ordered_by_key();
}

// Returns the reason and the remedy, or nothing if the limit can be enforced.
std::string_view obstacle_to(const Table& table, const Limit& limit) {
    if (reads_every_queue(table))
        return "the subscription reads all FIFO groups: subscribe to that queue by name";
    if (!limit.per_key) return {};
    if (table.ordered_by_key())
        return "a rate per key does not work with ordered_by_key: limit the whole queue instead";
    if (!table.has(Role::partition_key))
        return "the table's description has no partition key: add one";
    if (table.has_custom_claim())
        return "a custom claim query chooses the jobs: leave that query out";
    return {};
}

} // namespace

SubscriptionLimits select_limits(
    const Queue& queue, std::span<const Limit> limits,
    const std::function<bool(const std::string&)>& is_own_queue) {
    const Table& table = queue.table;
    SubscriptionLimits selected;
    for (const auto& limit : limits) {
        const bool applies =
            reads_every_queue(table) ? limit.queue != queue.dead_letter : is_own_queue(limit.queue);
        if (!applies || is_met_by_order(table, limit)) continue;
        const auto obstacle = obstacle_to(table, limit);
        if (obstacle.empty())
            (limit.per_key ? selected.per_key : selected.whole_queue) = limit;
        else if (selected.problem.empty())
            selected.problem = fmt::format(
                "cannot enforce the {}limit of {}, because {}, or remove the limit with "
                "\"rowq limit --remove\" and that limit's --queue",
                limit.per_key ? "per-key " : "",
                limit.queue.empty() ? "the table" : "queue " + printable(limit.queue), obstacle);
    }
    return selected;
}

} // namespace rowq::detail::claim
