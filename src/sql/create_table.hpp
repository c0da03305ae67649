// The standard table that `rowq init` creates, and its DDL for each database.
#pragma once

#include "db/database_kind.hpp"
#include "sql/dialect.hpp"

#include <string>
#include <string_view>

namespace rowq::detail::sql {

// The description of the standard table.
[[nodiscard]] Description init_description(const InitOptions& options);

// Sets the options that select columns to match an existing table, which may come from an earlier
// version of `rowq init`. Changes nothing if the catalog is empty.
[[nodiscard]] InitOptions with_existing_columns(InitOptions options, const Catalog& catalog);

// The table whose required_indexes() `rowq init` creates.
[[nodiscard]] TableSpec indexed_init_table(const Dialect& dialect, const InitOptions& options);

// The implementations of Dialect::init_ddl().
[[nodiscard]] std::vector<std::string> postgres_create_table(
    const Dialect& dialect, const InitOptions& options);
[[nodiscard]] std::vector<std::string> mysql_create_table(
    const Dialect& dialect, const InitOptions& options, std::size_t max_name);
[[nodiscard]] std::vector<std::string> sqlite_create_table(
    const Dialect& dialect, const InitOptions& options);

// The statements that find and drop the throwaway tables of `rowq bench`.
[[nodiscard]] std::string drop_table_ddl(db::Kind kind, std::string_view table);

// Selects the tables whose names begin with `prefix` and need no schema. Not for SQLite.
[[nodiscard]] std::string select_tables_with_prefix(db::Kind kind, std::string_view prefix);

// PostgreSQL: selects the publications that send the table's changes to logical replicas.
[[nodiscard]] std::string select_publications_of(std::string_view table);

// For a standard table from before kinds existed.
[[nodiscard]] std::string add_kind_column_ddl(const Dialect& dialect, std::string_view table);

} // namespace rowq::detail::sql
