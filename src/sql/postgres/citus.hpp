// Statements that distribute a table with Citus, and that read how it is distributed.
#pragma once

#include "sql/dialect.hpp"

#include <string>
#include <string_view>

namespace rowq::detail::sql {

// Returns a row if the database has the Citus extension.
[[nodiscard]] Statement select_citus_extension();

// Needs the extension. Returns a row if Citus manages the table: its distribution column or NULL,
// whether each of its hash shards is on one node, and whether the server is the coordinator.
[[nodiscard]] Statement select_citus_distribution(const TableSpec& table);

// Raises an error that says what to do unless the server is a Citus coordinator.
[[nodiscard]] std::string require_citus_ddl();

// Gives each bucket of the standard table its own shard. Idempotent.
[[nodiscard]] std::string distribute_table_ddl(std::string_view table);

} // namespace rowq::detail::sql
