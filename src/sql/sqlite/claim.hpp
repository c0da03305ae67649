// SQLite: statements that find and claim due rows.
#pragma once

#include "sql/dialect.hpp"

namespace rowq::detail::sql {

// Adds the claim statements for the table's strategy. `readable` is a condition that excludes rows
// with undecodable ids, or empty.
void add_sqlite_claim(
    Statements& statements, const Dialect& dialect, const Table& table, const Catalog& catalog,
    std::string_view readable, std::string_view dead_letter);

} // namespace rowq::detail::sql
