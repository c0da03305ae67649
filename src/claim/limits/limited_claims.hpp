// Claims only as many jobs as the limits allow.
#pragma once

#include "claim/claims.hpp"
#include "claim/limits/limiter.hpp"

namespace rowq::detail::claim {

// A job that a limit holds back is never claimed, so it uses neither an attempt nor a worker. The
// result of such a claim says when to try again. The caller must start the claimed jobs at once,
// and pass each to Limiter::finish() when it is done. Without limits, all calls pass through.
[[nodiscard]] std::unique_ptr<Claims> limited_claims(
    const Queue& queue, Limiter& limiter, std::unique_ptr<Claims> claims);

} // namespace rowq::detail::claim
