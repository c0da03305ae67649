// Detects a job table that Citus manages, and checks that it is distributed as rowq needs.
#pragma once

#include "db/database.hpp"
#include "preflight/findings.hpp"
#include "table/description.hpp"

#include <optional>
#include <string>

namespace rowq::detail::preflight {

struct CitusTable {
    std::string column = {};     // the distribution column; empty if there is none
    bool by_bucket = false;      // that column is the described bucket column
    bool single_copy = false;    // each hash shard is on one node
    bool on_coordinator = false; // the connection leads to the coordinator
};

// Empty unless Citus manages the table. Throws database errors.
[[nodiscard]] std::optional<CitusTable> read_citus_table(
    db::Database& database, const Table& table);

// The features that a table with buckets lacks are refused by check_bucket_options().
[[nodiscard]] Findings check_citus_table(const CitusTable& table);

} // namespace rowq::detail::preflight
