// Finds due rows and locks them in a session's transaction.
#pragma once

#include "claim/fifo/round_robin_cursor.hpp"
#include "claim/fifo/woken_groups.hpp"
#include "claim/queue.hpp"
#include "claim/shared_claim_cursor.hpp"
#include "db/connection.hpp"

#include <cstddef>
#include <string_view>

namespace rowq::detail::claim {

// Thread safe, provided that each thread uses its own session.
class RowLocks {
public:
    using Begun = SharedClaimCursor::Begun;
    using Rows = SmallVector<ClaimedRow, 1>;

    explicit RowLocks(const Queue& queue) : queue_(queue) {}

    struct Taken {
        Rows rows;              // at most the requested number, in claim order
        bool everywhere = true; // false: only notified FIFO groups were searched
    };

    // Locks up to `n` rows and leaves their transaction open. Retries serialization failures and
    // deadlocks. Pass `begun` if the session already has an open transaction that holds no locks.
    [[nodiscard]] Taken take(db::Connection& session, std::size_t n = 1, bool begun = false);

    // The separate steps of take(), for a claim that shares a round trip with a settlement.
    [[nodiscard]] Begun begin() { return cursor_.begin(); }
    [[nodiscard]] Queue::ClaimCalls calls(const Begun& begun, std::size_t n = 1);
    [[nodiscard]] Rows read(db::Results& results, Begun& begun, bool everywhere = true);

    // Locks a previously found row again. Returns one result, which has no row if the row changed.
    [[nodiscard]] db::Results take_found(
        db::Connection& session, const Id& id, const Value& version) const;

    // Call when a job may have been added or returned to the queue.
    void freed(std::string_view group) {
        cursor_.freed();
        if (queue_.statements.claims_found_groups) woken_.woken(group);
    }

    void poll_all_groups() { woken_.woken(""); }

    // Whether FIFO groups remain to be searched after a claim that covered only notified groups.
    [[nodiscard]] bool more() const { return woken_.more(); }

private:
    [[nodiscard]] db::Results take_apart(db::Connection& session, const Begun& begun);
    [[nodiscard]] db::Results take_head(db::Connection& session);
    [[nodiscard]] db::Results take_woken_head(db::Connection& session);
    [[nodiscard]] db::Results take_found_head(db::Connection& session);
    void look_and_claim(db::Connection& session, const db::Call& look, db::Results& results) const;

    const Queue& queue_;
    SharedClaimCursor cursor_{queue_};
    RoundRobinCursor round_{queue_};
    WokenGroups woken_;
};

} // namespace rowq::detail::claim
