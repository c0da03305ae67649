// PostgreSQL: catalog queries for columns and indexes.
#pragma once

#include "sql/dialect.hpp"

namespace rowq::detail::sql {

[[nodiscard]] Statement postgres_columns(const Dialect& dialect, const Table& table);
[[nodiscard]] Statement postgres_indexes(const Dialect& dialect, const Table& table);
[[nodiscard]] Statement postgres_unique_keys(const Dialect& dialect, const Table& table);
[[nodiscard]] Statement postgres_table_kind(const Dialect& dialect, const Table& table);

} // namespace rowq::detail::sql
