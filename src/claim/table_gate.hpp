// What a broker knows of a lock on a table as a whole, as ALTER TABLE takes it.
#pragma once

#include <rowq/error.hpp>

#include <atomic>
#include <chrono>
#include <utility>

namespace rowq::detail::claim {

// Each claim or renewal that waits for such a lock keeps a connection from other tables, whose leases run out meanwhile. So once one has waited in vain,
// only one at a time asks for all. Shared by the subscriptions of a table; safe to use from any thread.
class TableGate {
public:
    // Runs `work`, which asks the table. Throws what it throws; `locked` at once while the table is known to be.
    template <class Work>
    auto pass(const Work& work) {
        if (!ask()) {
            Error::Details details;
            details.cause = ErrorCause::lock_not_available;
            throw Error(ErrorCode::database, "the table is locked", std::move(details));
        }
        const auto begun = Time::clock::now();
        try {
            auto result = work();
            told_free();
            return result;
        } catch (const Error& error) {
            if (error.cause() == ErrorCause::lock_not_available)
                told_locked(begun);
            else
                told_free();
            throw;
        }
    }

    [[nodiscard]] bool closed() const noexcept {
        const auto until = closed_until_.load();
        return until != Time::min() && until > Time::clock::now();
    }

    // Whether a claim or renewal has found a lock that none has got past yet.
    [[nodiscard]] bool locked() const noexcept { return locked_since_.load() != Time::min(); }

    // True once for each lock that lasts.
    [[nodiscard]] bool should_warn() noexcept {
        const auto since = locked_since_.load();
        return since != Time::min() && Time::clock::now() - since > long_lock &&
               !told_.exchange(true);
    }

    static constexpr std::chrono::seconds long_lock{5};

private:
    using Time = std::chrono::steady_clock::time_point;

    static constexpr std::chrono::milliseconds pause{100};
    static constexpr std::chrono::seconds max_wait{2}; // for an answer; then another asks

    [[nodiscard]] bool ask() noexcept {
        auto until = closed_until_.load();
        if (until == Time::min()) return true;
        const auto now = Time::clock::now();
        return until <= now && closed_until_.compare_exchange_strong(until, now + max_wait);
    }
    void told_locked(Time since) noexcept {
        if (!locked()) locked_since_ = since;
        closed_until_ = Time::clock::now() + pause;
    }
    void told_free() noexcept {
        if (closed_until_.load() == Time::min()) return;
        locked_since_ = Time::min();
        told_ = false;
        closed_until_ = Time::min();
    }

    std::atomic<Time> closed_until_{Time::min()};
    std::atomic<Time> locked_since_{Time::min()};
    std::atomic<bool> told_{false};
};

} // namespace rowq::detail::claim
