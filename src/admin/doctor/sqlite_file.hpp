// Looks at an SQLite database from outside. Never opens its files, because closing one would release
// this process's locks.
#pragma once

#include "admin/doctor/examination.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace rowq::detail::admin {

// Empty for a database server or an in-memory database.
[[nodiscard]] std::string sqlite_path(const Examination& exam);

// The size of the write-ahead log; 0 if there is none.
[[nodiscard]] std::int64_t sqlite_wal_bytes(const std::string& path);

// Names the process that holds the write lock for `period` without committing or writing to the
// log. Returns as soon as that is ruled out.
[[nodiscard]] std::optional<std::string> idle_sqlite_writer(
    const std::string& path, std::chrono::milliseconds period);

} // namespace rowq::detail::admin
