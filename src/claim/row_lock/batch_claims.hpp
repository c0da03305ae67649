// The row-lock claim strategy for batch handlers.
#pragma once

#include "claim/claims.hpp"

#include <memory>

namespace rowq::detail::claim {

// Requires a database with native row locks.
[[nodiscard]] std::unique_ptr<Claims> row_lock_batches(
    const Queue& queue, const sql::RowLockPlan& plan, DisconnectMonitor& monitor,
    ClaimCallbacks callbacks);

} // namespace rowq::detail::claim
