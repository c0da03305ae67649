// The UserSession for an sqlite3 handle that the application owns.
#pragma once

#include "db/user_session.hpp"

#include <memory>

struct sqlite3;

namespace rowq::detail::db {

[[nodiscard]] std::unique_ptr<UserSession> borrow_sqlite(sqlite3* db);

} // namespace rowq::detail::db
