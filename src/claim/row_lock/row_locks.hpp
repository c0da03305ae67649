// Due rows, locked in a session's transaction.
#pragma once

#include "claim/fifo/round_robin_cursor.hpp"
#include "claim/fifo/woken_groups.hpp"
#include "claim/queue.hpp"
#include "claim/shared_claim_cursor.hpp"
#include "db/connection.hpp"

#include <cstddef>
#include <string_view>

namespace rowq::detail::claim {

// Safe to use from several threads, each with a session of its own.
class RowLocks {
public:
    using Begun = SharedClaimCursor::Begun;
    using Rows = db::SmallVector<ClaimedRow, 1>;

    explicit RowLocks(const Queue& queue) : queue_(queue) {}

    struct Taken {
        Rows rows;              // up to as many as asked for, in claim order
        bool everywhere = true; // looked for; else in groups alone that a row had come to
    };

    // The transaction that it leaves open holds the rows. Serialization failures and deadlocks are retried inside.
    // begun: a transaction is open, and holds nothing.
    [[nodiscard]] Taken take(db::Connection& session, std::size_t n = 1, bool begun = false);

    // The steps of a claim that travels with something else.
    [[nodiscard]] Begun begin() { return cursor_.begin(); }
    [[nodiscard]] Queue::ClaimCalls calls(const Begun& begun, std::size_t n = 1);
    [[nodiscard]] Rows read(db::Results& results, Begun& begun, bool everywhere = true);

    // Locks a row anew that was found before: one result, of a row if it still stands as it did.
    [[nodiscard]] db::Results take_found(
        db::Connection& session, const Id& id, const Value& version) const;

    // A row may have come back to the queue, or entered it.
    void freed(std::string_view group) {
        cursor_.freed();
        if (queue_.statements.claims_found_groups) woken_.woken(group);
    }

    void poll_all_groups() { woken_.woken(""); }

    // After one that did not look everywhere: whether others have yet to be looked at.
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
