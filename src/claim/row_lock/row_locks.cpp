#include "claim/row_lock/row_locks.hpp"

#include "base/value_conversions.hpp"
#include "db/conflict_retry.hpp"
#include "db/moved_rows.hpp"

#include <array>
#include <span>
#include <utility>

namespace rowq::detail::claim {

RowLocks::RowLocks(
    const Queue& queue, SharedClaimCursor& cursor, std::optional<RoundRobinCursor>& groups)
    : queue_(queue), cursor_(cursor), group_cursor_(groups) {
    if (const auto* method = std::get_if<Plan::GroupThenHead>(&plan_.method))
        group_cursor_.emplace(queue, method->groups);
    if (const auto* method = std::get_if<Plan::GroupWithHead>(&plan_.method))
        group_cursor_.emplace(queue, method->groups);
}

ClaimCalls RowLocks::calls(const Scan& scan, std::size_t n) {
    ClaimCalls calls;
    if (uses<Plan::GroupWithHead>())
        calls.push_back(group_cursor_->first_scan_call(scan.scope(), n));
    auto inputs = queue_.inputs(scan.scope());
    inputs.limit = static_cast<std::int64_t>(n);
    inputs.cursor = scan.after() ? &*scan.after() : nullptr;
    append_claim(calls, queue_.claim_plan<Plan>(scan.scope().key).claim, inputs);
    return calls;
}

RowLocks::Locked RowLocks::lock(
    db::Connection& session, const Scope& scope, std::size_t n, bool in_transaction) {
    for (;;) {
        Scan scan(cursor_, scope);
        bool full_scan = true;
        const auto try_lock = [&] {
            if (session.in_transaction() && !std::exchange(in_transaction, false))
                session.rollback();
            if (uses<Plan::GroupWithHead>()) {
                auto woken = lock_woken_head(session, scope);
                full_scan = woken.empty();
                return full_scan ? lock_group_with_head(session, scope) : std::move(woken);
            }
            if (uses<Plan::GroupThenHead>()) return lock_group_then_head(session, scope);
            if (uses<Plan::FindThenLock>()) return find_then_lock(session, scan);
            return session.run(calls(scan, n), {.begin = true, .limits = queue_.limits()});
        };
        auto results = db::retry_on_conflict(
            queue_.database, [&] { return db::retry_on_moved_row(try_lock); });
        if (results.back().rows() > 0 || !scan.is_partial())
            return {read(results, scan, full_scan), full_scan};
    }
}

OrderedBatch RowLocks::lock_in_order(db::Connection& session, const Scope& scope, std::size_t n) {
    const auto try_lock = [&] {
        if (session.in_transaction()) session.rollback();
        db::Transaction transaction(session, {.begin = true, .limits = queue_.limits()});
        return lock_ordered_batch(
            queue_, group_cursor_, scope, n, [&](auto calls) { return transaction.run(calls); });
    };
    return db::retry_on_conflict(queue_.database, [&] { return db::retry_on_moved_row(try_lock); });
}

// Above READ COMMITTED, a transaction that scans the queue conflicts with other workers or waits
// for their locks. So a short transaction finds the row, and a second one locks only that row.
db::Results RowLocks::find_then_lock(db::Connection& session, const Scan& scan) {
    for (;;) {
        auto found = session.run(calls(scan));
        if (found.back().rows() == 0) return found;
        const auto row = read_claimed(plan_.claim.from_head, found.back(), 0);
        auto locked = lock_by_id(session, scan.scope(), row.content.id, row.version);
        if (locked.back().rows() > 0) return locked;
        session.rollback(); // another worker claimed the row first
    }
}

db::Results RowLocks::lock_by_id(
    db::Connection& session, const Scope& scope, const Id& id, const Value& version) const {
    auto inputs = queue_.inputs(scope);
    inputs.id = id;
    inputs.version = version;
    const std::array calls{
        query::bind(std::get<Plan::FindThenLock>(plan_.method).lock_by_id, inputs)};
    return session.run(calls, {.begin = true, .limits = queue_.limits()});
}

// For subscriptions to all FIFO groups: finds a group with a claimable head, then runs the
// single-group claim on it.
db::Results RowLocks::lock_group_then_head(db::Connection& session, const Scope& scope) {
    RoundRobinCursor::Pass pass(*group_cursor_, scope, [&](auto calls) {
        const db::Frame frame{.begin = !session.in_transaction(), .limits = queue_.limits()};
        return session.run(calls, frame);
    });
    for (;;) {
        const auto groups = pass.next(1);
        if (groups.empty()) return {db::Result{}};
        pass.save_position();
        auto inputs = queue_.inputs(scope);
        inputs.queue = groups.front();
        ClaimCalls calls;
        append_claim(calls, plan_.claim, inputs);
        auto results = session.run(calls);
        if (results.back().rows() > 0) return results;
        // Another session has locked or claimed the head, so release the group lock.
        session.rollback();
    }
}

// Like lock_group_then_head(), but finds a group and claims its head in one round trip.
db::Results RowLocks::lock_group_with_head(db::Connection& session, const Scope& scope) {
    WokenGroups::FullScan full_scan(woken_);
    db::Results results;
    RoundRobinCursor::Pass pass(*group_cursor_, scope, [&](auto group_scan) {
        scan_and_claim(session, scope, group_scan.front(), results);
        return db::Results{results.front()};
    });
    for (;;) {
        const bool found = !pass.next(1).empty();
        if (!found) full_scan.found_none();
        if (!found || results.back().rows() > 0) return results;
    }
}

// Claims from notified FIFO groups only. Returns no results if all groups must be searched.
db::Results RowLocks::lock_woken_head(db::Connection& session, const Scope& scope) try {
    const auto& method = std::get<Plan::GroupWithHead>(plan_.method);
    db::Results results;
    while (const auto group = woken_.next()) {
        auto inputs = queue_.inputs(scope);
        inputs.queue = *group;
        inputs.limit = 1;
        scan_and_claim(session, scope, query::bind(method.check_group, inputs), results);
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
void RowLocks::scan_and_claim(
    db::Connection& session, const Scope& scope, const db::Call& group_scan,
    db::Results& results) const {
    if (!results.empty() && results.front().rows() > 0) session.rollback();
    ClaimCalls calls{group_scan};
    append_claim(calls, plan_.claim, queue_.inputs(scope));
    results = session.run(calls, {.begin = !session.in_transaction(), .limits = queue_.limits()});
}

RowLocks::Rows RowLocks::read(db::Results& results, Scan& scan, bool full_scan) {
    auto& found = results.back();
    Rows rows;
    if (uses<Plan::GroupWithHead>() && full_scan)
        group_cursor_->move_to(
            results.front().rows() > 0 ? as_text(results.front().at(0, 0)) : std::nullopt);
    for (std::size_t i = 0; i < found.rows(); ++i) {
        auto row = read_claimed(plan_.claim.from_head, found, i);
        if (!queue_.name.empty()) row.content.queue = queue_.name;
        rows.push_back(std::move(row));
    }
    if (!rows.empty()) scan.finish(position_of(rows.back()));
    return rows;
}

} // namespace rowq::detail::claim
