// PostgreSQL: checks the privileges that a subscription needs.
#pragma once

#include "sql/dialect.hpp"

namespace rowq::detail::sql {

[[nodiscard]] Statement postgres_missing_privileges(
    const Dialect& dialect, const Table& table, const Catalog& catalog,
    std::string_view dead_letter);

} // namespace rowq::detail::sql
