#include "handlers/resident/claim_limit.hpp"

#include <algorithm>
#include <utility>

namespace rowq::handlers::resident {

void ClaimLimit::apply_to(std::function<void(std::size_t)> subscription) {
    const std::lock_guard lock(mutex_);
    subscriptions_.emplace_back(std::move(subscription))(limit_);
}

void ClaimLimit::report(const Workers& command, std::optional<std::size_t> usable) {
    const std::lock_guard lock(mutex_);
    commands_[&command] = usable;
    auto fewest = has_other_handlers_ ? std::optional(workers_) : std::nullopt;
    for (const auto& [other, count] : commands_) {
        if (count) fewest = std::min(fewest.value_or(workers_), *count);
    }
    const auto limit = fewest.value_or(0);
    if (std::exchange(limit_, limit) == limit) return;
    for (const auto& subscription : subscriptions_) subscription(limit);
}

} // namespace rowq::handlers::resident
