#include "db/sqlite/timeouts.hpp"

#include "base/backoff.hpp"

#include <sqlite3.h>

#include <algorithm>
#include <thread>

namespace rowq::detail::db {

void SqliteTimeouts::attach(sqlite3* db) noexcept {
    sqlite3_busy_handler(
        db,
        [](void* self, int tries) {
            return static_cast<SqliteTimeouts*>(self)->pause(tries) ? 1 : 0;
        },
        this);
    // Check the statement timeout every 10,000 VM instructions. That is about once a millisecond,
    // so the cost is negligible.
    sqlite3_progress_handler(
        db, 10'000,
        [](void* self) {
            return clock::now() >= static_cast<SqliteTimeouts*>(self)->statement_deadline_ ? 1 : 0;
        },
        this);
}

bool SqliteTimeouts::pause(int tries) const noexcept {
    const clock::time_point now = clock::now();
    if (now >= lock_deadline_) return false;
    constexpr Backoff backoff{std::chrono::microseconds(64), max_pause};
    const clock::duration delay = backoff.delay(tries + 1, random_jitter());
    std::this_thread::sleep_for(std::min(delay, lock_deadline_ - now));
    return true;
}

} // namespace rowq::detail::db
