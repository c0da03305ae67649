// Many rows changed on a person's word, a thousand a transaction, so that workers never wait for long.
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

namespace rowq::detail::ops {

inline constexpr std::int64_t no_limit = std::numeric_limits<std::int64_t>::max();

// Called after each transaction with the number of rows changed so far.
using Progress = std::function<void(std::int64_t)>;

struct Purge {
    Timestamp finished_until;
    std::optional<std::string> queue; // empty: all
    std::int64_t limit = no_limit;
};

// Deletes finished rows, by id, and tells how many. Rows that somebody has locked stay. The table must have processed_at.
std::int64_t purge(
    db::Database& database, const Table& table, const Purge& purge, const Progress& progress);

struct Redrive {
    std::string from;          // the dead letter: a group where the table has groups, else a table
    std::string to;            // a group; none where the table has none
    std::set<std::string> ids; // none: all
    std::int64_t limit = no_limit;
};

// Moves dead rows back to work, by id, and tells how many. They begin anew: attempt 1, due now. Rows in work stay.
std::int64_t redrive(
    db::Database& database, const Table& table, const Redrive& redrive, Timestamp now,
    const Progress& progress);

} // namespace rowq::detail::ops
