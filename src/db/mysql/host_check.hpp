// Asks a MySQL or MariaDB server whether it accepts writes.
#pragma once

#include "db/connection.hpp"
#include "db/host_selector.hpp"

#include <memory>

namespace rowq::detail::db {

// Needs no privileges.
[[nodiscard]] std::unique_ptr<HostCheck> mysql_host_check(std::unique_ptr<Connection> connection);

} // namespace rowq::detail::db
