// Claims from the partition keys of a queue in turn.
#pragma once

#include "claim/claims.hpp"

namespace rowq::detail::claim {

// Wraps the claim strategy of a queue that has key plans. Keys take turns if the subscription is
// fair, or else in those claims that have a ClaimRequest::quota. Other claims pass through.
//
// Claims that take turns run one at a time. A batch holds the jobs of one key and counts as one job.
[[nodiscard]] std::unique_ptr<Claims> fair_claims(
    const Queue& queue, std::unique_ptr<Claims> strategy);

} // namespace rowq::detail::claim
