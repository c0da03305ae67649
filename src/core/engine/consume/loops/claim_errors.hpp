// Classifies and reports the failures of a subscription's claims and polls.
#pragma once

#include "core/engine/claim/table_lock_gate.hpp"
#include "core/engine/consume/schedule/queue_pacer.hpp"

#include <rowq/error.hpp>

#include <atomic>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>

namespace rowq::detail::consume {

// Conflicts and table locks are routine, so they are reported only if they persist. Thread safe.
// Never call it with a lock held, because the callbacks reach the observer.
class ClaimErrors {
public:
    struct Callbacks {
        std::function<void(const Error&)> error;
        std::function<void(std::string_view)> warning;
    };

    // How many claims in a row may lose to other nodes of a cluster before that is an error.
    static constexpr int max_quiet_conflicts = 50;

    ClaimErrors(claim::TableLockGate& gate, Callbacks callbacks);

    void claim_succeeded();
    [[nodiscard]] ClaimFailure claim_failed(const Error& error);

    // The IdlePoller reports its errors itself, because one poll serves many subscriptions.
    void poll_found_nothing();
    void poll_failed(const Error& error);

    // Why the subscription cannot claim jobs; empty if it can.
    [[nodiscard]] std::string current() const;

private:
    void set_current(std::string_view text);
    void warn_about_long_table_lock() const;

    claim::TableLockGate& gate_;
    const Callbacks callbacks_;
    std::atomic<bool> failing_ = false; // lets a successful claim avoid the mutex
    mutable std::mutex mutex_;          // guards current_
    std::string current_;
    std::atomic<int> conflicts_{0}; // since the last successful claim
};

} // namespace rowq::detail::consume
