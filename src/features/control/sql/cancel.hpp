// The statements that cancel or delete jobs on an operator's request.
#pragma once

#include "core/storage/sql/states/state_changes.hpp"

namespace rowq::detail::sql {

// Statements on the job Parameter::id.
struct CancelStatements {
    // Selects the job's id, its JobState, whether it has an active lease, its created_at, the
    // beginning of its payload and its queue.
    Statement find;
    Statement lock; // like `find`, but locks the row, and skips it if it is locked elsewhere
    Statement change;
};
[[nodiscard]] CancelStatements cancel_statements(const JobView& view, CancelEffect effect);

// Makes the job Parameter::id due. If shares_lock_keys(), that must precede running it early, or
// probe_claim() would overlook the run. Leaves a waiting job alone.
[[nodiscard]] Statement make_due(const TableSql& t);

} // namespace rowq::detail::sql
