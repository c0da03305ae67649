// Where a job table's rows and locks live, if not on one ordinary server.
#pragma once

#include "db/database.hpp"
#include "preflight/citus_table.hpp"
#include "table/description.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::preflight {

struct Topology {
    db::Cluster cluster = {};
    // Some of the foreign tables among the job table, its dead-letter table and their partitions.
    std::vector<std::string> foreign_tables = {};
    std::optional<CitusTable> citus = {}; // set if Citus manages the job table
};

// `dead_letter_table` may be empty. Throws database errors.
[[nodiscard]] Topology read_topology(
    db::Database& database, const Table& table, std::string_view dead_letter_table);

} // namespace rowq::detail::preflight
