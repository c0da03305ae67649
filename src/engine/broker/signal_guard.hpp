// Handles SIGINT and SIGTERM during Broker::run().
#pragma once

namespace rowq::detail::broker {

// While a guard exists, the first signal makes `descriptor` (an eventfd) readable, and a second one
// terminates the process with the default action. If there are several guards, all are notified.
// Destroying the last guard restores the previous signal handlers.
class SignalGuard {
public:
    explicit SignalGuard(int descriptor);
    ~SignalGuard();
    SignalGuard(const SignalGuard&) = delete;
    SignalGuard& operator=(const SignalGuard&) = delete;

private:
    int slot_ = -1;
};

} // namespace rowq::detail::broker
