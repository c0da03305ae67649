// String literals for MySQL and MariaDB, shared by the driver and the dialect.
#pragma once

#include <string>
#include <string_view>

namespace rowq::detail::db {

// Both functions append a literal that has the same value in every sql_mode and client character
// set. Text that is not UTF-8 is written as bytes.
void append_mysql_text(std::string& sql, std::string_view text);
void append_mysql_bytes(std::string& sql, std::string_view bytes);

} // namespace rowq::detail::db
