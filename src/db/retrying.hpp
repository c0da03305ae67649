// Transparent retries after deadlocks and serialization failures.
#pragma once

#include "db/database.hpp"

#include <rowq/error.hpp>

#include <utility>

namespace rowq::detail::db {

// Sleeps for a random time. The upper bound is 10 ms after attempt 1 and doubles with each attempt.
void rest_before_try(int attempt);

// Retries `work` on ErrorCause::conflict, up to five attempts in total. Calls `met` before each
// retry.
template <class Work, class Met>
auto retrying_and_reporting(Work work, Met met) {
    constexpr int tries = 5;
    for (int attempt = 1;; ++attempt) {
        try {
            return work();
        } catch (const Error& error) {
            if (error.cause() != ErrorCause::conflict || attempt == tries) throw;
        }
        met();
        rest_before_try(attempt);
    }
}

// Like retrying_and_reporting(), and counts the retries in Database::conflicts().
template <class Work>
auto retrying(Database& database, Work work) {
    return retrying_and_reporting(std::move(work), [&] { database.met_conflict(); });
}

} // namespace rowq::detail::db
