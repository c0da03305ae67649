// Decides whether a broker is live and ready.
#pragma once

#include "consume/consumer.hpp"

#include <rowq/health.hpp>

#include <span>
#include <string_view>

namespace rowq::detail::broker {

// Adds the subscriptions to `health` and derives `live`, `ready` and `problems`. `control_error` says why the
// control tables could not be read, and is empty if they could or do not exist.
[[nodiscard]] Health judged(
    Health health, std::span<const consume::Consumer::Status> consumers,
    std::string_view control_error);

} // namespace rowq::detail::broker
