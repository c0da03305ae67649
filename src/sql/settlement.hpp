// The statements that ack, retry, release and dead-letter one job. PostgreSQL replaces some of
// them; see postgres/settle_and_renew.hpp.
#pragma once

#include "sql/table_sql.hpp"

namespace rowq::detail::sql {

[[nodiscard]] SettlementPlan settlement_plan(const TableSql& t);

// A WHERE clause that matches one row by id and by its lease token or stamp, if it has one.
[[nodiscard]] Sql where_claimed_row(const TableSql& t);
[[nodiscard]] Statement update_claimed_row(const TableSql& t, const std::vector<Sql>& assignments);
// The SET list that marks a job as done or dead, in a table that keeps such jobs.
[[nodiscard]] Sql set_finished(const TableSql& t, Status status);
// The SET list that leaves the number of its last attempt in a job that has no next one.
[[nodiscard]] Sql set_last_attempt(const TableSql& t);
// The SET list that ends a lease and makes the job pending again. Empty for other strategies.
[[nodiscard]] Sql clear_lease(const TableSql& t, const Sql& lease = "NULL");
// The SET list of LeasePlan::requeue_expired. Leaves the expired lease as evidence of the crash.
[[nodiscard]] Sql set_requeued(const TableSql& t);

// The parts of a move to a dead-letter table.
struct MovedColumns {
    std::string names; // all writable columns
    Sql values; // to insert: lease cleared, failure recorded and, with row locks, attempt + 1
    // The condition that the table's column count still matches the catalog. Without it, a move
    // would lose the data of columns added since.
    std::string unchanged;
};
[[nodiscard]] MovedColumns moved_columns(const TableSql& t);

} // namespace rowq::detail::sql
