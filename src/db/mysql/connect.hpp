// Opens and configures a MySQL or MariaDB connection.
#pragma once

#include "db/connect_hooks.hpp"
#include "db/mysql/handle.hpp"
#include "db/mysql/socket_watchdog.hpp"
#include "db/mysql/url.hpp"

#include <chrono>
#include <string>

namespace rowq::detail::db {

// Throws `connect`. The URL's connect_timeout overrides `timeout`, which is rounded up to seconds.
[[nodiscard]] MysqlHandle connect_mysql(
    const MysqlUrl& url, const ConnectHooks& hooks, std::chrono::milliseconds timeout,
    SocketWatchdog& watchdog);

// The statements that configure a new or reset session.
[[nodiscard]] std::string mysql_session_setup(MYSQL* connection);

} // namespace rowq::detail::db
