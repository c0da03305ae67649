// Selects the Claims implementation for a queue's claim strategy and database.
#include "claim/claims.hpp"

#include "claim/advisory/advisory_claims.hpp"
#include "claim/custom_fetch.hpp"
#include "claim/file_lock/file_lock_claims.hpp"
#include "claim/lease/lease_claims.hpp"
#include "claim/row_lock/batch_claims.hpp"
#include "claim/row_lock/row_lock_claims.hpp"
#include "claim/schema_tracker.hpp"

#include <rowq/error.hpp>

#include <utility>

namespace rowq::detail::claim {

std::optional<Claimed> Claims::settle_and_claim(Finished finished, std::stop_token) {
    settle(std::move(finished), true);
    return std::nullopt;
}

void Claims::settle_batch(std::vector<Finished> batch, bool flush_now) {
    for (auto& finished : batch) settle(std::move(finished), flush_now);
}

namespace {

std::unique_ptr<Claims> claims_of_strategy(
    const Queue& queue, DisconnectMonitor& monitor, Settler& settler, LeaseRenewer& renewer,
    Reports reports) {
    const bool sessions_lock = queue.database.file_locks() == nullptr;
    switch (queue.table.strategy()) {
    case ClaimStrategy::lease: return lease_claims(queue, settler, renewer, std::move(reports));
    case ClaimStrategy::advisory:
        return sessions_lock ? advisory_claims(queue, monitor, std::move(reports))
                             : file_lock_claims(queue, settler, reports);
    case ClaimStrategy::row_lock:
        if (!sessions_lock) return file_lock_claims(queue, settler, reports);
        return queue.batch > 1 ? row_lock_batches(queue, monitor, std::move(reports))
                               : row_lock_claims(queue, monitor, std::move(reports));
    }
    throw Error(ErrorCode::invalid_config, "unknown claim strategy");
}

} // namespace

std::unique_ptr<Claims> make_claims(
    const Queue& queue, DisconnectMonitor& monitor, Settler& settler, LeaseRenewer& renewer,
    Reports reports) {
    auto report = reports.error;
    auto claims = schema_tracking_claims(
        queue, claims_of_strategy(queue, monitor, settler, renewer, std::move(reports)));
    return queue.statements.fetch.empty()
               ? std::move(claims)
               : fetching_claims(queue, std::move(claims), std::move(report));
}

} // namespace rowq::detail::claim
