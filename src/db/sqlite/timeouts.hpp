// Lock and statement timeouts for SQLite.
#pragma once

#include <chrono>

struct sqlite3;

namespace rowq::detail::db {

// The busy handler and progress handler of one connection. SQLite's write lock has no wait queue,
// so waiters poll it with jitter at least once a millisecond. A busy SqliteWriter periodically
// pauses for longer than that to let them in. Not thread safe.
class SqliteTimeouts {
public:
    using clock = std::chrono::steady_clock;

    // The maximum sleep between two attempts to take the lock.
    static constexpr std::chrono::microseconds max_pause{1'000};

    // Installs the handlers on `db`. This object must outlive the connection.
    void attach(sqlite3* db) noexcept;

    // Sets the deadlines. An omitted one never passes.
    void set(
        clock::time_point lock_deadline = clock::time_point::max(),
        clock::time_point statement_deadline = clock::time_point::max()) noexcept {
        lock_deadline_ = lock_deadline;
        statement_deadline_ = statement_deadline;
    }

    // Sleeps before the next lock attempt, or returns false if the lock deadline has passed. Call
    // it directly when SQLite reports a lock without calling the busy handler.
    [[nodiscard]] bool pause(int tries) const noexcept;

private:
    clock::time_point lock_deadline_ = clock::time_point::max();
    clock::time_point statement_deadline_ = clock::time_point::max();
};

} // namespace rowq::detail::db
