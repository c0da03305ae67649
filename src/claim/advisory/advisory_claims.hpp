// The advisory-lock claim strategy for PostgreSQL, MySQL and MariaDB.
#pragma once

#include "claim/claims.hpp"

namespace rowq::detail::claim {

[[nodiscard]] std::unique_ptr<Claims> advisory_claims(
    const Queue& queue, const sql::AdvisoryPlan& plan, DisconnectMonitor& monitor,
    ClaimCallbacks callbacks);

} // namespace rowq::detail::claim
