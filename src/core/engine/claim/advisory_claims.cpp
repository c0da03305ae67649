// The advisory-lock claim strategy. Each job keeps a connection that holds a session-level lock on
// its key. No transaction stays open, unless the handler uses one.
#include "core/engine/claim/in_flight_locks.hpp"
#include "core/engine/claim/session_claim.hpp"
#include "core/engine/claim/settle/settlement.hpp"
#include "core/engine/claim/skipped_rows.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/conflict_retry.hpp"
#include "core/storage/sql/claims/custom_sql.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <tuple>
#include <utility>

namespace rowq::detail::claim {

namespace {

// Initial limit on the rows that a claim scans. The scan stops at the first free key, and this is
// nearly always enough to get past the locked ones.
constexpr std::int64_t initial_scan_limit = 1'000;
// Initial limit on rows scanned, for servers that read all of them before trying the first lock.
constexpr std::int64_t initial_eager_scan_limit = 8;
constexpr std::int64_t max_scan_limit = 1'000'000;

// Converts a lock returned by a claim to a number: parses it if numeric, otherwise hashes it.
std::uint64_t number_of(std::string_view lock) {
    std::int64_t number = 0;
    const char* const end = lock.data() + lock.size();
    const auto read = std::from_chars(lock.data(), end, number);
    const bool all = read.ec == std::errc{} && read.ptr == end;
    return all ? static_cast<std::uint64_t>(number) : std::hash<std::string_view>()(lock);
}

std::uint64_t number_of(const Value& lock) {
    if (const auto* name = std::get_if<std::string>(&lock))
        return number_of(std::string_view(*name));
    return static_cast<std::uint64_t>(std::get<std::int64_t>(lock));
}

Error failed_unlock_error() {
    return {
        ErrorCode::database,
        "the custom unlock did not return true, so the connection was closed to release the key; "
        "check that `unlock` releases the lock that `lock` takes"};
}

class AdvisoryClaim final : public SessionClaim {
public:
    using SessionClaim::SessionClaim;

    InFlightLocks::Entry entry;
};

class AdvisoryClaims final : public SessionClaims {
public:
    using SessionClaims::SessionClaims;

    ClaimResult claim(const ClaimRequest& request) override;
    std::optional<ClaimResult> settle_and_claim(
        FinishedJob finished, const ClaimRequest& request) override;
    void settle_now(FinishedJob& finished) override;
    void release(ClaimedJob& held, bool unstarted) override;

private:
    [[nodiscard]] ClaimResult claim_on(WatchedSession session, const ClaimRequest& request);
    [[nodiscard]] ClaimResult claim_from(
        Scan& scan, WatchedSession& session, std::optional<ClaimedRow>&& found,
        const std::stop_token& stop);
    [[nodiscard]] std::optional<ClaimedRow> lock_first_free(
        const Scan& scan, db::Connection& connection, std::optional<ClaimedRow>&& found,
        const std::stop_token& stop, bool& blocked);
    [[nodiscard]] bool tries_each_key() const noexcept {
        return std::holds_alternative<sql::AdvisoryPlan::TryEachKey>(plan_.method);
    }
    [[nodiscard]] std::int64_t first_limit() const noexcept {
        return tries_each_key() ? initial_scan_limit : initial_eager_scan_limit;
    }
    [[nodiscard]] Inputs claim_inputs(const Scan& scan, std::int64_t limit);
    [[nodiscard]] const sql::AdvisoryPlan& plan_of(const Scan& scan) const {
        return queue_.claim_plan<sql::AdvisoryPlan>(scan.filter());
    }
    void append_calls(const Scan& scan, std::int64_t limit, ClaimCalls& calls);
    [[nodiscard]] bool claims_in_two_steps() const { return suspects_row_ || !skipped_.empty(); }
    [[nodiscard]] bool suspect_row(const Error& error);
    [[nodiscard]] ClaimedRow lock_then_count(
        const Scan& scan, db::Connection& connection, std::int64_t limit,
        const std::stop_token& stop);
    [[nodiscard]] ClaimResult claim_first(const ClaimRequest& request);
    [[nodiscard]] bool has_custom_unlock() const { return !queue_.table.key_lock().unlock.empty(); }
    [[nodiscard]] bool is_unlocked(const db::Results& results) const;
    void close_after_failed_unlock(WatchedSession& session, const Id& id) const;
    void release_stray_locks(WatchedSession& session, const Error& error) const;
    // If so, the unlock cannot be sent with the settlement, which may have to be repeated.
    [[nodiscard]] bool expects_conflicts() const {
        return queue_.table.isolation() || plan_.rows_can_move;
    }
    void release_key(db::Connection& connection, const Value& lock) const;
    [[nodiscard]] ClaimedRow read(db::Result& result);
    void count_candidates(
        const Scan& scan, ClaimedRow& none, db::Connection& connection, std::int64_t limit) const;
    [[nodiscard]] db::Call unlock(const Value& lock) const;
    [[nodiscard]] db::RunResult settle_on(
        db::Connection& session, const ClaimedJob& held, std::span<const db::Call> settling,
        const Settlement& settlement, db::LockWaitObserver* lock_wait);
    void settle_and_unlock(
        ClaimedJob& held, std::span<const db::Call> settling, const Settlement& settlement,
        db::LockWaitObserver* lock_wait);

    const sql::AdvisoryPlan& plan_ = std::get<sql::AdvisoryPlan>(queue_.plan.claim);
    InFlightLocks in_flight_{cursor_};
    std::atomic<bool> suspects_row_{false}; // a claim failed, probably because of one row
};

Inputs AdvisoryClaims::claim_inputs(const Scan& scan, std::int64_t limit) {
    auto inputs = queue_.inputs(scan.filter());
    inputs.limit = limit;
    if (tries_each_key()) { // otherwise the server skips locked keys itself
        std::vector<Id> ids, locks;
        for (auto& [lock, id] : in_flight_.rows()) {
            locks.emplace_back(static_cast<std::int64_t>(lock));
            ids.push_back(std::move(id));
        }
        inputs.ids = queue_.dialect.list_of(ids);
        inputs.locks = queue_.dialect.list_of(locks);
    }
    return inputs;
}

// Appends the statements that claim one row. The last of them returns the row.
void AdvisoryClaims::append_calls(const Scan& scan, std::int64_t limit, ClaimCalls& calls) {
    auto inputs = claim_inputs(scan, limit);
    inputs.cursor = scan.after() ? &*scan.after() : nullptr;
    const auto* method = std::get_if<sql::AdvisoryPlan::FilterFreeKeys>(&plan_.method);
    append_claim(
        calls,
        method != nullptr && scan.after() ? method->claim_after.value() : plan_of(scan).claim,
        inputs);
}

ClaimedRow AdvisoryClaims::read(db::Result& result) {
    auto row = read_claimed(plan_.claim.from_head, result, 0);
    for (std::string_view rest = row.awaited; !rest.empty();) {
        const auto end = std::min(rest.find(','), rest.size());
        in_flight_.await(number_of(rest.substr(0, end)));
        rest.remove_prefix(std::min(end + 1, rest.size()));
    }
    return row;
}

db::Call AdvisoryClaims::unlock(const Value& lock) const {
    return query::bind(plan_.unlock, {.lock = lock});
}

void AdvisoryClaims::release_key(db::Connection& connection, const Value& lock) const {
    if (!is_unlocked(connection.run(std::array{unlock(lock)}))) throw failed_unlock_error();
}

// `results` starts with the result of the unlock statement.
bool AdvisoryClaims::is_unlocked(const db::Results& results) const {
    return !has_custom_unlock() || as_integer(results.front().at(0, 0)) == 1;
}

void AdvisoryClaims::close_after_failed_unlock(WatchedSession& session, const Id& id) const {
    session.discard();
    if (callbacks_.error) callbacks_.error(queue_.located(failed_unlock_error(), id));
}

// A failed claim may have left an advisory lock behind. Closing the session releases it, but rows
// move between partitions too often to reconnect each time.
void AdvisoryClaims::release_stray_locks(WatchedSession& session, const Error& error) const {
    const bool reusable = plan_.unlock_all && db::is_moved_row(error) && !session->in_transaction();
    if (!reusable || session->try_run({std::array{query::bind(*plan_.unlock_all, {})}, {}}).error)
        session.discard();
}

// Returns true if one row may have caused the error. The next claim then identifies that row.
bool AdvisoryClaims::suspect_row(const Error& error) {
    if (!plan_.two_steps || !is_rejected_update(queue_, error)) return false;
    suspects_row_ = true;
    return true;
}

// A claim in two round trips, which identifies and skips rows that cannot be updated. It
// counts the attempt only if this process is still alive after the first round trip.
ClaimedRow AdvisoryClaims::lock_then_count(
    const Scan& scan, db::Connection& connection, std::int64_t limit, const std::stop_token& stop) {
    while (!stop.stop_requested()) {
        auto inputs = claim_inputs(scan, limit);
        skipped_.exclude_from(inputs);
        ClaimCalls calls;
        append_claim(calls, plan_of(scan).two_steps.value().lock, inputs);
        auto row = read(connection.run(calls, {.begin = true}).back());
        ClaimCalls update;
        inputs.id = row.content.id;
        inputs.incarnation = row.content.incarnation;
        if (row.has_id)
            update.push_back(query::bind(plan_.two_steps.value().count_attempt, inputs));
        const auto counted = connection.try_run({update, {.commit = true}});
        if (counted.error && !is_rejected_update(queue_, *counted.error))
            throw Error(*counted.error);
        if (!counted.error && !changed_nothing(counted.results)) {
            suspects_row_ = false;
            return row;
        }
        skipped_.add(row.content.id, counted.error);
        release_key(connection, row.lock.value());
    }
    return {};
}

void AdvisoryClaims::count_candidates(
    const Scan& scan, ClaimedRow& none, db::Connection& connection, std::int64_t limit) const {
    const auto* method = std::get_if<sql::AdvisoryPlan::FilterFreeKeys>(&plan_of(scan).method);
    if (method == nullptr) return; // the claim already returned the count
    auto inputs = queue_.inputs(scan.filter());
    inputs.limit = limit;
    skipped_.exclude_from(inputs);
    inputs.cursor = scan.after() ? &*scan.after() : nullptr;
    const auto& count = scan.after() ? method->count_after.value() : method->count_candidates;
    none.seen =
        read_claimed(count, connection.run(std::array{query::bind(count, inputs)}).back(), 0).seen;
}

// Claims the first row whose key is free, widening the scan as needed. `found` is the result of a
// claim that was already sent together with a settlement, if any.
std::optional<ClaimedRow> AdvisoryClaims::lock_first_free(
    const Scan& scan, db::Connection& connection, std::optional<ClaimedRow>&& found,
    const std::stop_token& stop, bool& blocked) {
    std::int64_t limit = first_limit();
    bool two_steps = !found && claims_in_two_steps();
    while (found || !stop.stop_requested()) {
        if (two_steps) found = lock_then_count(scan, connection, limit, stop);
        if (!found) {
            ClaimCalls calls;
            append_calls(scan, limit, calls);
            found = read(connection.run(calls).back());
        }
        if (found->lock && found->has_id) return std::move(found);
        auto row = std::move(*std::exchange(found, std::nullopt));
        if (!row.lock) count_candidates(scan, row, connection, limit);
        if (row.lock) release_key(connection, *row.lock);
        if (row.lock && !two_steps && plan_.two_steps) {
            two_steps = true; // it is the job's last attempt, or a trigger ignored the update
            continue;
        }
        if (row.lock || row.seen < limit || limit >= max_scan_limit) {
            blocked = row.lock || row.seen > 0 || (scan.after() && !tries_each_key());
            return std::nullopt;
        }
        limit = std::min(limit * 8, max_scan_limit);
    }
    return std::nullopt;
}

// A failed claim closes its session, so a retry needs another one. Several retries may be needed,
// because a concurrent claim that succeeds resets `suspects_row_`.
ClaimResult AdvisoryClaims::claim_first(const ClaimRequest& request) {
    constexpr int max_tries = 4;
    for (int tries = 1;; ++tries) {
        try {
            return db::retry_on_moved_row([&] { return claim_on(acquire(request.stop), request); });
        } catch (const Error& error) {
            if (suspect_row(error) && tries < max_tries) continue;
            if (has_custom_unlock() && error.sqlstate() == sql::failed_unlock_sqlstate)
                throw failed_unlock_error();
            throw;
        }
    }
}

// Builds a batch one job at a time. Each job needs its own connection, so the batch is smaller if
// the pool has too few to spare.
ClaimResult AdvisoryClaims::claim(const ClaimRequest& request) {
    const auto& stop = request.stop;
    auto& pool = *queue_.database.pool();
    auto claimed = claim_first(request);
    while (!claimed.rows.empty() && claimed.rows.size() < request.limit && !stop.stop_requested()) {
        try {
            auto connection = pool.try_acquire_spare();
            if (!connection) break;
            auto next = claim_on({std::move(connection), monitor_}, request);
            claimed.blocked |= next.blocked;
            claimed.full = next.full;
            if (next.rows.empty()) break;
            claimed.rows.push_back(std::move(next.rows.front()));
        } catch (const Error&) {
            break; // the next claim reports the error if it persists
        }
    }
    return claimed;
}

ClaimResult AdvisoryClaims::claim_on(WatchedSession session, const ClaimRequest& request) {
    const auto& stop = request.stop;
    for (;;) {
        Scan scan(cursor_, request.filter);
        auto claimed = claim_from(scan, session, std::nullopt, stop);
        if (!claimed.rows.empty() || !scan.is_partial() || stop.stop_requested()) return claimed;
    }
}

// If a job is claimed, moves `session` into it.
ClaimResult AdvisoryClaims::claim_from(
    Scan& scan, WatchedSession& session, std::optional<ClaimedRow>&& found,
    const std::stop_token& stop) {
    ClaimResult claimed;
    std::optional<ClaimedRow> row;
    try {
        row = lock_first_free(scan, *session, std::move(found), stop, claimed.blocked);
    } catch (const Error& error) {
        release_stray_locks(session, error);
        throw;
    } catch (...) {
        session.discard();
        throw;
    }
    if (!row) return claimed;
    scan.finish(position_of(*row));
    row->content.queue = queue_.name;
    auto held = std::make_unique<AdvisoryClaim>(
        std::move(row->content), std::move(session), callbacks_.lost);
    bool waits = false;
    held->entry = in_flight_.enter(number_of(*row->lock), held->content.id, waits);
    held->lock = std::move(row->lock);
    held->limits = queue_.limits();
    claimed.full = true;
    claimed.rows.push_back(std::move(held));
    return claimed;
}

// Sends the settlement, the unlock and the next claim in one round trip where possible, but not if
// another thread is waiting for a connection. The unlock follows the commit; otherwise other
// workers could take the key while the row is still locked. The new claim is valid even if the
// settlement fails.
std::optional<ClaimResult> AdvisoryClaims::settle_and_claim(
    FinishedJob finished, const ClaimRequest& request) {
    const Id& id = finished.held->content.id;
    const auto kind = finished.settlement.kind;
    if (queue_.database.pool()->waiting() > 0 || expects_conflicts() || finished.held->wrote() ||
        !finished.settlement.effects.empty() || claims_in_two_steps())
        return SessionClaims::settle_and_claim(std::move(finished), request);
    WatchedSession session;
    db::RunResult claimed;
    auto& held = static_cast<AdvisoryClaim&>(*finished.held);
    held.entry.leave();
    if (kind == Outcome::Type::retry) cursor_.request_rescan();
    Scan scan(cursor_, request.filter);
    const auto failure = failure_of([&] {
        const auto settling = settlement_calls(queue_, held.content, finished.settlement);
        session = held.take_session(queue_, kind);
        ClaimCalls next{unlock(held.lock.value())};
        append_calls(scan, first_limit(), next);
        db::RunResult settled;
        LockWaitWarning warning(callbacks_, id, event_name(kind));
        RecordWrites record(finished.settlement.record);
        std::tie(settled, claimed) = session->run_both(
            {settling,
             {.begin = true, .commit = true, .lock_wait = &warning, .optional = record.optional()}},
            {next, {}});
        check_settled(queue_, *session, settled, kind, held.content);
    });
    finished.owner->settled(failure);
    if (claimed.results.empty()) {
        session.discard();
        if (failure) return std::nullopt;
        if (suspect_row(claimed.error.value())) return claim_first(request);
        throw Error(claimed.error.value());
    }
    if (!is_unlocked(claimed.results)) {
        if (const auto row = read(claimed.results.back()); row.has_id)
            static_cast<void>(session->try_run({release_calls(queue_, row.content), {}}));
        close_after_failed_unlock(session, id);
        return claim_first(request);
    }
    try {
        auto next = claim_from(scan, session, read(claimed.results.back()), request.stop);
        if (!next.rows.empty() || !scan.is_partial()) return next;
        scan.finish({}, false);
        return claim_on(std::move(session), request);
    } catch (const Error& error) {
        if (!suspect_row(error)) throw;
    }
    return claim_first(request);
}

// Settles a job and retries conflicts while still holding its key. If a conflict rolled back the
// handler's writes, releases the job instead, so that it runs again without spending an attempt.
db::RunResult AdvisoryClaims::settle_on(
    db::Connection& session, const ClaimedJob& held, std::span<const db::Call> settling,
    const Settlement& settlement, db::LockWaitObserver* lock_wait) {
    const db::Frame whole{
        .begin = true, .commit = true, .limits = queue_.limits(), .lock_wait = lock_wait};
    const auto run = [&](std::span<const db::Call> calls, const Settlement& with = {}) {
        return db::capture_error([&] {
            return db::retry_on_conflict(queue_.database, [&] {
                if (with.effects.empty() && !with.record) return session.run(calls, whole);
                auto ran = commit_if_settled(
                    queue_, session, calls, with, held.content,
                    {.begin = true, .limits = whole.limits, .lock_wait = lock_wait});
                if (ran.error) throw Error(*ran.error);
                return std::move(ran.results);
            });
        });
    };
    if (!session.in_transaction()) return run(settling, settlement);
    auto settled = commit_if_settled(
        queue_, session, settling, settlement, held.content, {.lock_wait = lock_wait});
    if (settled.error && settled.error->cause() == ErrorCause::conflict)
        static_cast<void>(run(release_calls(queue_, held.content)));
    return settled;
}

void AdvisoryClaims::settle_and_unlock(
    ClaimedJob& held, std::span<const db::Call> settling, const Settlement& settlement,
    db::LockWaitObserver* lock_wait) {
    const auto kind = settlement.kind;
    auto& holder = static_cast<AdvisoryClaim&>(held);
    auto session = holder.take_session(queue_, kind);
    const std::array unlocking{unlock(holder.lock.value())};
    db::RunResult settled, freed;
    if (expects_conflicts() || session->in_transaction() || !settlement.effects.empty()) {
        settled = settle_on(*session, held, settling, settlement, lock_wait);
        freed = session->try_run({unlocking, {}});
    } else {
        RecordWrites record(settlement.record);
        std::tie(settled, freed) = session->run_both(
            {settling,
             {.begin = true,
              .commit = true,
              .lock_wait = lock_wait,
              .optional = record.optional()}},
            {unlocking, {}});
    }
    const auto failure =
        failure_of([&] { check_settled(queue_, *session, settled, kind, held.content); });
    if (freed.error)
        session.discard();
    else if (!is_unlocked(freed.results))
        close_after_failed_unlock(session, held.content.id);
    if (freed.error && !failure && has_custom_unlock() && callbacks_.error)
        callbacks_.error(queue_.located(*freed.error, held.content.id));
    holder.entry.leave();
    if (failure) std::rethrow_exception(failure);
}

void AdvisoryClaims::settle_now(FinishedJob& finished) {
    ClaimedJob& held = *finished.held;
    const Settlement& settlement = finished.settlement;
    LockWaitWarning warning(callbacks_, held.content.id, event_name(settlement.kind));
    settle_and_unlock(
        held, settlement_calls(queue_, held.content, settlement), settlement, &warning);
}

void AdvisoryClaims::release(ClaimedJob& held, bool unstarted) {
    settle_and_unlock(
        held, unstarted ? release_calls(queue_, held.content) : SettlementCalls(),
        {.kind = Outcome::Type::retry}, nullptr);
}

} // namespace

std::unique_ptr<Claims> advisory_claims(const ClaimContext& context) {
    return std::make_unique<AdvisoryClaims>(context);
}

} // namespace rowq::detail::claim
