// Transparent retries after deadlocks and serialization failures.
#pragma once

#include "base/backoff.hpp"
#include "db/database.hpp"

#include <rowq/error.hpp>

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
        std::this_thread::sleep_for(backoff.delay(attempt, random_jitter()));
    }
}

template <class Work>
auto retry_on_conflict(Database& database, Work work) {
    return retry_on_conflict(&database, std::move(work));
}

} // namespace rowq::detail::db
