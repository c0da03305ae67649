// Selects the Claims implementation for a queue's claim strategy and database.
#include "core/engine/claim/claims.hpp"

#include <rowq/error.hpp>

#include <utility>

namespace rowq::detail::claim {

namespace {

ClaimCursor::Use cursor_use(const sql::ClaimPlan& plan) {
    using Use = ClaimCursor::Use;
    const auto of = [](const auto& scan) { return scan.after_cursor ? Use::if_busy : Use::never; };
    if (const auto* lease = std::get_if<sql::LeasePlan>(&plan))
        return lease->candidates ? of(*lease->candidates) : Use::never;
    if (const auto* rows = std::get_if<sql::RowLockPlan>(&plan)) return of(rows->claim);
    if (const auto* files = std::get_if<sql::FileLockPlan>(&plan)) return of(files->candidates);
    const auto& keys = std::get<sql::AdvisoryPlan>(plan);
    const auto* method = std::get_if<sql::AdvisoryPlan::FilterFreeKeys>(&keys.method);
    return method != nullptr && method->claim_after ? Use::if_slow : of(keys.claim);
}

} // namespace

Claims::Claims(const ClaimContext& context)
    : queue_(context.queue),
      callbacks_(context.callbacks),
      cursor_(queue_, cursor_use(queue_.plan.claim), context.runtime, callbacks_.due),
      key_watch_(queue_, excluded_keys_, context.runtime, callbacks_.due) {
    const auto find_groups = [&](const auto& plan) {
        if constexpr (requires { plan.fifo_groups; }) {
            if (plan.fifo_groups) fifo_group_cursor_.emplace(queue_, *plan.fifo_groups);
        }
    };
    std::visit(find_groups, queue_.plan.claim);
}

std::optional<ClaimResult> Claims::settle_and_claim(FinishedJob finished, const ClaimRequest&) {
    settle(std::move(finished));
    return std::nullopt;
}

void Claims::settle_batch(std::vector<FinishedJob> batch) {
    for (auto& finished : batch) settle(std::move(finished));
}

ClaimResult Claims::claim_keys(const ClaimRequest& request, std::span<KeyShare> shares) {
    ClaimResult all;
    ClaimRequest of_key = request;
    for (auto& share : shares) {
        if (request.stop.stop_requested() || all.bytes >= request.filter.max_bytes) break;
        of_key.filter.max_bytes = request.filter.max_bytes - all.bytes;
        of_key.filter.key = share.key;
        of_key.limit = share.limit;
        share.exhausted = true;
        try {
            auto claimed = claim(of_key);
            share.claimed = claimed.rows.size();
            share.exhausted = !claimed.full || claimed.rows.empty();
            all.blocked |= claimed.blocked;
            all.bytes += claimed.bytes;
            for (auto& job : claimed.rows) all.rows.push_back(std::move(job));
        } catch (const Error&) {
            if (all.rows.empty()) throw;
            break; // a later claim reports the error if it persists
        }
    }
    return all;
}

std::unique_ptr<Claims> make_claims(const ClaimContext& context) {
    const auto& plan = context.queue.plan.claim;
    if (std::holds_alternative<sql::LeasePlan>(plan)) return lease_claims(context);
    if (std::holds_alternative<sql::AdvisoryPlan>(plan)) return advisory_claims(context);
    if (std::holds_alternative<sql::FileLockPlan>(plan)) return file_lock_claims(context);
    return row_lock_claims(context);
}

} // namespace rowq::detail::claim
