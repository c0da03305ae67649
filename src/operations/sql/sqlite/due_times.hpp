// SQLite has no type for times, and rowq compares them as text. So a due time in any other form than that of
// datetime('now') would run its job early or late.
#pragma once

#include "core/storage/sql/dialect.hpp"

namespace rowq::detail::sql {

// Condition: the expression does not sort like the time that it stands for. It does not hold for NULL.
[[nodiscard]] std::string is_misread_time(const std::string& value);

// The triggers that keep such times out of a standard table. INSERT OR IGNORE would pass over a CHECK
// constraint, and lose its job in silence.
[[nodiscard]] std::vector<std::string> due_time_triggers_ddl(
    const Dialect& dialect, const TableSpec& table);

} // namespace rowq::detail::sql
