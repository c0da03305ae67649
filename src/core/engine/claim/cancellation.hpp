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

// Shared between a job and everything that can cancel it. The stop sources are created lazily,
// because few handlers ask for a token. Thread safe.
class Cancellation {
public:
    // The token is triggered when the claim is or may be lost, the job is interrupted, or the broker stops.
    [[nodiscard]] std::stop_token stop_token() { return token_of(stop_); }
    // Like stop_token(), but not triggered during the grace period of a shutdown.
    [[nodiscard]] std::stop_token abort_token() { return token_of(abort_); }

    void announce_shutdown() { trigger(stop_); }
    void request_stop() {
        trigger(stop_);
        trigger(abort_);
    }
    [[nodiscard]] bool stop_requested() const noexcept { return stop_.requested; }
    [[nodiscard]] bool abort_requested() const noexcept { return abort_.requested; }

    // Whether a stop_token() has been handed out and triggered.
    [[nodiscard]] bool has_stopped_token() {
        if (!stop_requested()) return false;
        const std::lock_guard lock(mutex_);
        return stop_.source.stop_possible();
    }
    // Whether the handler can have seen a request, because it has asked for a token.
    [[nodiscard]] bool observed() {
        const std::lock_guard lock(mutex_);
        return stop_.source.stop_possible() || abort_.source.stop_requested();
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
    struct Request {
        std::stop_source source{std::nostopstate};
        std::atomic<bool> requested{false};
    };

    [[nodiscard]] std::stop_token token_of(Request& request) {
        const std::lock_guard lock(mutex_);
        if (!request.source.stop_possible()) {
            request.source = std::stop_source();
            if (request.requested) request.source.request_stop();
        }
        return request.source.get_token();
    }
    void trigger(Request& request) {
        std::unique_lock lock(mutex_);
        request.requested = true;
        auto source = request.source;
        lock.unlock(); // stop callbacks may call back into this object
        const CallbackScope callback;
        source.request_stop();
    }

    std::mutex mutex_; // guards the sources
    Request stop_, abort_;
};

} // namespace rowq::detail::claim
