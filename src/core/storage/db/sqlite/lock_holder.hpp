// Identifies the process that holds SQLite's write lock, for error messages.
#pragma once

#include <string>

namespace rowq::detail::db {

// Describes the holder of a WAL database's write lock, such as "process 4711 (sqlite3)". Empty if
// the system does not tell, for example because the holder is in another container or the file
// system reports different device numbers.
[[nodiscard]] std::string sqlite_lock_holder(const std::string& database_path);

} // namespace rowq::detail::db
