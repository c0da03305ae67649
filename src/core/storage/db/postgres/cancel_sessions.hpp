// PostgreSQL's part of AbandonedSessions.
#pragma once

#include "core/storage/db/abandoned_sessions.hpp"
#include "core/storage/db/connection.hpp"
#include "core/storage/db/postgres/connect.hpp"

namespace rowq::detail::db {

// Returns the name of a new connection's session, or none behind a pooler, which may give the server's
// session to another client. Throws `connect`.
[[nodiscard]] std::string name_postgres_session(
    PGconn* connection, const PgShared& shared, std::chrono::milliseconds timeout);

// See AbandonedSessions::Callbacks::cancel. Also returns the user's other sessions that have long been
// waiting for a standby, because behind a pooler some of them may be ours.
[[nodiscard]] AbandonedSessions::Names cancel_postgres_sessions(
    Connection& connection, const PgShared& shared, const AbandonedSessions::Names& sessions,
    std::chrono::milliseconds timeout);

} // namespace rowq::detail::db
