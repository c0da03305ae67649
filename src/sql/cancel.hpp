// The statements that cancel or delete jobs on an operator's request.
#pragma once

#include "sql/table_sql.hpp"

namespace rowq::detail::sql {

// An UPDATE or DELETE without its WHERE clause. Marks jobs as dead and records Inputs::failure or,
// if the table has no dead state, finishes them like drop().
[[nodiscard]] Sql cancel_change(const TableSql& t);

// Statements on the job Parameter::id.
struct CancelStatements {
    // Selects the job's state, whether it has an active lease, its payload and its lock key.
    Statement find;
    Statement lock; // like `find`, but locks the row, and skips it if it is locked elsewhere
    // Advisory locks on a server: returns a row if no other session holds the job's key. Run it
    // after `lock`, which keeps a worker that takes the key from claiming the job.
    std::optional<Statement> key_is_free;
    Statement cancel;
    Statement remove;
};
[[nodiscard]] CancelStatements cancel_statements(const TableSql& t);

// Selects the state of the job Parameter::id, and its failure history or last error.
[[nodiscard]] Statement select_failure_columns(const TableSql& t);

} // namespace rowq::detail::sql
