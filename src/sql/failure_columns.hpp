// The SQL with which a settlement records a failure in the columns last_error and errors.
#pragma once

#include "sql/table_sql.hpp"

namespace rowq::detail::sql {

// The new value of the column last_error or errors. It is the old one if no failure is bound.
[[nodiscard]] Sql value_after_failure(const TableSql& t, Role role);
// The SET list that records a failure. Empty if the table has neither column.
[[nodiscard]] Sql set_failure(const TableSql& t);

[[nodiscard]] SettlementPlan::FailureLimits failure_limits(const TableSql& t);

// The implementations of Dialect::appended_error(). They drop the oldest entry of a full history,
// and replace a value that is not a JSON array, so that it cannot make the settlement fail.
[[nodiscard]] Sql postgres_appended_error(const std::string& column);
[[nodiscard]] Sql mysql_appended_error(const std::string& column);
[[nodiscard]] Sql sqlite_appended_error(const std::string& column);

} // namespace rowq::detail::sql
