// MySQL and MariaDB: statements of the advisory lock strategy.
#pragma once

#include "sql/sql_builder.hpp"

namespace rowq::detail::sql {

void add_mysql_key_claims(
    Statements& statements, const Dialect& dialect, const Table& table, const SqlBuilder& builder);

} // namespace rowq::detail::sql
