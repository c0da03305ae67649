// Checks a table description against the database before an administrative command uses it.
#pragma once

#include "db/database.hpp"
#include "sql/catalog.hpp"

namespace rowq::detail::admin {

// Returns the table's columns. Throws `schema` if the table does not exist.
sql::Catalog require_table(db::Database& database, const Table& table);

// Returns the table's columns. Throws like checked_table().
[[nodiscard]] sql::Catalog checked_columns(db::Database& database, const Table& table);

// Returns `table` adapted to the types of its columns. Throws the errors that a subscription would
// get for missing or unsuitable columns.
[[nodiscard]] Table checked_table(db::Database& database, Table table);

} // namespace rowq::detail::admin
