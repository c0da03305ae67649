// A MySQL or MariaDB database of the test's own.
#pragma once

#include "support/databases.hpp"

namespace rowq::test {

[[nodiscard]] std::unique_ptr<TestDatabase> make_mysql_database(Server server);

// Opens a direct session through the server's Unix socket.
[[nodiscard]] std::unique_ptr<Session> connect_to_mysql(const std::string& url);

} // namespace rowq::test
