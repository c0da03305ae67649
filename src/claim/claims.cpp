// Selects the Claims implementation for a queue's claim strategy and database.
#include "claim/claims.hpp"

#include "claim/advisory/advisory_claims.hpp"
#include "claim/file_lock/file_lock_claims.hpp"
#include "claim/lease/lease_claims.hpp"
#include "claim/row_lock/batch_claims.hpp"
#include "claim/row_lock/row_lock_claims.hpp"

#include <rowq/error.hpp>

#include <utility>

namespace rowq::detail::claim {

std::optional<ClaimResult> Claims::settle_and_claim(FinishedJob finished, const ClaimRequest&) {
    settle(std::move(finished), true);
    return std::nullopt;
}

void Claims::settle_batch(std::vector<FinishedJob> batch, bool flush_now) {
    for (auto& finished : batch) settle(std::move(finished), flush_now);
}

ClaimResult Claims::claim_keys(const ClaimRequest& request, std::span<KeyShare> shares) {
    ClaimResult all;
    ClaimRequest of_key = request;
    for (auto& share : shares) {
        if (request.stop.stop_requested()) break;
        of_key.scope.key = share.key;
        of_key.limit = share.limit;
        share.exhausted = true;
        try {
            auto claimed = claim(of_key);
            share.claimed = claimed.rows.size();
            share.exhausted = !claimed.full || claimed.rows.empty();
            all.blocked |= claimed.blocked;
            for (auto& job : claimed.rows) all.rows.push_back(std::move(job));
        } catch (const Error&) {
            if (all.rows.empty()) throw;
            break; // a later claim reports the error if it persists
        }
    }
    return all;
}

std::unique_ptr<Claims> make_claims(
    const Queue& queue, DisconnectMonitor& monitor, Settler& settler,
    const runtime::Runtime& runtime, ClaimCallbacks callbacks) {
    const auto& plan = queue.plan.claim;
    if (const auto* lease = std::get_if<sql::LeasePlan>(&plan))
        return lease_claims(queue, *lease, settler, runtime, std::move(callbacks));
    if (const auto* advisory = std::get_if<sql::AdvisoryPlan>(&plan))
        return advisory_claims(queue, *advisory, monitor, std::move(callbacks));
    if (const auto* file_lock = std::get_if<sql::FileLockPlan>(&plan))
        return file_lock_claims(queue, *file_lock, settler, callbacks);
    const auto make = queue.batch > 1 ? row_lock_batches : row_lock_claims;
    return make(queue, std::get<sql::RowLockPlan>(plan), monitor, std::move(callbacks));
}

} // namespace rowq::detail::claim
