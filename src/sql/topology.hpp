// Queries about where a table's rows are stored.
#pragma once

#include "sql/dialect.hpp"

#include <optional>
#include <string_view>

namespace rowq::detail::sql {

// Selects the names of up to five foreign tables among the job table, the dead-letter table (if one
// is named) and their partitions. Empty if the database has no foreign tables; MySQL's counterparts
// are storage engines, which Dialect::unsafe_settings() reports.
[[nodiscard]] std::optional<Statement> select_foreign_tables(
    db::Kind kind, const Table& table, std::string_view dead_letter_table);

} // namespace rowq::detail::sql
