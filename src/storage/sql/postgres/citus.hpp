// Statements that distribute a table with Citus, and that read how it is distributed.
#pragma once

#include "storage/sql/dialect.hpp"

#include <string>
#include <string_view>

namespace rowq::detail::sql {

// Returns a row if the database has the Citus extension.
[[nodiscard]] Statement select_citus_extension();

// Needs the extension. Returns a row if Citus manages the table: its distribution column or NULL,
// whether each of its hash shards is on one node, whether the server is the coordinator, and whether
// the control tables are shared.
[[nodiscard]] Statement select_citus_distribution(const TableSpec& table);

// Needs the extension. Selects each shard as its node's name, whether that is this server, and its
// number. Sorted by node, starting with this server. Empty unless the table is distributed.
[[nodiscard]] Statement select_shard_placements(const TableSpec& table);
// Lets every node use the coordinator's control tables, if the nodes know its address. Idempotent.
[[nodiscard]] std::string share_control_tables_ddl(std::string_view table);

// Raises an error that says what to do unless the server is a Citus coordinator.
[[nodiscard]] std::string require_citus_ddl();

// Gives each value of the standard table's shard column its own shard. Idempotent.
[[nodiscard]] std::string distribute_table_ddl(std::string_view table);

// Whether share_control_tables_ddl() makes this table available on the data nodes.
[[nodiscard]] bool is_on_every_node(std::string_view control_table);

} // namespace rowq::detail::sql
