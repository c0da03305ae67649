// Selects the Claims implementation for a queue's claim strategy and database.
#include "claim/claims.hpp"

#include "claim/advisory/advisory_claims.hpp"
#include "claim/buckets/bucket_claims.hpp"
#include "claim/custom_claim.hpp"
#include "claim/custom_statements.hpp"
#include "claim/fair/fair_claims.hpp"
#include "claim/file_lock/file_lock_claims.hpp"
#include "claim/forwarding_claims.hpp"
#include "claim/lease/lease_claims.hpp"
#include "claim/row_lock/batch_claims.hpp"
#include "claim/row_lock/row_lock_claims.hpp"
#include "claim/schema_tracker.hpp"
#include "claim/topology_guard.hpp"

#include <rowq/error.hpp>

#include <utility>

namespace rowq::detail::claim {

std::optional<ClaimResult> Claims::settle_and_claim(FinishedJob finished, std::stop_token) {
    settle(std::move(finished), true);
    return std::nullopt;
}

void Claims::settle_batch(std::vector<FinishedJob> batch, bool flush_now) {
    for (auto& finished : batch) settle(std::move(finished), flush_now);
}

namespace {

// Adds what every strategy needs around a claim: reactions to changes of the schema and the
// topology, and custom queries.
class QueueClaims final : public ForwardingClaims {
public:
    QueueClaims(const Queue& queue, std::unique_ptr<Claims> claims, ErrorCallback report)
        : ForwardingClaims(std::move(claims)), queue_(queue), report_(std::move(report)) {}

    ClaimResult claim(const ClaimRequest& request) override {
        queue_.topology->before_claim();
        queue_.schema->poll_missing_indexes(queue_);
        auto claimed = retry_on_schema_change(queue_, [&] {
            return queue_.plan.custom.claim ? custom_claim_.claim(request) : inner().claim(request);
        });
        finish_claim(claimed);
        return claimed;
    }

    // Throws only if the claim fails; settlement errors go to `finished.owner` instead.
    std::optional<ClaimResult> settle_and_claim(
        FinishedJob finished, std::stop_token stop) override {
        if (queue_.plan.custom.claim || !queue_.topology->is_current())
            return Claims::settle_and_claim(std::move(finished), std::move(stop));
        queue_.schema->poll_missing_indexes(queue_);
        std::optional<ClaimResult> claimed;
        try {
            claimed = inner().settle_and_claim(std::move(finished), stop);
        } catch (const Error& error) {
            if (error.code() != ErrorCode::schema) throw;
            return claim({1, std::move(stop)});
        }
        if (claimed) finish_claim(*claimed);
        return claimed;
    }

private:
    void finish_claim(ClaimResult& claimed) try {
        queue_.topology->after_claim();
        if (claimed.full) *queue_.has_backlog = true;
        if (queue_.plan.custom.fetch && !claimed.rows.empty())
            run_custom_fetch(queue_, claimed.rows, report_);
    } catch (...) {
        for (auto& held : claimed.rows) release(*held, true);
        throw;
    }

    const Queue& queue_;
    CustomClaim custom_claim_{queue_, inner()};
    ErrorCallback report_;
};

} // namespace

std::unique_ptr<Claims> make_claims(
    const Queue& queue, DisconnectMonitor& monitor, Settler& settler, LeaseRenewer& renewer,
    ClaimCallbacks callbacks) {
    const auto& plan = queue.plan.claim;
    std::unique_ptr<Claims> claims;
    if (const auto* lease = std::get_if<sql::LeasePlan>(&plan))
        claims = lease_claims(queue, *lease, settler, renewer, callbacks);
    else if (const auto* advisory = std::get_if<sql::AdvisoryPlan>(&plan))
        claims = advisory_claims(queue, *advisory, monitor, callbacks);
    else if (const auto* file_lock = std::get_if<sql::FileLockPlan>(&plan))
        claims = file_lock_claims(queue, *file_lock, settler, callbacks);
    else if (queue.batch > 1)
        claims = row_lock_batches(queue, std::get<sql::RowLockPlan>(plan), monitor, callbacks);
    else
        claims = row_lock_claims(queue, std::get<sql::RowLockPlan>(plan), monitor, callbacks);
    if (queue.key_plans) claims = fair_claims(queue, std::move(claims));
    if (queue.table.bucketed()) claims = bucket_claims(queue, std::move(claims));
    return std::make_unique<QueueClaims>(queue, std::move(claims), std::move(callbacks.error));
}

} // namespace rowq::detail::claim
