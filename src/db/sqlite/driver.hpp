// The entry point of the SQLite driver.
#pragma once

#include "db/database.hpp"

#include <memory>
#include <string_view>

namespace rowq::detail::db {

// Parses a "sqlite:" URL without opening the file. Throws `connect` if the URL is invalid.
[[nodiscard]] std::unique_ptr<Database> open_sqlite(std::string_view url, const Options& options);

} // namespace rowq::detail::db
