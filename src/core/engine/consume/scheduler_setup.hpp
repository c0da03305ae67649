// The Scheduler knows no tables, strategies or handlers. This derives its numbers from them.
#pragma once

#include "core/engine/claim/claims.hpp"
#include "core/engine/consume/scheduler.hpp"
#include "core/engine/consume/subscription_config.hpp"

namespace rowq::detail::consume {

// The most threads that the subscription uses.
[[nodiscard]] std::size_t worker_count(const SubscriptionOptions& options);

[[nodiscard]] SchedulerConfig scheduler_config(
    const SubscriptionConfig& config, const claim::Queue& queue, const claim::Claims& claims,
    const admission::Restrictions& restrictions);

} // namespace rowq::detail::consume
