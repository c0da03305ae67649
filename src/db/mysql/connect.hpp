// Opens and configures a MySQL or MariaDB connection.
#pragma once

#include "db/mysql/alarms.hpp"
#include "db/mysql/handle.hpp"
#include "db/mysql/url.hpp"

#include <chrono>
#include <string>

namespace rowq::detail::db {

// Throws `connect` on failure. `timeout` is rounded up to whole seconds.
[[nodiscard]] MysqlHandle connect_mysql(
    const MysqlUrl& address, std::chrono::milliseconds timeout, SocketAlarms& alarms);

// The statements that configure a new or reset session.
[[nodiscard]] std::string mysql_session_setup(MYSQL* connection);

} // namespace rowq::detail::db
