// Opens and configures a MySQL or MariaDB connection.
#pragma once

#include "db/connect_hooks.hpp"
#include "db/mysql/handle.hpp"
#include "db/mysql/socket_watchdog.hpp"
#include "db/mysql/url.hpp"
#include "db/socket_group.hpp"

#include <chrono>
#include <string>

namespace rowq::detail::db {

// Throws `connect`. The URL's connect_timeout overrides `timeout`, which is rounded up to seconds.
// The socket joins `sockets`, unless that is null.
[[nodiscard]] MysqlHandle connect_mysql(
    const MysqlUrl& url, const ConnectHooks& hooks, std::chrono::milliseconds timeout,
    SocketWatchdog& watchdog, SocketGroup* sockets);

// The statements that configure a new or reset session.
[[nodiscard]] std::string mysql_session_setup(MYSQL* connection);

} // namespace rowq::detail::db
