// Bulk administration: purge and redrive. Each transaction changes at most 1,000 rows, so that
// workers are never blocked for long.
#pragma once

#include "db/database.hpp"
#include "table/description.hpp"

#include <rowq/value.hpp>

#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <set>
#include <string>

namespace rowq::detail::admin {

inline constexpr std::int64_t no_limit = std::numeric_limits<std::int64_t>::max();

// Called after each transaction with the number of rows changed so far.
using Progress = std::function<void(std::int64_t)>;

struct Purge {
    Status state = Status::done;             // or dead
    std::optional<Timestamp> finished_until; // empty: jobs of any age
    std::optional<std::string> queue;        // empty: all queues
    std::int64_t limit = no_limit;
};

// Deletes done or dead jobs in id order and returns their count. Skips locked rows.
std::int64_t purge(
    db::Database& database, const Table& table, const Purge& purge, const Progress& progress);

struct Redrive {
    // The dead letter: a queue if the table has a queue column, otherwise a table. Empty: the
    // jobs in the dead state.
    std::string from;
    std::string to;                   // the target queue; empty if jobs keep theirs or have none
    std::optional<std::string> queue; // without `from`: only the dead jobs of this queue
    std::set<std::string> ids;        // empty: all dead jobs; otherwise `limit` is ignored
    std::int64_t limit = no_limit;
};

// Requeues dead jobs with attempt 1, due at `now`, and returns their count. Skips jobs that are
// leased or row-locked.
std::int64_t redrive(
    db::Database& database, const Table& table, const Redrive& redrive, Timestamp now,
    const Progress& progress);

} // namespace rowq::detail::admin
