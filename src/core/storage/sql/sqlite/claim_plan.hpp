// SQLite: the statements of a subscription.
#pragma once

#include "core/storage/sql/table_sql.hpp"

namespace rowq::detail::sql {

[[nodiscard]] QueuePlan sqlite_plan(TableSql t);

} // namespace rowq::detail::sql
