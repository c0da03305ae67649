// Finds due rows and locks them in a session's transaction.
#pragma once

#include "claim/fifo/sequences.hpp"
#include "claim/fifo/woken_groups.hpp"
#include "claim/queue.hpp"
#include "db/connection.hpp"

#include <cstddef>
#include <string_view>

namespace rowq::detail::claim {

// Thread safe, provided that each thread uses its own session.
class RowLocks {
public:
    using Scan = SharedClaimCursor::Scan;
    using Rows = SmallVector<ClaimedRow, 1>;
    using Plan = sql::RowLockPlan;

    RowLocks(
        const Queue& queue, SharedClaimCursor& cursor, std::optional<RoundRobinCursor>& groups);

    [[nodiscard]] const Plan& plan() const noexcept { return plan_; }
    [[nodiscard]] bool takes_one_round_trip() const noexcept {
        return uses<Plan::LockDirectly>() || uses<Plan::GroupWithHead>();
    }

    struct Locked {
        Rows rows;               // at most the requested number, in claim order
        bool whole_queue = true; // false: only notified FIFO groups were searched
    };

    // Locks up to `n` rows and leaves their transaction open. Retries serialization failures and
    // deadlocks. Pass `in_transaction` if the session already has an open transaction that holds no
    // locks.
    [[nodiscard]] Locked lock(
        db::Connection& session, const Scope& scope, std::size_t n = 1,
        bool in_transaction = false);

    // Like lock(), if Table::has_ordered_batches().
    [[nodiscard]] OrderedBatch lock_in_order(
        db::Connection& session, const Scope& scope, std::size_t n);

    // The separate steps of lock(), for a claim that shares a round trip with a settlement.
    [[nodiscard]] ClaimCalls calls(const Scan& scan, std::size_t n = 1);
    [[nodiscard]] Rows read(db::Results& results, Scan& scan, bool whole_queue = true);

    // Locks a previously found row again. Returns one result, which has no row if the row changed.
    [[nodiscard]] db::Results lock_by_id(
        db::Connection& session, const Scope& scope, const Id& id, const Value& version) const;

    // Call when a job may have been added or returned to the queue.
    void wake(std::string_view group) {
        cursor_.request_rescan();
        if (uses<Plan::GroupWithHead>()) woken_.woken(group);
    }

    void poll_all_groups() { woken_.woken(""); }

    // Whether FIFO groups remain to be searched after a claim that covered only notified groups.
    [[nodiscard]] bool more() const { return woken_.more(); }

private:
    template <class Method>
    [[nodiscard]] bool uses() const noexcept {
        return std::holds_alternative<Method>(plan_.method);
    }
    [[nodiscard]] db::Results find_then_lock(db::Connection& session, const Scan& scan);
    [[nodiscard]] db::Results lock_group_then_head(db::Connection& session, const Scope& scope);
    [[nodiscard]] db::Results lock_woken_head(db::Connection& session, const Scope& scope);
    [[nodiscard]] db::Results lock_group_with_head(db::Connection& session, const Scope& scope);
    void scan_and_claim(
        db::Connection& session, const Scope& scope, const db::Call& group_scan,
        db::Results& results) const;

    const Queue& queue_;
    const Plan& plan_ = std::get<Plan>(queue_.plan.claim);
    SharedClaimCursor& cursor_;
    std::optional<RoundRobinCursor>& group_cursor_;
    WokenGroups woken_;
};

} // namespace rowq::detail::claim
