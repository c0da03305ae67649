// The entry points of the drivers. Each is defined only if its driver is built.
#pragma once

#include "db/database.hpp"

namespace rowq::detail::db {

// These parse the URL without connecting. They throw `connect` if it is invalid.
[[nodiscard]] std::unique_ptr<Database> open_postgres(std::string_view url, const Options& options);
[[nodiscard]] std::unique_ptr<Database> open_mysql(std::string_view url, const Options& options);
[[nodiscard]] std::unique_ptr<Database> open_sqlite(std::string_view url, const Options& options);

} // namespace rowq::detail::db
