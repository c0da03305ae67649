// The subscriptions of `rowq relay`, whose process is otherwise that of `rowq work`.
#pragma once

#include "commands/work_subscriptions.hpp"

namespace rowq::cli {

// With `check`, also connects to the message broker once, and throws if that fails.
Subscription add_relay_subscription(Broker& broker, const WorkSubscription& work, bool check);

} // namespace rowq::cli
