// Where a job table's rows and locks live, if not on one ordinary server.
#pragma once

#include "core/engine/preflight/rules.hpp"
#include "core/model/table/description.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/sql/table_sql.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::preflight {

// A table that Citus manages.
struct CitusTable {
    bool in_distributed_schema = false; // the only layout that keeps it with its control tables
    bool on_coordinator = false;        // the connection leads to the coordinator
};

struct Topology {
    db::Cluster cluster = {};
    // Some of the foreign tables among the job table, its dead-letter table and their partitions.
    std::vector<std::string> foreign_tables = {};
    std::optional<CitusTable> citus = {}; // set if Citus manages the job table
};

// Empty unless Citus manages the table. Sends no query to a server without Citus. Throws database errors.
[[nodiscard]] std::optional<CitusTable> read_citus_table(
    db::Database& database, const TableSpec& table);
[[nodiscard]] bool is_in_distributed_schema(db::Database& database, const TableSpec& table);
// `dead_letter_table` may be empty. Throws database errors.
[[nodiscard]] Topology read_topology(
    db::Database& database, const TableSpec& table, std::string_view dead_letter_table);

// The DDL that the table's index of unique keys still needs on this cluster, if any.
[[nodiscard]] std::optional<std::string> cluster_index_ddl(
    db::Database& database, const sql::TableSql& t);

// For messages: "a Galera cluster".
[[nodiscard]] std::string_view cluster_name(db::ClusterKind kind) noexcept;

// Returns an `invalid_config` error for each reason not to use these traits there. Its hint says
// what does work.
[[nodiscard]] Findings check_topology(const Topology& topology, const Traits& traits);

// Says why jobs that move from `queue` to the queue `destination` might not leave it: the queue
// column treats the names as equal, or is too short for the second. Empty if they do leave it.
// Throws database errors.
[[nodiscard]] std::string problem_with_destination(
    db::Database& database, const sql::TableSql& t, const std::string& queue,
    const std::string& destination);

// Whether the rows of the table `name` are rows of the job table. Throws database errors.
[[nodiscard]] bool is_job_table(
    db::Database& database, const TableSpec& table, const std::string& name);

} // namespace rowq::detail::preflight
