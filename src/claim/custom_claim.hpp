// Lets CustomSql::claim choose the jobs that a claim strategy then tries to take.
#pragma once

#include "claim/claims.hpp"

#include <mutex>
#include <span>

namespace rowq::detail::claim {

// The query only reads ids. They reach the strategy's statements through Queue::chosen_ids, so
// claims run one at a time. Thread safe.
class CustomClaim {
public:
    CustomClaim(const Queue& queue, Claims& strategy) noexcept
        : queue_(queue), strategy_(strategy) {}

    // Repeats the query with a growing limit until a job is claimed or no ids remain.
    [[nodiscard]] ClaimResult claim(const ClaimRequest& request);

private:
    [[nodiscard]] ClaimResult search(const ClaimRequest& request);
    [[nodiscard]] db::Result run_query(std::size_t limit, const std::stop_token& stop);
    [[nodiscard]] ClaimResult claim_among(std::span<const Id> ids, const ClaimRequest& request);

    const Queue& queue_;
    Claims& strategy_;
    std::mutex mutex_;
    std::mutex acquire_mutex_; // for Pool::acquire_spare()
    std::size_t skipped_ = 0;  // how many ids preceded the first job of the last claim
};

} // namespace rowq::detail::claim
