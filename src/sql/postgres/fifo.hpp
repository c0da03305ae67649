// PostgreSQL: claims from FIFO groups.
#pragma once

#include "sql/table_sql.hpp"

namespace rowq::detail::sql {

// Before a FIFO claim: locks the group, unless a group scan does, and clears any expired leases.
[[nodiscard]] std::vector<Statement> postgres_fifo_setup(const TableSql& t);

// Selects the claimable head of each group that the setup or the group scan has locked.
[[nodiscard]] Sql postgres_due_heads(const TableSql& t, const Sql& columns, const Sql& locking);

[[nodiscard]] GroupScan postgres_group_scan(const TableSql& t);
[[nodiscard]] Statement postgres_check_group(const TableSql& t);

[[nodiscard]] SequencePlan postgres_sequence_plan(const TableSql& t, const Sql& locking);

} // namespace rowq::detail::sql
