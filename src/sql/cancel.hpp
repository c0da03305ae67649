// The statements that cancel or delete jobs on an operator's request.
#pragma once

#include "sql/table_sql.hpp"

namespace rowq::detail::sql {

// An UPDATE or DELETE without its WHERE clause. Marks jobs as dead and records Inputs::failure or,
// if the table has no dead state, finishes them like drop().
[[nodiscard]] Sql cancel_change(const TableSql& t);

// Statements on the job Parameter::id.
struct CancelStatements {
    // Selects the job's state, whether it has an active lease, and its payload.
    Statement find;
    Statement lock; // like `find`, but locks the row, and skips it if it is locked elsewhere
    Statement cancel;
    Statement remove;
};
[[nodiscard]] CancelStatements cancel_statements(const TableSql& t);

// Returns a row if the job Parameter::id is due, and so may be running without a lease. On a server
// the value says whether the job's advisory lock is free. On SQLite it is the lock key, or NULL.
[[nodiscard]] Statement probe_claim(const TableSql& t);

// Selects the state of the job Parameter::id, and its failure history or last error.
[[nodiscard]] Statement select_failure_columns(const TableSql& t);

} // namespace rowq::detail::sql
