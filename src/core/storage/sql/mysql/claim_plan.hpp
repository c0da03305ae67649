// MySQL and MariaDB: the statements of a subscription.
#pragma once

#include "core/storage/sql/table_sql.hpp"

namespace rowq::detail::sql {

// `row_lock_cursor` lets row lock claims resume after the last row found. This helps MariaDB, which
// is slow to skip locked rows. On MySQL, planning the ranges costs as much as it saves.
[[nodiscard]] QueuePlan mysql_plan(const TableSql& t, bool row_lock_cursor);

// An expression for the name of the advisory lock on a row's lock key.
[[nodiscard]] std::string mysql_lock_name(const TableSql& t);

} // namespace rowq::detail::sql
