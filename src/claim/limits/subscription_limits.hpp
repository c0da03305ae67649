// Which limits apply to a subscription, and whether it can enforce them.
#pragma once

#include "claim/queue.hpp"

#include <rowq/limit.hpp>

#include <functional>
#include <optional>
#include <span>
#include <string>

namespace rowq::detail::claim {

struct SubscriptionLimits {
    std::optional<Limit> whole_queue = {};
    std::optional<Limit> per_key = {};
    // Why a limit cannot be enforced, and what to do. The subscription must then claim nothing.
    // Its running jobs still count against the other limit.
    std::string problem = {};

    [[nodiscard]] bool any() const noexcept { return whole_queue || per_key || !problem.empty(); }
    bool operator==(const SubscriptionLimits&) const = default;
};

// Selects from the limits of a table. `is_own_queue` compares a name with the subscription's queue.
[[nodiscard]] SubscriptionLimits select_limits(
    const Queue& queue, std::span<const Limit> limits,
    const std::function<bool(const std::string&)>& is_own_queue);

} // namespace rowq::detail::claim
