// PostgreSQL: partitioned tables. Their unique constraints must include the partition key, so the
// database usually cannot ensure that an id belongs to only one row. Nor can it for a table with
// inheritance children.
#pragma once

#include "core/storage/sql/table_sql.hpp"

namespace rowq::detail::sql {

// Selects the OIDs of the table's leaf partitions; none if it is not partitioned.
[[nodiscard]] std::string postgres_leaves(const Dialect& dialect, const TableSpec& table);

// A condition that is true, or raises an error if several rows have the id `id`. Empty unless
// Catalog::ids_may_repeat. The rows to count can be narrowed by appending " AND .." to `id`.
[[nodiscard]] Sql postgres_require_unique_id(const TableSql& t, const Sql& id);

[[nodiscard]] std::vector<std::string> postgres_partition_warnings(const TableSql& t);

} // namespace rowq::detail::sql
