// Conflicts that the server solved at our expense are its affair: the work is done again, and nobody hears of it.
#pragma once

#include "db/database.hpp"

#include <rowq/error.hpp>

#include <utility>

namespace rowq::detail::db {

// A random time that doubles with each try; 10 ms at most before the second.
void rest_before_try(int attempt);

// Runs `work` again while it meets conflicts, five times in all; calls `met` before each.
template <class Work, class Met>
auto retrying_told(Work work, Met met) {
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

// The same, and the database counts them.
template <class Work>
auto retrying(Database& database, Work work) {
    return retrying_told(std::move(work), [&] { database.met_conflict(); });
}

} // namespace rowq::detail::db
