// Rows that plain SQL writes announce themselves.
#pragma once

#include "sql/dialect.hpp"

#include <string>
#include <string_view>

namespace rowq::detail::sql {

// For a table with a group column `queue`. Safe to repeat, and to run twice at once.
[[nodiscard]] std::string postgres_announcing_ddl(const Dialect& dialect, std::string_view table);

} // namespace rowq::detail::sql
