// The queries that examine a table's rows and constraints, for `rowq adopt`.
#pragma once

#include "core/storage/sql/schema/column_contents.hpp"

namespace rowq::detail::sql {

// Selects the id and then all of the catalog's columns. Texts are cut short, and bytes become "?".
[[nodiscard]] Statement select_sample_rows(const TableSql& t, TableEnd end, int rows);

// Selects the id, and when a claim could take the row: 0 now, 1 later, 2 never. With `one_queue`,
// rows outside Parameter::queue never run.
[[nodiscard]] Statement select_prospects(const TableSql& t, bool one_queue, TableEnd end, int rows);

// Selects the start of these columns in the row Parameter::id.
[[nodiscard]] Statement select_excerpt(const TableSql& t, const std::vector<Role>& roles);

// The statement for a person to read, with names such as {now} for its placeholders.
[[nodiscard]] std::string with_named_parameters(const Dialect& dialect, const Statement& statement);

// Selects the other tables that have a foreign key to this one.
[[nodiscard]] Statement select_referring_tables(db::Kind kind, const TableSpec& table);

// Selects the time zones that other programs' sessions may have by default.
[[nodiscard]] Statement select_default_time_zones(db::Kind kind);

// Conditions that `rowq adopt` offers as a `where`.
struct FilterTemplates {
    db::Kind kind;
    std::string column;

    // The column's seconds have passed since `start`, a column of epoch seconds.
    [[nodiscard]] std::string has_elapsed_since(std::string_view start) const;
    // For a timestamp column in which a date in the far future is a marker.
    [[nodiscard]] std::string is_past_or_marker() const;
};

// Leaves only the conditions of the CHECK constraints. SQLite reports the whole table.
[[nodiscard]] std::string check_clauses(const std::string& definitions);
// Whether an index predicate or a constraint uses the column.
[[nodiscard]] bool mentions_column(const std::string& condition, std::string_view column);
// The strings with which `condition` compares the column by =, <> or IN.
[[nodiscard]] std::vector<std::string> values_compared_with(
    const std::string& condition, std::string_view column);
// The most characters that a term such as "length(column) <= 500" in `definitions` allows.
[[nodiscard]] std::optional<int> length_allowed_by(
    const std::string& definitions, std::string_view column);

} // namespace rowq::detail::sql
