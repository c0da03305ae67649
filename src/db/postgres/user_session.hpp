// Wraps a PGconn that the application owns.
#pragma once

#include "db/postgres/handle.hpp"
#include "db/user_session.hpp"

#include <rowq/dialect.hpp>

#include <memory>

namespace rowq::detail::db {

// `dialect` is a custom dialect, or null. Throws `invalid_config` if the connection is broken, in
// pipeline mode, in an aborted transaction, or has unread results.
[[nodiscard]] std::unique_ptr<UserSession> borrow_postgres(
    PGconn* connection, const PostgresDialect* dialect);

} // namespace rowq::detail::db
