// MySQL and MariaDB: statements of the advisory lock strategy.
#pragma once

#include "sql/table_sql.hpp"

namespace rowq::detail::sql {

// An expression for the name of the advisory lock on a row's key.
[[nodiscard]] std::string mysql_lock_name(const TableSql& t);

[[nodiscard]] AdvisoryPlan mysql_advisory_plan(const TableSql& t);

} // namespace rowq::detail::sql
