// A user's own PGconn.
#pragma once

#include "db/postgres/handle.hpp"
#include "db/user_session.hpp"

#include <rowq/dialect.hpp>

#include <memory>

namespace rowq::detail::db {

// dialect: of the user's, or null. Throws `invalid_config` for one that is broken, in pipeline mode, or amid a command.
[[nodiscard]] std::unique_ptr<UserSession> borrow_postgres(
    PGconn* connection, const PostgresDialect* dialect);

} // namespace rowq::detail::db
