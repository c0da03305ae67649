// Claims the jobs that a query of the user chooses.
#pragma once

#include "core/engine/claim/claims.hpp"

#include <mutex>
#include <span>

namespace rowq::detail::admission {

// Lets CustomSql::claim choose the jobs that a claim strategy then tries to take.
// The query only reads ids. Claims run one at a time, because each would get the same ids.
// Thread safe.
class CustomClaim {
public:
    CustomClaim(const claim::Queue& queue, claim::Claims& strategy) noexcept
        : queue_(queue), strategy_(strategy) {}

    // Repeats the query with a growing limit until a job is claimed or no ids remain.
    [[nodiscard]] claim::ClaimResult claim(const claim::ClaimRequest& request);

private:
    [[nodiscard]] claim::ClaimResult search(const claim::ClaimRequest& request);
    [[nodiscard]] db::Result run_query(std::size_t limit, const claim::ClaimRequest& request);
    [[nodiscard]] claim::ClaimResult claim_among(
        std::span<const Id> ids, claim::ClaimRequest request);

    const claim::Queue& queue_;
    claim::Claims& strategy_;
    std::mutex mutex_;
    std::mutex acquire_mutex_; // for Pool::acquire_spare()
    std::size_t skipped_ = 0;  // how many ids preceded the first job of the last claim
};

} // namespace rowq::detail::admission
