// PostgreSQL: the statements of a subscription.
#pragma once

#include "core/storage/sql/table_sql.hpp"

namespace rowq::detail::sql {

// Appended to an id condition to address the claimed row by ctid. At SERIALIZABLE, an index lookup
// conflicts with changes to neighbouring rows; a ctid lookup does not.
inline constexpr std::string_view postgres_saved_ctid =
    " AND ctid = CAST(NULLIF(current_setting('rowq.row'), '') AS tid)";

// An expression for the number of the advisory lock on a row's key.
[[nodiscard]] std::string postgres_key_hash(const TableSql& t);

[[nodiscard]] QueuePlan postgres_plan(TableSql t);

} // namespace rowq::detail::sql
