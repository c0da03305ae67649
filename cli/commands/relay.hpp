// The subscriptions of `rowq relay`, whose process is otherwise that of `rowq work`.
#pragma once

#include "commands/work_subscriptions.hpp"

namespace rowq::cli {

// With `check`, throws if the message broker or a destination is unavailable.
Subscription add_relay_subscription(Broker& broker, const WorkSubscription& work, bool check);

} // namespace rowq::cli
