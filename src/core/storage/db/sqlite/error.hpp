// Translates SQLite result codes to rowq errors.
#pragma once

#include <rowq/error.hpp>

#include <chrono>
#include <string>
#include <string_view>

struct sqlite3;

namespace rowq::detail::db {

// Whether the result code means that another connection holds a lock.
[[nodiscard]] bool is_sqlite_busy(int code) noexcept;

// Builds the error for the connection's last failure. `display_name` is the database path for the
// message; `waited` is the lock or statement timeout that applied.
[[nodiscard]] Error sqlite_error(
    sqlite3* db, int code, std::string_view display_name, std::chrono::milliseconds waited);

// Builds the error for a failed prepare. Its code is `schema` if the SQL is at fault.
[[nodiscard]] Error sqlite_prepare_error(
    sqlite3* db, int code, std::string_view display_name, std::chrono::milliseconds waited);

// Builds a `connect` error that explains why the file could not be opened or set up, such as a
// missing directory, permissions or invalid content.
[[nodiscard]] Error sqlite_open_error(
    sqlite3* db, int code, const std::string& path, std::chrono::milliseconds waited);

[[nodiscard]] Error cannot_open(
    std::string_view path, std::string_view why, Error::Details details = {});

} // namespace rowq::detail::db
