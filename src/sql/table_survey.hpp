// The queries that examine a table's rows and constraints, for `rowq adopt` and startup checks.
#pragma once

#include "sql/dialect.hpp"

namespace rowq::detail::sql {

// Selects up to 50 distinct values of `column`, without NULL. Reads only the first and the last
// `rows` rows by id, so it is fast on any table.
[[nodiscard]] Statement select_sample(
    const Dialect& dialect, const TableSpec& table, std::string_view column, int rows);

// Selects SQL texts that include the table's CHECK constraints.
[[nodiscard]] Statement select_check_constraints(db::Kind kind, const TableSpec& table);

// Returns the strings of a constraint CHECK (column IN ('a', 'b')) in `definitions`, in any
// database's spelling. Ignores constraints that contain further conditions.
[[nodiscard]] std::vector<std::string> values_allowed_by(
    std::string definitions, std::string_view column);

} // namespace rowq::detail::sql
