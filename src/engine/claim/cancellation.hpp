// Notifies a handler that it should stop or that its claim is lost, and marks such callbacks.
#pragma once

#include <atomic>
#include <mutex>
#include <stop_token>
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

// Shared between a job and everything that can cancel it. The stop source is created lazily,
// because few handlers ask for a token. Thread safe.
class Cancellation {
public:
    // The token is triggered when the claim is or may be lost, and when the broker stops.
    [[nodiscard]] std::stop_token stop_token() {
        const std::lock_guard lock(mutex_);
        if (!source_.stop_possible()) {
            source_ = std::stop_source();
            if (stop_requested_) source_.request_stop();
        }
        return source_.get_token();
    }
    void request_stop() {
        std::unique_lock lock(mutex_);
        stop_requested_ = true;
        auto source = source_;
        lock.unlock(); // stop callbacks may call back into this object
        const CallbackScope callback;
        source.request_stop();
    }
    [[nodiscard]] bool stop_requested() const noexcept { return stop_requested_; }

    // Whether the handler has asked for the stop token.
    [[nodiscard]] bool observed() {
        const std::lock_guard lock(mutex_);
        return source_.stop_possible();
    }

    // Marks the job's lock or lease as lost and requests a stop.
    void raise_lost() {
        lost = true;
        request_stop();
    }
    // Records that the lease has expired without an answer to its renewal, and requests a stop.
    void raise_expired(bool in_outage) {
        expired_in_outage = in_outage;
        expired = true;
        request_stop();
    }
    std::atomic<bool> lost{false};
    std::atomic<bool> expired{false};
    // The lease expired because the database was unreachable, which is not the job's fault.
    std::atomic<bool> expired_in_outage{false};

private:
    std::mutex mutex_;
    std::stop_source source_{std::nostopstate};
    std::atomic<bool> stop_requested_{false};
};

} // namespace rowq::detail::claim
