// The lease claim strategy. A claim writes an expiry time into the row, and that value serves as
// the fencing token for renewals and the settlement.
#pragma once

#include "claim/claims.hpp"

namespace rowq::detail::claim {

[[nodiscard]] std::unique_ptr<Claims> lease_claims(
    const Queue& queue, const sql::LeasePlan& plan, Settler& settler,
    const runtime::Runtime& runtime, ClaimCallbacks callbacks);

} // namespace rowq::detail::claim
