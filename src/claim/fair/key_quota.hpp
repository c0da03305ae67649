// Lets a caller limit how many jobs of each partition key a claim takes.
#pragma once

#include "claim/claims.hpp"

#include <span>

namespace rowq::detail::claim {

// Passed in ClaimRequest::quota. The claim then visits the keys with due jobs in turn, and calls
// the quota on its own thread. Calls for one subscription never overlap. A `key` is the text of the
// partition key, or empty for NULL.
class KeyQuota {
public:
    using Key = std::optional<std::string>;

    virtual ~KeyQuota() = default;

    // Returns how many jobs of `key` may be claimed now, from 0 to `wanted`. May throw Error.
    [[nodiscard]] virtual std::size_t allowance(const Key& key, std::size_t wanted) = 0;

    // Follows each allowance above 0, with the jobs that were claimed: none if the claim failed.
    virtual void claimed(
        const Key& key, std::size_t allowance,
        std::span<const std::unique_ptr<ClaimedJob>> jobs) noexcept = 0;
};

} // namespace rowq::detail::claim
