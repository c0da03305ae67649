// The statements that ack, retry, release and dead-letter one job. PostgreSQL replaces some of
// them; see postgres/settle_and_renew.hpp.
#pragma once

#include "sql/table_sql.hpp"

namespace rowq::detail::sql {

[[nodiscard]] SettlementPlan settlement_plan(const TableSql& t);

// A WHERE clause that matches one row by id and, with leases, by token.
[[nodiscard]] Sql where_claimed_row(const TableSql& t);
[[nodiscard]] Statement update_claimed_row(const TableSql& t, const std::vector<Sql>& assignments);
// The SET list of an ack, for tables with processed_at.
[[nodiscard]] Sql set_processed(const TableSql& t);

// The parts of a move to a dead-letter table.
struct MovedColumns {
    std::string names;  // all writable columns
    std::string values; // the values to insert: lease cleared and, with row locks, attempt + 1
    // The condition that the table's column count still matches the catalog. Without it, a move
    // would lose the data of columns added since.
    std::string unchanged;
};
[[nodiscard]] MovedColumns moved_columns(const TableSql& t);

} // namespace rowq::detail::sql
