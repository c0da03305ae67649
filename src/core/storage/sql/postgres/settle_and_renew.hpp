// PostgreSQL: the statements that ack in bulk, move a job to a dead-letter table and renew leases.
#pragma once

#include "core/storage/sql/table_sql.hpp"

namespace rowq::detail::sql {

[[nodiscard]] SettlementPlan postgres_settlement_plan(const TableSql& t);
[[nodiscard]] Statement postgres_renew(const TableSql& t);
// Parameter::ids, cast to an array of the id column's type.
[[nodiscard]] Sql postgres_id_list(const TableSql& t);

// These join `rows`, which have a column rowq_id, with the job table through its id index, even if
// the statistics describe an empty table. With "=", the planner would then read the whole table.
// All indexes that contain the id would also look equally cheap, unless it expects many lookups and
// so prefers the smallest: it estimates 1,000 rows for a series that really has one.
[[nodiscard]] Sql postgres_lookup_list(const Sql& rows);
inline constexpr const char* postgres_is_listed = " BETWEEN rowq_id AND rowq_id";

// Updates the expired leases that meet `condition`, unless another session locks or guards them.
[[nodiscard]] Statement postgres_update_expired(
    const TableSql& t, const Sql& assignments, const Sql& condition);

// The condition that no worker guards the row's lease. Empty unless TableSpec::guards_leases().
[[nodiscard]] Sql postgres_is_unguarded(const TableSql& t);
[[nodiscard]] LeasePlan::Guard postgres_lease_guard(const TableSql& t);

// Returns an array element type that holds every value of the column, even if the column is widened
// later. Returns "text" if `column` is null.
[[nodiscard]] std::string postgres_widest_type(const CatalogColumn* column);

} // namespace rowq::detail::sql
