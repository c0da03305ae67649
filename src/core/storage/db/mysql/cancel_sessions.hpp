// The part of AbandonedSessions for MySQL and MariaDB.
#pragma once

#include "core/storage/db/abandoned_sessions.hpp"
#include "core/storage/db/connection.hpp"

namespace rowq::detail::db {

// Returns the name of a new connection's session. `announced_id` is that of the server's greeting. A proxy
// that announces an id of its own may give the server's session to another client, so the name is then
// empty. Throws `connect`.
[[nodiscard]] std::string name_mysql_session(
    Connection& connection, unsigned long announced_id, std::chrono::milliseconds timeout);

// See AbandonedSessions::Callbacks::cancel.
[[nodiscard]] AbandonedSessions::Names cancel_mysql_sessions(
    Connection& connection, const AbandonedSessions::Names& sessions,
    std::chrono::milliseconds timeout);

} // namespace rowq::detail::db
