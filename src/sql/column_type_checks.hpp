// Checks that column types suit their roles.
#pragma once

#include "sql/catalog.hpp"
#include "table/description.hpp"

#include <string>
#include <vector>

namespace rowq::detail::sql {

// The implementations of Dialect::type_problems().
[[nodiscard]] std::vector<std::string> postgres_type_problems(
    const Table& table, const Catalog& catalog);
[[nodiscard]] std::vector<std::string> mysql_type_problems(
    const Table& table, const Catalog& catalog);
[[nodiscard]] std::vector<std::string> sqlite_type_problems(
    const Table& table, const Catalog& catalog);

// Returns a warning if the retry_after column stores only whole seconds.
[[nodiscard]] std::vector<std::string> mysql_type_warnings(
    const Dialect& dialect, const Table& table, const Catalog& catalog);

} // namespace rowq::detail::sql
