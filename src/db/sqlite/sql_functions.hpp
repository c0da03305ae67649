// Custom SQL functions that rowq's SQLite statements use.
#pragma once

struct sqlite3;

namespace rowq::detail::db {

// Registers rowq_is_id(value), which is 1 if as_id() accepts the value and otherwise 0, and
// rowq_uuid_text() and rowq_uuid_bytes(), which call format_uuid() and parse_uuid(). Returns the
// SQLite result code.
[[nodiscard]] int add_sqlite_functions(sqlite3* db) noexcept;

} // namespace rowq::detail::db
