// The one place that knows which forms there are.
#include "claim/claims.hpp"

#include "claim/advisory.hpp"
#include "claim/fetching.hpp"
#include "claim/holding.hpp"
#include "claim/lease.hpp"
#include "claim/row_lock.hpp"
#include "claim/row_lock_batch.hpp"
#include "claim/schema_tracker.hpp"

#include <rowq/error.hpp>

#include <utility>

namespace rowq::detail::claim {

std::optional<Claimed> Claims::settle_and_claim(Finished finished, std::stop_token) {
    settle(std::move(finished), true);
    return std::nullopt;
}

void Claims::settle_batch(std::vector<Finished> batch, bool hurries) {
    for (auto& finished : batch) settle(std::move(finished), hurries);
}

namespace {

std::unique_ptr<Claims> claims_of_form(
    const Queue& queue, Watcher& watcher, Settler& settler, Keeper& keeper, Reports reports) {
    const bool sessions_lock = queue.database.holds() == nullptr;
    switch (queue.table.strategy()) {
    case ClaimStrategy::lease: return lease_claims(queue, settler, keeper, std::move(reports));
    case ClaimStrategy::advisory:
        return sessions_lock ? advisory_claims(queue, watcher, std::move(reports))
                             : holding_claims(queue, settler, reports);
    case ClaimStrategy::row_lock:
        if (!sessions_lock) return holding_claims(queue, settler, reports);
        return queue.batch > 1 ? row_lock_batches(queue, watcher, std::move(reports))
                               : row_lock_claims(queue, watcher, std::move(reports));
    }
    throw Error(ErrorCode::invalid_config, "no claims for this form");
}

} // namespace

std::unique_ptr<Claims> make_claims(
    const Queue& queue, Watcher& watcher, Settler& settler, Keeper& keeper, Reports reports) {
    auto report = reports.error;
    auto claims = schema_tracking_claims(
        queue, claims_of_form(queue, watcher, settler, keeper, std::move(reports)));
    return queue.statements.fetch.empty()
               ? std::move(claims)
               : fetching_claims(queue, std::move(claims), std::move(report));
}

} // namespace rowq::detail::claim
