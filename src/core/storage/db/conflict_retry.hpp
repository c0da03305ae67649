// Transparent retries after deadlocks, serialization failures and moves between partitions.
#pragma once

#include "core/foundation/base/backoff.hpp"
#include "core/foundation/runtime/timeline.hpp"
#include "core/storage/db/database.hpp"

#include <rowq/error.hpp>

#include <string_view>
#include <thread>
#include <utility>

namespace rowq::detail::db {

// Retries `work` on ErrorCause::conflict, up to five attempts in total. Counts the retries in
// Database::conflicts(), unless `database` is null.
template <class Work>
auto retry_on_conflict(Database* database, Work work) {
    constexpr int max_attempts = 5;
    constexpr Backoff backoff{std::chrono::milliseconds(10), std::chrono::milliseconds(80)};
    for (int attempt = 1;; ++attempt) {
        try {
            return work();
        } catch (const Error& error) {
            if (error.cause() != ErrorCause::conflict || attempt == max_attempts) throw;
        }
        if (database != nullptr) database->count_conflict();
        std::this_thread::sleep_for(backoff.delay(attempt, runtime::Timeline::real().jitter()));
    }
}

template <class Work>
auto retry_on_conflict(Database& database, Work work) {
    return retry_on_conflict(&database, std::move(work));
}

// Retries for statements that met a row on its way to another partition.
//
// PostgreSQL cannot follow such a row, so the statement fails with a serialization error, even at
// READ COMMITTED and with SKIP LOCKED. That is routine where claims or settlements move rows.
[[nodiscard]] inline bool is_moved_row(const Error& error) {
    return error.cause() == ErrorCause::conflict && error.details().row_moved;
}

// Retries sooner and more often than retry_on_conflict(): the other transaction has committed, so
// there is nothing to wait for. The short delays only spread out competing workers.
template <class Work>
auto retry_on_moved_row(const Work& work) {
    constexpr int max_attempts = 100;
    constexpr Backoff backoff{std::chrono::microseconds(100), std::chrono::milliseconds(20)};
    for (int attempt = 1;; ++attempt) {
        try {
            return work();
        } catch (const Error& error) {
            if (!is_moved_row(error) || attempt == max_attempts) throw;
        }
        std::this_thread::sleep_for(backoff.delay(attempt, runtime::Timeline::real().jitter()));
    }
}

} // namespace rowq::detail::db
