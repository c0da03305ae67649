// Follows up on unique keys after their jobs have changed: releases followers and deletes old keys.
#pragma once

#include "control/unique_keys.hpp"

#include <rowq/clock.hpp>

#include <chrono>
#include <functional>

namespace rowq::detail::control {

// Every worker process of a table runs one. They skip each other's rows, and no state is lost if
// one dies. Not thread safe.
class KeySweeper {
public:
    using Time = std::chrono::steady_clock::time_point;
    // Called with the queue in which a follower has become due.
    using Wake = std::function<void(const std::string& queue)>;

    // The references must outlive the sweeper. Does not connect.
    KeySweeper(
        db::Database& database, const Table& table, const Clock& clock, db::Limits limits,
        Wake wake);

    // Does a bounded amount of work; call it once a second. Mostly does nothing while there are no
    // keys. Throws Error if the database fails or denies access.
    void sweep(Time now);

private:
    // Sets keys_. Returns false if the control table or the job table is missing.
    [[nodiscard]] bool open();
    void review_followers(std::vector<KeyState> states, Time deadline);
    void review_old_keys(std::vector<KeyState> states, Time deadline);
    // Applies review_key() in one transaction, and returns the number of records that changed.
    std::size_t update(std::span<KeyState* const> states);
    [[nodiscard]] db::Call select_old_keys() const;

    db::Database& database_;
    const Table& table_;
    const Clock& clock_;
    db::Limits limits_;
    Wake wake_;
    std::shared_ptr<const UniqueKeys> keys_;
    Time next_sweep_{};
    std::size_t next_follower_ = 0;
};

} // namespace rowq::detail::control
