// Chooses and runs the statements that lock due rows.
#include "claim/row_lock/row_locks.hpp"

#include "base/value_conversions.hpp"
#include "db/retrying.hpp"

#include <array>
#include <span>
#include <utility>

namespace rowq::detail::claim {

Queue::ClaimCalls RowLocks::calls(const Begun& begun, std::size_t n) {
    if (queue_.statements.claims_found_groups)
        return queue_.calls(queue_.statements.claim, queue_.inputs(), round_.first_look(n));
    auto inputs = queue_.inputs();
    inputs.limit = static_cast<std::int64_t>(n);
    inputs.behind = begun.behind() ? &*begun.behind() : nullptr;
    return queue_.calls(queue_.claim_from(begun.behind()), inputs);
}

RowLocks::Taken RowLocks::take(db::Connection& session, std::size_t n, bool begun_before) {
    for (;;) {
        auto begun = cursor_.begin();
        bool everywhere = true;
        auto results = db::retrying(queue_.database, [&] {
            if (session.in_transaction() && !std::exchange(begun_before, false)) session.rollback();
            if (queue_.statements.claims_found_groups) {
                auto woken = take_woken_head(session);
                everywhere = woken.empty();
                return everywhere ? take_found_head(session) : std::move(woken);
            }
            if (queue_.table.all_groups()) return take_head(session);
            if (!queue_.statements.claim_found.empty()) return take_apart(session, begun);
            return session.run(calls(begun, n), {.begin = true, .limits = queue_.limits()});
        });
        if (results.back().rows() > 0 || !begun.behind())
            return {read(results, begun, everywhere), everywhere};
    }
}

// Above READ COMMITTED, a transaction that scans the queue conflicts with other workers or waits
// for their locks. So a short transaction finds the row, and a second one locks only that row.
db::Results RowLocks::take_apart(db::Connection& session, const Begun& begun) {
    for (;;) {
        auto found = session.run(calls(begun));
        if (found.back().rows() == 0) return found;
        const auto row = read_claimed(queue_.statements.claim.statement(), found.back(), 0);
        auto locked = take_found(session, row.content.id, row.version);
        if (locked.back().rows() > 0) return locked;
        session.rollback(); // another worker claimed the row first
    }
}

db::Results RowLocks::take_found(
    db::Connection& session, const Id& id, const Value& version) const {
    auto inputs = queue_.inputs();
    inputs.id = id;
    inputs.version = version;
    const std::array calls{queue_.statements.claim_found.call(inputs)};
    return session.run(calls, {.begin = true, .limits = queue_.limits()});
}

// For subscriptions to all FIFO groups: finds a group with a claimable head, then runs the
// single-group claim on it.
db::Results RowLocks::take_head(db::Connection& session) {
    RoundRobinCursor::Way way(round_, [&](const db::Call& call) {
        const db::Frame frame{.begin = !session.in_transaction(), .limits = queue_.limits()};
        return std::move(session.run(std::span(&call, 1), frame).front());
    });
    for (;;) {
        const auto groups = way.next(1);
        if (groups.empty()) return {db::Result{}};
        way.end_here();
        auto inputs = queue_.inputs();
        inputs.group = groups.front();
        auto results = session.run(queue_.calls(queue_.statements.claim, inputs));
        if (results.back().rows() > 0) return results;
        // Another session has locked or claimed the head, so release the group lock.
        session.rollback();
    }
}

// Like take_head(), but finds a group and claims its head in one round trip.
db::Results RowLocks::take_found_head(db::Connection& session) {
    WokenGroups::Round everywhere(woken_);
    db::Results results;
    RoundRobinCursor::Way way(round_, [&](const db::Call& look) {
        look_and_claim(session, look, results);
        return results.front();
    });
    for (;;) {
        const bool found = !way.next(1).empty();
        if (!found) everywhere.found_none();
        if (!found || results.back().rows() > 0) return results;
    }
}

// Claims from notified FIFO groups only. Returns no results if all groups must be searched.
db::Results RowLocks::take_woken_head(db::Connection& session) try {
    db::Results results;
    while (const auto group = woken_.next()) {
        auto inputs = queue_.inputs();
        inputs.group = *group;
        inputs.limit = 1;
        look_and_claim(session, queue_.statements.free_group.call(inputs), results);
        if (results.back().rows() > 0) return results;
    }
    return results;
} catch (const Error& error) {
    woken_.woken("");
    if (error.connection_lost() || error.retryable()) throw;
    session.rollback(); // a notification named a group that is invalid for the column's type
    return {};
}

// Finds a FIFO group and claims its head. On entry, `results` holds those of the previous try, if
// any. If that try locked a group without getting its head, the group is released first.
void RowLocks::look_and_claim(
    db::Connection& session, const db::Call& look, db::Results& results) const {
    if (!results.empty() && results.front().rows() > 0) session.rollback();
    const auto calls = queue_.calls(queue_.statements.claim, queue_.inputs(), look);
    results = session.run(calls, {.begin = !session.in_transaction(), .limits = queue_.limits()});
}

RowLocks::Rows RowLocks::read(db::Results& results, Begun& begun, bool everywhere) {
    auto& found = results.back();
    Rows rows;
    if (queue_.statements.claims_found_groups && everywhere)
        round_.came_to(
            results.front().rows() > 0 ? as_text(results.front().at(0, 0)) : std::nullopt);
    for (std::size_t i = 0; i < found.rows(); ++i) {
        auto row = read_claimed(queue_.statements.claim.statement(), found, i);
        if (!queue_.group.empty()) row.content.queue = queue_.group;
        rows.push_back(std::move(row));
    }
    if (!rows.empty()) begun.found(place_of(rows.back()));
    return rows;
}

} // namespace rowq::detail::claim
