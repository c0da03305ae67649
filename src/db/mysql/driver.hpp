// The entry point of the MySQL and MariaDB driver.
#pragma once

#include "db/database.hpp"

#include <memory>
#include <string_view>

namespace rowq::detail::db {

// Takes a mysql:// or mariadb:// URL. Does not connect yet. Throws `connect` if the URL is invalid.
[[nodiscard]] std::unique_ptr<Database> open_mysql(std::string_view url, const Options& options);

} // namespace rowq::detail::db
