// The row-lock claim strategy for PostgreSQL, MySQL and MariaDB.
#pragma once

#include "claim/claims.hpp"

namespace rowq::detail::claim {

[[nodiscard]] std::unique_ptr<Claims> row_lock_claims(
    const Queue& queue, const sql::RowLockPlan& plan, DisconnectMonitor& monitor,
    ClaimCallbacks callbacks);

} // namespace rowq::detail::claim
