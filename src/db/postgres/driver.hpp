// The entry point of the PostgreSQL driver.
#pragma once

#include "db/database.hpp"

#include <memory>
#include <string_view>

namespace rowq::detail::db {

// Takes a postgresql:// or postgres:// URL. Does not connect yet. Throws `connect` if libpq cannot
// parse the URL.
[[nodiscard]] std::unique_ptr<Database> open_postgres(std::string_view url, const Options& options);

} // namespace rowq::detail::db
