// Handles SIGINT and SIGTERM during Broker::run().
#pragma once

#include "core/foundation/platform/pollable_flag.hpp"

namespace rowq::detail::broker {

// While a guard exists, the first signal sets `stop`, and a second one terminates the process with
// the default action. If there are several guards, all are notified. Destroying the last guard
// restores the previous signal handlers.
class SignalGuard {
public:
    explicit SignalGuard(const platform::PollableFlag& stop);
    ~SignalGuard();
    SignalGuard(const SignalGuard&) = delete;
    SignalGuard& operator=(const SignalGuard&) = delete;

private:
    int slot_ = -1;
};

} // namespace rowq::detail::broker
