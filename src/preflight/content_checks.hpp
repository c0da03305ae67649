// Compares a description with the table's CHECK constraints and with a sample of its rows.
#pragma once

#include "db/database.hpp"
#include "preflight/findings.hpp"
#include "sql/catalog.hpp"

namespace rowq::detail::preflight {

// Reads all that the catalog says about the table. The result has no columns if there is none.
[[nodiscard]] sql::Catalog read_catalog(db::Database& database, const Table& table);

// Finds status values that a constraint forbids, and epoch columns with the wrong unit. Sends no
// query for a table without such columns.
[[nodiscard]] Findings check_content(
    db::Database& database, const Table& table, const sql::Catalog& catalog);

// Some distinct values of a column in the first and last `rows` rows, as text. Empty if the user
// may not read them.
[[nodiscard]] std::vector<std::string> sample_values(
    db::Database& database, const Table& table, std::string_view column, int rows);

// The strings to which a CHECK constraint limits a column. Empty if there is no such constraint.
[[nodiscard]] std::vector<std::string> checked_values(
    db::Database& database, const Table& table, std::string_view column);

} // namespace rowq::detail::preflight
