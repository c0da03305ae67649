// A circuit breaker for tables that are blocked by a table-level lock, as during ALTER TABLE.
#pragma once

#include "core/foundation/runtime/timeline.hpp"

#include <rowq/error.hpp>

#include <atomic>
#include <chrono>
#include <optional>
#include <utility>

namespace rowq::detail::claim {

// Each claim or renewal that waits for a table lock occupies a connection, which can starve other
// tables until their leases expire. After one lock timeout, the gate therefore admits only one
// caller at a time until the lock is gone.
//
// Shared by a broker's subscriptions to the table. Thread safe.
class TableLockGate {
public:
    explicit TableLockGate(runtime::Timeline timeline) noexcept : timeline_(std::move(timeline)) {}

    // Runs `work`, which accesses the table, and propagates its exceptions. While the gate is
    // closed, throws `lock_not_available` without running it.
    template <class Work>
    auto run(const Work& work) {
        if (!admit()) {
            Error::Details details;
            details.cause = ErrorCause::lock_not_available;
            throw Error(
                ErrorCode::database,
                "not attempted: a recent statement on the table was blocked by a lock",
                std::move(details));
        }
        const auto started = timeline_.now();
        try {
            auto result = work();
            record_unlocked();
            return result;
        } catch (const Error& error) {
            if (error.cause() == ErrorCause::lock_not_available)
                record_locked(started);
            else
                record_unlocked();
            throw;
        }
    }

    [[nodiscard]] bool closed() const noexcept {
        const auto until = closed_until_.load();
        return until != Time::min() && until > timeline_.now();
    }

    // Whether the most recent claim or renewal found the table locked.
    [[nodiscard]] bool locked() const noexcept { return locked_since_.load() != Time::min(); }

    // Returns true once for each table lock that lasts longer than `long_lock`.
    [[nodiscard]] bool should_warn() noexcept {
        const auto since = locked_since_.load();
        return since != Time::min() && timeline_.now() - since > long_lock &&
               !warned_.exchange(true);
    }

    static constexpr std::chrono::seconds long_lock{5};

    // For a caller that has waited out a lock since that time, instead of failing.
    void record_wait(runtime::Time since) noexcept {
        latest_lock_began_ = locked() ? locked_since_.load() : since;
        latest_lock_seen_ = timeline_.now();
    }
    // When the table was first found locked, if it was still locked within `time`.
    [[nodiscard]] std::optional<runtime::Time> lock_within(runtime::Duration time) const noexcept {
        if (latest_lock_seen_.load() < timeline_.now() - time) return std::nullopt;
        return latest_lock_began_.load();
    }

private:
    using Time = runtime::Time;

    static constexpr std::chrono::milliseconds pause{100};
    // If the one caller probing the locked table takes longer than this, another may try.
    static constexpr std::chrono::seconds max_wait{2};

    [[nodiscard]] bool admit() noexcept {
        auto until = closed_until_.load();
        if (until == Time::min()) return true;
        const auto now = timeline_.now();
        return until <= now && closed_until_.compare_exchange_strong(until, now + max_wait);
    }
    void record_locked(Time since) noexcept {
        record_wait(since);
        if (!locked()) locked_since_ = since;
        closed_until_ = timeline_.now() + pause;
    }
    void record_unlocked() noexcept {
        if (closed_until_.load() == Time::min()) return;
        locked_since_ = Time::min();
        warned_ = false;
        closed_until_ = Time::min();
    }

    const runtime::Timeline timeline_;
    std::atomic<Time> closed_until_{Time::min()};
    std::atomic<Time> locked_since_{Time::min()};
    std::atomic<Time> latest_lock_began_{Time::min()}, latest_lock_seen_{Time::min()};
    std::atomic<bool> warned_{false};
};

} // namespace rowq::detail::claim
