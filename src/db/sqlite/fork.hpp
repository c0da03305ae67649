// Lets a forked child open an SQLite database that its parent has open.
#pragma once

#include <string>

namespace rowq::detail::db {

// Call after opening a connection and before its first statement. `path` is empty for an in-memory
// database.
void prepare_sqlite_for_fork(const std::string& path);

} // namespace rowq::detail::db
