// The standard table that `rowq init` creates, and its DDL for each database.
#pragma once

#include "core/storage/db/database_kind.hpp"
#include "core/storage/sql/dialect.hpp"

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

// The statements that bring an existing table up to date. `options` come from with_existing_columns().
[[nodiscard]] std::vector<std::string> missing_columns_ddl(
    const Dialect& dialect, const InitOptions& options, const Catalog& catalog);
[[nodiscard]] std::vector<std::string> missing_indexes_ddl(
    const Dialect& dialect, const InitOptions& options, const Catalog& catalog);
// Whether the index that a CREATE INDEX statement names exists and is valid.
[[nodiscard]] bool has_index_of(
    const Dialect& dialect, const Catalog& catalog, std::string_view index_ddl);

// PostgreSQL's CREATE INDEX blocks writers until it is done. These statements do not.
struct ConcurrentIndex {
    std::string
        is_needed; // selects a row unless the table is small enough to index in milliseconds
    std::string create;
    std::string repair; // completes the index if an interrupted build has left it invalid
};
// Empty on other databases.
[[nodiscard]] std::optional<ConcurrentIndex> concurrent_index(
    const Dialect& dialect, const TableSpec& table, std::string index_ddl);

// For a standard table from before kinds existed.
[[nodiscard]] std::string add_kind_column_ddl(const Dialect& dialect, std::string_view table);

} // namespace rowq::detail::sql
