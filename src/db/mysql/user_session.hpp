// A user's own MYSQL.
#pragma once

#include "db/mysql/handle.hpp"
#include "db/user_session.hpp"

#include <memory>

namespace rowq::detail::db {

// Throws `invalid_config` for one that is not connected or has results to be read.
[[nodiscard]] std::unique_ptr<UserSession> borrow_mysql(MYSQL* connection);

} // namespace rowq::detail::db
