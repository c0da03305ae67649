// Conditions and queries for FIFO groups in strict order, where a dead job can block its group.
#pragma once

#include "sql/table_sql.hpp"

namespace rowq::detail::sql {

// Condition: no job with the dead status precedes the row in its group. `alias` is the row's table
// alias, if it has one. Empty unless such jobs block their group.
[[nodiscard]] Sql follows_no_dead_job(
    const TableSql& t, std::string_view group = {}, std::string_view alias = {});

// The FROM and WHERE clauses for the subscription's groups whose head can run, now or later.
[[nodiscard]] Sql unblocked_groups(const TableSql& t);

// See InspectionPlan::dead_heads.
[[nodiscard]] std::optional<Statement> select_dead_heads(const TableSql& t);

} // namespace rowq::detail::sql
