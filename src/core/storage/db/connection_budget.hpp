// Decides who may use a connection of a pool.
//
// A server has few connections, and the application needs them too. rowq's own statements take about a
// millisecond, so two connections serve any number of queues and services: one claims while the other commits.
// But a statement can wait for a lock, and must not hold up the rest. So a connection that has been in use for
// `blocked_after` no longer counts towards those two. Renewals have one more, which nothing else may take.
//
// Pushes, steps and locked jobs need as many connections as the application has threads or jobs for them.
#pragma once

#include "core/storage/db/connection.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <vector>

namespace rowq::detail::db {

// Does no I/O. Not thread safe.
class ConnectionBudget {
public:
    using Time = std::chrono::steady_clock::time_point;

    static constexpr std::size_t automatic = 0;
    // Just above a claim's lock timeout, and far below the 2 s within which a pause must take effect.
    static constexpr std::chrono::milliseconds blocked_after{300};

    // With a fixed size, all uses share it, except that held connections leave one free.
    explicit ConnectionBudget(std::size_t size);

    // Raises a fixed size to `connections`, or lets an automatic one have this many held connections.
    void reserve(std::size_t connections) noexcept;
    // Sets one connection of a fixed size aside, unless that would leave only one.
    void expect_renewals() noexcept { has_renewals_ = true; }

    // `others`: how many connections outside the budget also serve the engine.
    [[nodiscard]] bool admits(Use use, Time now, std::size_t others = 0) const noexcept;

    struct Permit {
        Use use = Use::engine;
        std::uint64_t number = 0;
    };
    [[nodiscard]] Permit take(Use use, Time now) noexcept;
    // Makes the permit's time count from `start`, so that connecting does not look like being blocked.
    void restart(const Permit& permit, Time start) noexcept;
    void give_back(const Permit& permit) noexcept;

    [[nodiscard]] std::size_t size() const noexcept;
    [[nodiscard]] std::size_t in_use() const noexcept;

private:
    struct Timed {
        Permit permit;
        Time since;
    };

    [[nodiscard]] std::size_t count(Use use) const noexcept {
        return counts_[static_cast<std::size_t>(use)];
    }
    [[nodiscard]] std::size_t unblocked(Use use, Time now) const noexcept;

    std::size_t fixed_size_;
    std::size_t reserved_ = 0;
    bool has_renewals_ = false;
    std::array<std::size_t, 4> counts_{};
    std::vector<Timed>
        timed_; // the permits of the engine and of renewals, if the size is automatic
    std::uint64_t last_number_ = 0;
};

} // namespace rowq::detail::db
