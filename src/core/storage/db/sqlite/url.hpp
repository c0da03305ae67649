// Parsing of SQLite connection URLs.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace rowq::detail::db {

enum class SqliteMode { read_only, read_write, create };

struct SqliteUrl {
    std::string text; // the original URL
    std::string path; // absolute; empty for an in-memory database
    SqliteMode mode = SqliteMode::create;
    std::optional<int> synchronous; // PRAGMA synchronous level; empty: SQLite's default
    std::optional<std::chrono::milliseconds> busy_timeout; // empty: the statement timeout
    bool foreign_keys = true;

    [[nodiscard]] bool in_memory() const noexcept { return path.empty(); }
    [[nodiscard]] std::string display_name() const { return in_memory() ? ":memory:" : path; }
};

// Accepts sqlite:app.db, sqlite:/abs/app.db, sqlite://relative, sqlite:///abs and sqlite::memory:,
// with these options:
//   ?synchronous=off|normal|full|extra&busy_timeout=ms&mode=ro|rw|rwc&foreign_keys=on|off
// The path is percent-decoded and made absolute, so a later chdir() does not affect it. Throws
// `connect` if the URL is invalid.
[[nodiscard]] SqliteUrl parse_sqlite_url(std::string_view url);

} // namespace rowq::detail::db
