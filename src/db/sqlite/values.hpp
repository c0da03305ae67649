// Binds SQLite parameters and reads result columns.
#pragma once

#include <rowq/value.hpp>

struct sqlite3_stmt;

namespace rowq::detail::db {

// Converts by the value's storage class, because SQLite does not enforce declared column types.
[[nodiscard]] Value read_value(sqlite3_stmt* statement, int column);

// Returns the SQLite result code. Text and bytes are not copied, so `value` must stay alive while
// the statement executes.
[[nodiscard]] int bind_value(sqlite3_stmt* statement, int index, const Value& value);

} // namespace rowq::detail::db
