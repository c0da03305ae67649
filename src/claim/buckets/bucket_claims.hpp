// Makes a claim strategy visit the buckets of a table in turn.
#pragma once

#include "claim/claims.hpp"

#include <memory>

namespace rowq::detail::claim {

// The claims of `strategy` must read Queue::current_bucket.
[[nodiscard]] std::unique_ptr<Claims> bucket_claims(
    const Queue& queue, std::unique_ptr<Claims> strategy);

} // namespace rowq::detail::claim
