// The advisory-lock claim strategy. Each job keeps a connection that holds a session-level lock on
// its key. No transaction stays open.
#include "claim/advisory/advisory_claims.hpp"

#include "base/value_conversions.hpp"
#include "claim/in_flight_locks.hpp"
#include "claim/session.hpp"
#include "claim/settle/settlement.hpp"
#include "claim/skipped_rows.hpp"
#include "claim/unclaimable_rows.hpp"
#include "db/retrying.hpp"
#include "sql/custom_sql.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <functional>
#include <mutex>
#include <optional>
#include <span>
#include <string_view>
#include <tuple>
#include <utility>

namespace rowq::detail::claim {

namespace {

// Initial limit on the rows that a claim scans. The scan stops at the first free key, and this is
// nearly always enough to get past the locked ones.
constexpr std::int64_t first_look = 1'000;
// The initial limit for servers that read all candidates before trying the first lock.
constexpr std::int64_t min_look = 8;
constexpr std::int64_t widest_look = 1'000'000;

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

class HeldByKey final : public HeldBySession {
public:
    using HeldBySession::HeldBySession;

    InFlightLocks::Entry entry;
};

class AdvisoryClaims final : public SettledAtOnce {
public:
    AdvisoryClaims(const Queue& queue, DisconnectMonitor& monitor, Reports reports)
        : queue_(queue), monitor_(monitor), reports_(std::move(reports)) {}

    Claimed claim(std::size_t n, std::stop_token stop) override;
    std::optional<Claimed> settle_and_claim(Finished finished, std::stop_token stop) override;
    void settle_now(Held& held, const Settlement& settlement) override;
    void release(Held& held, bool unstarted) override;
    void wake(std::string_view) override { cursor_.freed(); }

private:
    using Begun = SharedClaimCursor::Begun;

    [[nodiscard]] Claimed claim_on(WatchedSession session, const std::stop_token& stop);
    [[nodiscard]] Claimed claim_from(
        Begun& begun, WatchedSession& session, std::optional<ClaimedRow> found,
        const std::stop_token& stop);
    [[nodiscard]] std::optional<ClaimedRow> take_first_free(
        const Begun& begun, db::Connection& connection, std::optional<ClaimedRow> found,
        const std::stop_token& stop, bool& passed_over);
    using Calls = SmallVector<db::Call, 5>;
    [[nodiscard]] std::int64_t first_limit() const noexcept {
        return queue_.statements.before_claim.empty() ? first_look : min_look;
    }
    [[nodiscard]] Inputs claim_inputs(std::int64_t limit);
    void look(const Begun& begun, std::int64_t limit, Calls& calls);
    [[nodiscard]] bool claims_in_two_steps() const { return suspects_row_ || !skipped_.empty(); }
    [[nodiscard]] bool suspect_row(const Error& error);
    [[nodiscard]] ClaimedRow lock_then_take(
        db::Connection& connection, std::int64_t limit, const std::stop_token& stop);
    [[nodiscard]] Claimed claim_first(const std::stop_token& stop);
    [[nodiscard]] bool has_custom_unlock() const { return !queue_.table.key_lock().unlock.empty(); }
    [[nodiscard]] bool is_unlocked(const db::Results& results) const;
    void close_after_failed_unlock(WatchedSession& session, const Id& id) const;
    void release_key(db::Connection& connection, const Value& lock) const;
    [[nodiscard]] ClaimedRow read(db::Result& result);
    void count_passed_over(ClaimedRow& none, db::Connection& connection, std::int64_t limit) const;
    [[nodiscard]] db::Call unlock(const Value& lock) const;
    [[nodiscard]] db::Ran settle_on(
        db::Connection& session, const Held& held, std::span<const db::Call> settling,
        db::LockWaitObserver* lock_wait);
    // The statements that release a job and refund its attempt.
    [[nodiscard]] std::vector<db::Call> return_calls(const Id& id) const;
    void finish(
        Held& held, std::span<const db::Call> settling, Outcome::Kind kind,
        db::LockWaitObserver* lock_wait);

    const Queue& queue_;
    DisconnectMonitor& monitor_;
    Reports reports_;
    std::mutex acquire_mutex_; // serializes waiting for a pooled connection
    SharedClaimCursor cursor_{queue_};
    InFlightLocks in_flight_{cursor_};
    SkippedRows skipped_{queue_, reports_.error};
    std::atomic<bool> suspects_row_{false}; // a claim failed, probably because of one row
};

Inputs AdvisoryClaims::claim_inputs(std::int64_t limit) {
    auto inputs = queue_.inputs();
    inputs.limit = limit;
    if (queue_.statements.before_claim.empty()) { // otherwise the server skips locked keys itself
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
void AdvisoryClaims::look(const Begun& begun, std::int64_t limit, Calls& calls) {
    auto inputs = claim_inputs(limit);
    inputs.behind = begun.behind() ? &*begun.behind() : nullptr;
    for (auto& call : queue_.calls(queue_.claim_from(begun.behind()), inputs))
        calls.push_back(std::move(call));
}

ClaimedRow AdvisoryClaims::read(db::Result& result) {
    auto row = read_claimed(queue_.statements.claim.statement(), result, 0);
    for (std::string_view rest = row.awaited; !rest.empty();) {
        const auto end = std::min(rest.find(','), rest.size());
        in_flight_.await(number_of(rest.substr(0, end)));
        rest.remove_prefix(std::min(end + 1, rest.size()));
    }
    return row;
}

db::Call AdvisoryClaims::unlock(const Value& lock) const {
    Inputs inputs;
    inputs.lock = lock;
    return queue_.statements.unlock.call(inputs);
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
    if (reports_.error) reports_.error(queue_.located(failed_unlock_error(), id));
}

// Returns true if one row may have caused the error. The next claim then identifies that row.
bool AdvisoryClaims::suspect_row(const Error& error) {
    if (queue_.statements.lock_next.empty() || !is_rejected_update(queue_, error)) return false;
    suspects_row_ = true;
    return true;
}

// A claim in two round trips, which identifies and skips rows that cannot be updated.
ClaimedRow AdvisoryClaims::lock_then_take(
    db::Connection& connection, std::int64_t limit, const std::stop_token& stop) {
    while (!stop.stop_requested()) {
        auto inputs = claim_inputs(limit);
        skipped_.exclude_from(inputs);
        Calls calls;
        for (const auto& statement : queue_.statements.lock_next)
            calls.push_back(statement.call(inputs));
        auto row = read(connection.run(calls, {.begin = true}).back());
        Calls update;
        inputs.id = row.content.id;
        if (row.has_id) update.push_back(queue_.statements.take.call(inputs));
        const auto taken = connection.try_run({update, {.commit = true}});
        if (taken.error && !is_rejected_update(queue_, *taken.error)) throw Error(*taken.error);
        if (!taken.error && !changed_nothing(taken.results)) {
            suspects_row_ = false;
            return row;
        }
        skipped_.add(row.content.id, taken.error);
        release_key(connection, row.lock.value());
    }
    return {};
}

void AdvisoryClaims::count_passed_over(
    ClaimedRow& none, db::Connection& connection, std::int64_t limit) const {
    const auto& statement = queue_.statements.passed_over;
    if (statement.empty()) return; // the claim already returned the count
    auto inputs = queue_.inputs();
    inputs.limit = limit;
    skipped_.exclude_from(inputs);
    auto result = connection.run(std::array{statement.call(inputs)});
    none.seen = read_claimed(statement.statement(), result.back(), 0).seen;
}

// Claims the first row whose key is free, widening the scan as needed. `found` is the result of a
// claim that was already sent together with a settlement, if any.
std::optional<ClaimedRow> AdvisoryClaims::take_first_free(
    const Begun& begun, db::Connection& connection, std::optional<ClaimedRow> found,
    const std::stop_token& stop, bool& passed_over) {
    std::int64_t limit = first_limit();
    bool two_steps = !found && claims_in_two_steps();
    while (found || !stop.stop_requested()) {
        if (two_steps) found = lock_then_take(connection, limit, stop);
        if (!found) {
            Calls calls;
            look(begun, limit, calls);
            found = read(connection.run(calls).back());
        }
        auto row = std::move(*std::exchange(found, std::nullopt));
        if (row.lock && row.has_id) return row;
        if (!row.lock) count_passed_over(row, connection, limit);
        if (row.lock) release_key(connection, *row.lock);
        if (row.lock && !two_steps && !queue_.statements.lock_next.empty()) {
            two_steps = true; // a trigger ignored the update
            continue;
        }
        if (row.lock || row.seen < limit || limit >= widest_look) {
            passed_over = row.lock || row.seen > 0;
            return std::nullopt;
        }
        limit = std::min(limit * 8, widest_look);
    }
    return std::nullopt;
}

// A failed claim closes its session, so a retry needs another one. Several retries may be needed,
// because a concurrent claim that succeeds resets `suspects_row_`.
Claimed AdvisoryClaims::claim_first(const std::stop_token& stop) {
    constexpr int max_tries = 4;
    for (int tries = 1;; ++tries) {
        try {
            return claim_on(
                {queue_.database.pool()->acquire_spare(acquire_mutex_, stop), monitor_}, stop);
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
Claimed AdvisoryClaims::claim(std::size_t n, std::stop_token stop) {
    auto& pool = *queue_.database.pool();
    auto claimed = claim_first(stop);
    while (!claimed.rows.empty() && claimed.rows.size() < n && !stop.stop_requested()) {
        try {
            auto connection = pool.try_acquire_spare();
            if (!connection) break;
            auto next = claim_on({std::move(connection), monitor_}, stop);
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

Claimed AdvisoryClaims::claim_on(WatchedSession session, const std::stop_token& stop) {
    for (;;) {
        auto begun = cursor_.begin();
        auto claimed = claim_from(begun, session, std::nullopt, stop);
        if (!claimed.rows.empty() || !begun.behind() || stop.stop_requested()) return claimed;
    }
}

// If a job is claimed, moves `session` into it.
Claimed AdvisoryClaims::claim_from(
    Begun& begun, WatchedSession& session, std::optional<ClaimedRow> found,
    const std::stop_token& stop) {
    Claimed claimed;
    std::optional<ClaimedRow> row;
    try {
        row = take_first_free(begun, *session, std::move(found), stop, claimed.blocked);
    } catch (...) {
        session.discard(); // a failed statement may have left an advisory lock behind
        throw;
    }
    if (!row) return claimed;
    begun.found(place_of(*row));
    row->content.queue = queue_.group;
    auto held =
        std::make_unique<HeldByKey>(std::move(row->content), std::move(session), reports_.lost);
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
std::optional<Claimed> AdvisoryClaims::settle_and_claim(Finished finished, std::stop_token stop) {
    const Id& id = finished.held->content.id;
    const auto kind = finished.settlement.kind;
    if (queue_.database.pool()->waiting() > 0 || queue_.table.isolation() ||
        finished.held->wrote() || claims_in_two_steps())
        return SettledAtOnce::settle_and_claim(std::move(finished), std::move(stop));
    WatchedSession session;
    db::Ran claimed;
    auto& held = static_cast<HeldByKey&>(*finished.held);
    held.entry.leave();
    if (kind == Outcome::Kind::retry) cursor_.freed();
    auto begun = cursor_.begin();
    const auto refused = failure_of([&] {
        const auto settling = settlement_calls(queue_, held.content, finished.settlement);
        session = held.take(queue_, kind);
        Calls next{unlock(held.lock.value())};
        look(begun, first_limit(), next);
        db::Ran settled;
        LockWaitWarning warning(reports_, id, event_name(kind));
        std::tie(settled, claimed) = session->run_both(
            {settling, {.begin = true, .commit = true, .lock_wait = &warning}}, {next, {}});
        check_settled(queue_, *session, settled, kind, id);
    });
    finished.owner->settled(refused);
    if (claimed.results.empty()) {
        session.discard();
        if (refused) return std::nullopt;
        if (suspect_row(claimed.error.value())) return claim_first(stop);
        throw Error(claimed.error.value());
    }
    if (!is_unlocked(claimed.results)) {
        if (const auto row = read(claimed.results.back()); row.has_id)
            static_cast<void>(session->try_run({return_calls(row.content.id), {}}));
        close_after_failed_unlock(session, id);
        return claim_first(stop);
    }
    try {
        auto next = claim_from(begun, session, read(claimed.results.back()), stop);
        if (!next.rows.empty() || !begun.behind()) return next;
        begun.ended();
        return claim_on(std::move(session), stop);
    } catch (const Error& error) {
        if (!suspect_row(error)) throw;
    }
    return claim_first(stop);
}

// Settles a job and retries conflicts while still holding its key. If a conflict rolled back the
// handler's writes, releases the job instead, so that it runs again without spending an attempt.
db::Ran AdvisoryClaims::settle_on(
    db::Connection& session, const Held& held, std::span<const db::Call> settling,
    db::LockWaitObserver* lock_wait) {
    const db::Frame whole{
        .begin = true, .commit = true, .limits = queue_.limits(), .lock_wait = lock_wait};
    const auto run = [&](std::span<const db::Call> calls) {
        return db::ran([&] {
            return db::retrying(queue_.database, [&] { return session.run(calls, whole); });
        });
    };
    if (!session.in_transaction()) return run(settling);
    auto settled = ack_with_writes(queue_, session, settling, held.content.id, lock_wait);
    if (settled.error && settled.error->cause() == ErrorCause::conflict)
        static_cast<void>(run(return_calls(held.content.id)));
    return settled;
}

std::vector<db::Call> AdvisoryClaims::return_calls(const Id& id) const {
    if (queue_.statements.release.empty()) return {};
    auto inputs = queue_.inputs();
    inputs.id = id;
    return {queue_.statements.release.call(inputs)};
}

void AdvisoryClaims::finish(
    Held& held, std::span<const db::Call> settling, Outcome::Kind kind,
    db::LockWaitObserver* lock_wait) {
    auto& holder = static_cast<HeldByKey&>(held);
    auto session = holder.take(queue_, kind);
    const std::array freeing{unlock(holder.lock.value())};
    db::Ran settled, freed;
    if (queue_.table.isolation() || session->in_transaction()) {
        settled = settle_on(*session, held, settling, lock_wait);
        freed = session->try_run({freeing, {}});
    } else {
        std::tie(settled, freed) = session->run_both(
            {settling, {.begin = true, .commit = true, .lock_wait = lock_wait}}, {freeing, {}});
    }
    const auto refused =
        failure_of([&] { check_settled(queue_, *session, settled, kind, held.content.id); });
    if (freed.error)
        session.discard();
    else if (!is_unlocked(freed.results))
        close_after_failed_unlock(session, held.content.id);
    if (freed.error && !refused && has_custom_unlock() && reports_.error)
        reports_.error(queue_.located(*freed.error, held.content.id));
    holder.entry.leave();
    if (refused) std::rethrow_exception(refused);
}

void AdvisoryClaims::settle_now(Held& held, const Settlement& settlement) {
    LockWaitWarning warning(reports_, held.content.id, event_name(settlement.kind));
    finish(held, settlement_calls(queue_, held.content, settlement), settlement.kind, &warning);
}

void AdvisoryClaims::release(Held& held, bool unstarted) {
    finish(
        held, unstarted ? return_calls(held.content.id) : std::vector<db::Call>(),
        Outcome::Kind::retry, nullptr);
}

} // namespace

std::unique_ptr<Claims> advisory_claims(
    const Queue& queue, DisconnectMonitor& monitor, Reports reports) {
    return std::make_unique<AdvisoryClaims>(queue, monitor, std::move(reports));
}

} // namespace rowq::detail::claim
