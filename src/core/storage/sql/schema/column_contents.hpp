// Finds out which values a column holds and allows, so that a startup check can notice a wrong status value.
#pragma once

#include "core/storage/sql/table_sql.hpp"

namespace rowq::detail::sql {

// The end of a table, in id order, from which a query reads a bounded number of rows.
enum class TableEnd : std::uint8_t { first, last };
[[nodiscard]] std::string from_table_end(const TableSql& t, TableEnd end, int rows);

// Selects up to 50 distinct values of `column`, without NULL. Reads only the first and the last
// `rows` rows by id, so it is fast on any table.
[[nodiscard]] Statement select_sample(
    const Dialect& dialect, const TableSpec& table, std::string_view column, int rows);

// Of the same rows, selects "1" if any has a described status, and "0" if any has not.
[[nodiscard]] Statement select_status_matches(const TableSql& t, int rows);

// Selects SQL texts that include the table's CHECK constraints.
[[nodiscard]] Statement select_check_constraints(db::Kind kind, const TableSpec& table);

// Returns the strings of a constraint CHECK (column IN ('a', 'b')) in `definitions`, in any
// database's spelling. Ignores constraints that contain further conditions.
[[nodiscard]] std::vector<std::string> values_allowed_by(
    std::string definitions, std::string_view column);

// The highest value that a CHECK constraint allows in a column.
struct CheckedBound {
    std::string limit; // a number or another column's name, in lower case
    bool is_inclusive = true;
};
// Finds "column <= limit" in `definitions`, in any spelling. Ignores constraints that have alternatives.
[[nodiscard]] std::optional<CheckedBound> bound_checked_by(
    std::string definitions, std::string_view column);

// Unquotes names, and removes the backslashes that MySQL puts before the quotes of strings.
[[nodiscard]] std::string without_quote_marks(std::string text);

} // namespace rowq::detail::sql
