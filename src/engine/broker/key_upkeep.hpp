// The background work for a subscription's unique jobs.
#pragma once

#include "engine/consume/consumer.hpp"
#include "foundation/runtime/service.hpp"

namespace rowq::detail::broker {

// Lets the subscriptions of one table share their look for work, so that its cost does not grow with the
// number of queues while no job is deferred.
struct SharedKeyUpkeep {
    std::mutex mutex;
    runtime::Time idle_until = {};
    runtime::Time next_pruning = {};
};

// Returns the step of a service that gives free keys to deferred jobs and deletes ended windows. It
// reads only the rows, so it does not matter how the existing job ended, and a late step only
// delays a job. The consumer must outlive the service.
[[nodiscard]] runtime::Service::Step key_upkeep(
    const consume::Consumer& consumer, std::shared_ptr<SharedKeyUpkeep> shared);

} // namespace rowq::detail::broker
