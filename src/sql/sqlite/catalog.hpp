// SQLite: catalog queries for columns and indexes.
#pragma once

#include "sql/dialect.hpp"

namespace rowq::detail::sql {

[[nodiscard]] Statement sqlite_columns(const Dialect& dialect, const Table& table);
[[nodiscard]] Statement sqlite_indexes(const Dialect& dialect, const Table& table);
[[nodiscard]] Statement sqlite_unique_keys(const Dialect& dialect, const Table& table);

} // namespace rowq::detail::sql
