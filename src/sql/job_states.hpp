// The states in which operators see jobs, as SQL conditions.
#pragma once

#include "sql/table_sql.hpp"

namespace rowq::detail::sql {

// A row is in at most one state. It is in none if the description does not name its status.
enum class RowState : std::uint8_t { due, delayed, running, done, dead };

// True if the table has a column by which the state can be recognized.
[[nodiscard]] bool records_state(const Table& table, RowState state);

// The condition that a row is in the state; empty if all are. Ignores the table's `where`.
[[nodiscard]] Sql in_state(const TableSql& t, RowState state);

} // namespace rowq::detail::sql
