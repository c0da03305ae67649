// Queries about where a table's rows are stored, and whether two names lead to the same rows.
#pragma once

#include "core/storage/sql/table_sql.hpp"

#include <optional>
#include <string_view>

namespace rowq::detail::sql {

// Selects the names of up to five foreign tables among the job table, the dead-letter table (if one
// is named) and their partitions. Empty if the database has no foreign tables; MySQL's counterparts
// are storage engines, which Dialect::unsafe_settings() reports.
[[nodiscard]] std::optional<Statement> select_foreign_tables(
    db::Kind kind, const TableSpec& table, std::string_view dead_letter_table);

// Selects whether the table `other` is the job table under any spelling, or on PostgreSQL a
// partition or child of it.
[[nodiscard]] Statement select_is_job_table(
    db::Kind kind, const TableSpec& table, const TableSpec& other);

// Selects whether the queue column treats two names as equal. Reads no row.
[[nodiscard]] Statement select_is_same_queue(
    db::Kind kind, const TableSql& t, const std::string& first, const std::string& second);

} // namespace rowq::detail::sql
