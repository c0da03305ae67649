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

// For a standard table from before kinds existed.
[[nodiscard]] std::string add_kind_column_ddl(const Dialect& dialect, std::string_view table);

} // namespace rowq::detail::sql
