// The row-lock claim strategy. A transaction locks the row, stays open while the handler runs, and
// commits with the settlement.
#include "claim/row_lock/row_locks.hpp"
#include "claim/session_claim.hpp"
#include "claim/settle/settlement.hpp"

#include <span>
#include <tuple>
#include <utility>

namespace rowq::detail::claim {

namespace {

class RowLockClaims final : public SessionClaims {
public:
    using SessionClaims::SessionClaims;

    ClaimResult claim(const ClaimRequest& request) override;
    std::optional<ClaimResult> settle_and_claim(
        FinishedJob finished, const ClaimRequest& request) override;
    void settle_now(FinishedJob& finished) override;
    void release(ClaimedJob& held, bool unstarted) override;
    void wake(std::string_view group) override { locks_.wake(group); }
    void poll_all_groups() override { locks_.poll_all_groups(); }

private:
    [[nodiscard]] db::RunResult settle_again(
        db::Connection& session, const SessionClaim& held, std::span<const db::Call> settling,
        const Effects& effects, LockWaitWarning& warning);
    [[nodiscard]] ClaimResult to_jobs(RowLocks::Locked locked, WatchedSession session);

    RowLocks locks_{queue_, cursor_, group_cursor_};
};

// Claims at most one job, because each job in flight needs its own transaction.
ClaimResult RowLockClaims::claim(const ClaimRequest& request) {
    auto session = acquire(request.stop);
    auto locked = locks_.lock(*session, request.scope);
    return to_jobs(std::move(locked), std::move(session));
}

ClaimResult RowLockClaims::to_jobs(RowLocks::Locked locked, WatchedSession session) {
    ClaimResult claimed;
    claimed.whole_queue = locked.whole_queue;
    claimed.full = locked.whole_queue ? !locked.rows.empty() : locks_.more();
    if (locked.rows.empty()) return claimed;
    auto& row = locked.rows.front();
    auto held =
        std::make_unique<SessionClaim>(std::move(row.content), std::move(session), callbacks_.lost);
    held->version = std::move(row.version);
    claimed.rows.push_back(std::move(held));
    return claimed;
}

// Sends the settlement, COMMIT, BEGIN and the next claim in one round trip where possible. If
// another thread is waiting for a connection, returns this one to the pool instead.
std::optional<ClaimResult> RowLockClaims::settle_and_claim(
    FinishedJob finished, const ClaimRequest& request) {
    const Id& id = finished.held->content.id;
    const auto kind = finished.settlement.kind;
    if (queue_.database.pool()->waiting() > 0 || !locks_.takes_one_round_trip() ||
        !finished.settlement.effects.empty() || finished.held->wrote())
        return SessionClaims::settle_and_claim(std::move(finished), request);
    WatchedSession session;
    db::RunResult claimed;
    if (kind == Outcome::Kind::retry) locks_.wake("");
    Scan scan(cursor_, request.scope);
    const auto failure = failure_of([&] {
        const auto settling = settlement_calls(queue_, finished.held->content, finished.settlement);
        session = static_cast<SessionClaim&>(*finished.held).take_session(queue_, kind);
        const auto claiming = locks_.calls(scan);
        db::RunResult settled;
        LockWaitWarning warning(callbacks_, id, event_name(kind));
        std::tie(settled, claimed) = session->run_both(
            {settling, {.commit = true, .lock_wait = &warning}},
            {claiming, {.begin = true, .limits = queue_.limits()}});
        check_settled(queue_, *session, settled, kind, finished.held->content);
    });
    finished.owner->settled(failure);
    if (failure) return std::nullopt;
    const bool conflict = claimed.error && claimed.error->cause() == ErrorCause::conflict;
    if (claimed.error && !conflict) throw Error(*claimed.error);
    RowLocks::Locked locked;
    if (!conflict) locked.rows = locks_.read(claimed.results, scan);
    const bool all_groups = queue_.table.all_groups();
    if (locked.rows.empty() &&
        (conflict || scan.is_partial() || all_groups)) { // due rows may remain at the head
        scan.finish({}, false);
        const bool holds_group = !conflict && claimed.results.front().rows() > 0;
        locked = locks_.lock(*session, request.scope, 1, all_groups && !conflict && !holds_group);
    }
    return to_jobs(std::move(locked), std::move(session));
}

void RowLockClaims::settle_now(FinishedJob& finished) {
    ClaimedJob& held = *finished.held;
    const Settlement& settlement = finished.settlement;
    auto session = static_cast<SessionClaim&>(held).take_session(queue_, settlement.kind);
    const auto calls = settlement_calls(queue_, held.content, settlement);
    if (calls.empty()) return session->rollback();
    const bool commits_writes = held.wrote() && settlement.kind == Outcome::Kind::ack;
    LockWaitWarning warning(callbacks_, held.content.id, event_name(settlement.kind));
    const auto& effects = settlement.effects;
    auto settled =
        commits_writes || !effects.empty()
            ? commit_if_settled(
                  queue_, *session, calls, effects, held.content, {.lock_wait = &warning})
            : session->try_run({calls, {.commit = true, .lock_wait = &warning}});
    if (settled.error && settled.error->cause() == ErrorCause::conflict &&
        queue_.table.locks_separately() && !commits_writes)
        settled = settle_again(*session, static_cast<SessionClaim&>(held), calls, effects, warning);
    check_settled(queue_, *session, settled, settlement.kind, held.content);
}

// Recovers after a conflict aborted the claim's transaction: locks the row again and repeats the
// settlement. In the rare case that another worker claims the row first, the job runs again.
db::RunResult RowLockClaims::settle_again(
    db::Connection& session, const SessionClaim& held, std::span<const db::Call> settling,
    const Effects& effects, LockWaitWarning& warning) {
    constexpr int tries = 5;
    for (int attempt = 1;; ++attempt) {
        queue_.database.count_conflict();
        auto settled = db::capture_error([&] {
            auto locked = locks_.lock_by_id(
                session, {.bucket = held.content.bucket}, held.content.id, held.version);
            const auto& statement = locks_.plan().claim.from_head;
            if (locked.back().rows() == 0 ||
                read_claimed(statement, locked.back(), 0).content.attempt != held.content.attempt)
                throw Error(
                    ErrorCode::lock_lost,
                    "a conflict aborted the transaction that locked the row, and another worker "
                    "has since claimed it, or another session has locked or changed it; "
                    "the outcome was not saved and the job may run again");
            auto ran = commit_if_settled(
                queue_, session, settling, effects, held.content, {.lock_wait = &warning});
            if (ran.error) throw Error(*ran.error);
            return std::move(ran.results);
        });
        if (session.in_transaction()) session.rollback();
        if (!settled.error || settled.error->cause() != ErrorCause::conflict || attempt == tries)
            return settled;
    }
}

void RowLockClaims::release(ClaimedJob& held, bool) {
    static_cast<SessionClaim&>(held).take_session(queue_)->rollback();
}

} // namespace

std::unique_ptr<Claims> row_lock_claims(const ClaimContext& context) {
    return std::make_unique<RowLockClaims>(context);
}

} // namespace rowq::detail::claim
