// PostgreSQL: selects due rows in claim order through range scans of the claim index.
#pragma once

#include "sql/table_sql.hpp"

namespace rowq::detail::sql {

// Selects `columns` of the first `limit` due rows with the `locking` clause. The query reads index
// ranges in order and stops when it has enough rows. If the index allows it, the query avoids
// scanning delayed rows of more urgent priorities.
[[nodiscard]] Sql postgres_due_rows(const TableSql& t, const Sql& columns, const Sql& locking);

// Like postgres_due_rows(), for the rows after a cursor. The priority must not be nullable.
[[nodiscard]] Sql postgres_due_rows_after(
    const TableSql& t, const Sql& columns, const Sql& locking);

} // namespace rowq::detail::sql
