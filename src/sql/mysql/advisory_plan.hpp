// MySQL and MariaDB: statements of the advisory lock strategy.
#pragma once

#include "sql/table_sql.hpp"

namespace rowq::detail::sql {

[[nodiscard]] AdvisoryPlan mysql_advisory_plan(const TableSql& t);

} // namespace rowq::detail::sql
