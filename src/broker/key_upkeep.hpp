// The background work for a subscription's unique jobs.
#pragma once

#include "consume/consumer.hpp"
#include "runtime/service.hpp"

namespace rowq::detail::broker {

// Returns the step of a service that gives free keys to deferred jobs and deletes ended windows. It
// reads only the rows, so it does not matter how the existing job ended, and a late step only
// delays a job. The consumer must outlive the service.
[[nodiscard]] runtime::Service::Step key_upkeep(const consume::Consumer& consumer);

} // namespace rowq::detail::broker
