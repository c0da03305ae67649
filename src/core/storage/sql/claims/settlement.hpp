// The statements that ack, retry, release and dead-letter one job. PostgreSQL replaces some of
// them; see postgres/settle_and_renew.hpp.
#pragma once

#include "core/storage/sql/states/state_changes.hpp"
#include "core/storage/sql/table_sql.hpp"

namespace rowq::detail::sql {

// The SQL with which a settlement records a failure in the columns last_error and errors.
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

[[nodiscard]] SettlementPlan settlement_plan(const TableSql& t);

// A WHERE clause that matches one row by id and by its lease token or incarnation, if it has one.
[[nodiscard]] Sql where_claimed_row(const TableSql& t);
[[nodiscard]] Statement update_claimed_row(const TableSql& t, const std::vector<Sql>& assignments);
// The SET list that leaves the number of its last attempt in a job that has no next one.
[[nodiscard]] Sql set_last_attempt(const TableSql& t);
// The SET list that ends a lease and makes the job pending again. Empty for other strategies.
[[nodiscard]] Sql clear_lease(const TableSql& t, const Sql& lease = "NULL");
// Before a FIFO group goes on, the token of its expired lease must change, or that worker could still renew it.
// The row keeps a time from long ago instead, by which the job's next claim sees that it follows a crash.
[[nodiscard]] Sql end_expired_lease(const TableSql& t);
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

// Ends a job without an outcome, as the settlement of the worker that holds it.
[[nodiscard]] Statement cancel_claimed(const TableSql& t, CancelEffect effect);

} // namespace rowq::detail::sql
