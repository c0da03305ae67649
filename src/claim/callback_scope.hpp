// Marks the time during which rowq calls back into the application.
#pragma once

#include <utility>

namespace rowq::detail::claim {

// Observers, settlement callbacks and stop callbacks run on threads that Broker::stop() waits for,
// so stop() must not block while a CallbackScope is alive on the calling thread.
class CallbackScope {
public:
    CallbackScope() noexcept : nested_(std::exchange(active_, true)) {}
    ~CallbackScope() { active_ = nested_; }
    CallbackScope(const CallbackScope&) = delete;
    CallbackScope& operator=(const CallbackScope&) = delete;

    [[nodiscard]] static bool active() noexcept { return active_; }

private:
    static inline thread_local bool active_ = false;
    bool nested_;
};

} // namespace rowq::detail::claim
