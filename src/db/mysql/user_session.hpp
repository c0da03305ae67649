// Wraps a MYSQL handle that the application owns.
#pragma once

#include "db/mysql/handle.hpp"
#include "db/user_session.hpp"

#include <memory>

namespace rowq::detail::db {

// Throws `invalid_config` if the handle is not connected or has unread results.
[[nodiscard]] std::unique_ptr<UserSession> borrow_mysql(MYSQL* connection);

} // namespace rowq::detail::db
