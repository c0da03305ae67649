// The statements that cancel or delete jobs on an operator's request.
#pragma once

#include "sql/table_sql.hpp"

namespace rowq::detail::sql {

// An UPDATE or DELETE without its WHERE clause. Marks jobs as dead and records Inputs::failure or,
// if the table has no dead state, finishes them like drop().
[[nodiscard]] Sql cancel_change(const TableSql& t);

} // namespace rowq::detail::sql
