// PostgreSQL: the statements that ack in bulk, move a job to a dead-letter table and renew leases.
#pragma once

#include "sql/table_sql.hpp"

namespace rowq::detail::sql {

[[nodiscard]] SettlementPlan postgres_settlement_plan(const TableSql& t);
[[nodiscard]] Statement postgres_renew(const TableSql& t);
// Parameter::ids, cast to an array of the id column's type.
[[nodiscard]] Sql postgres_id_list(const TableSql& t);

} // namespace rowq::detail::sql
