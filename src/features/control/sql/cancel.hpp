// The statements that cancel or delete jobs on an operator's request.
#pragma once

#include "core/storage/sql/states/state_changes.hpp"

namespace rowq::detail::sql {

// The change as the settlement of the worker that holds the job.
[[nodiscard]] Statement cancel_claimed(const TableSql& t, CancelEffect effect);

// Statements on the job Parameter::id.
struct CancelStatements {
    // Selects the job's id, its JobState, whether it has an active lease, its created_at, the
    // beginning of its payload and its queue.
    Statement find;
    Statement lock; // like `find`, but locks the row, and skips it if it is locked elsewhere
    Statement change;
};
[[nodiscard]] CancelStatements cancel_statements(const JobView& view, CancelEffect effect);

// Whether several jobs can have the same lock key, so that its lock does not tell which one runs.
[[nodiscard]] bool shares_lock_keys(const TableSpec& table);

// Returns a row if the job Parameter::id may be running without a lease: it is unfinished and, if
// shares_lock_keys(), due by Parameter::now. On a server the value says whether the job's advisory
// lock is free. On SQLite it is the lock key, or NULL.
[[nodiscard]] Statement probe_claim(const TableSql& t);

// Makes the job Parameter::id due. If shares_lock_keys(), that must precede running it early, or
// probe_claim() would overlook the run. Leaves a waiting job alone.
[[nodiscard]] Statement make_due(const TableSql& t);

} // namespace rowq::detail::sql
