// Statements for a server with Citus, which keeps each distributed schema on one of its nodes.
#pragma once

#include "core/storage/sql/dialect.hpp"

#include <string>

namespace rowq::detail::sql {

// Returns a row if Citus manages the table: whether it is in a distributed schema, and whether the
// server is the coordinator.
[[nodiscard]] Statement select_citus_table(const TableSpec& table);

// Returns a row if the schema that the SQL expression `name` yields is distributed.
[[nodiscard]] Statement select_distributed_schema(const std::string& name);

// Makes a handler's transaction atomic, also if it writes to ordinary tables of this server. Citus
// ignores those when it decides whether a commit needs two phases. It would commit the ack on the
// schema's node first, and a crash could lose the rest. The statement inserts no row, but Citus
// commits every INSERT .. SELECT from outside the schema in two phases.
[[nodiscard]] Statement require_two_phase_commit(const std::string& quoted_table);

} // namespace rowq::detail::sql
