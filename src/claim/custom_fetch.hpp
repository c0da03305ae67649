// Wraps a claim strategy so that job contents are loaded by a custom `fetch` statement.
#pragma once

#include "claim/claims.hpp"

#include <functional>
#include <memory>

namespace rowq::detail::claim {

[[nodiscard]] std::unique_ptr<Claims> fetching_claims(
    const Queue& queue, std::unique_ptr<Claims> claims, std::function<void(const Error&)> report);

} // namespace rowq::detail::claim
