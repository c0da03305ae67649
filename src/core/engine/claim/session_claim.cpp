#include "core/engine/claim/session_claim.hpp"

#include "core/engine/claim/settle/settlement.hpp"

#include <array>

namespace rowq::detail::claim {

WatchedSession::WatchedSession(db::PooledConnection connection, DisconnectMonitor& monitor) noexcept
    : connection_(std::move(connection)), monitor_(&monitor) {}

WatchedSession::WatchedSession(WatchedSession&& other) noexcept
    : connection_(std::move(other.connection_)),
      monitor_(other.monitor_),
      watch_(std::exchange(other.watch_, 0)) {}

WatchedSession& WatchedSession::operator=(WatchedSession&& other) noexcept {
    if (this == &other) return *this;
    unwatch();
    connection_ = std::move(other.connection_);
    monitor_ = other.monitor_;
    watch_ = std::exchange(other.watch_, 0);
    return *this;
}

void WatchedSession::watch(std::function<void()> on_end) {
    if (watch_ == 0)
        watch_ = monitor_->watch(connection_->socket(), std::move(on_end));
    else
        monitor_->resume(watch_, std::move(on_end));
}

void WatchedSession::unwatch() noexcept {
    if (watch_ == 0) return;
    monitor_->unwatch(std::exchange(watch_, 0), !connection_ || connection_->socket() < 0);
}

void WatchedSession::discard() noexcept {
    unwatch();
    connection_.discard();
}

SessionClaim::SessionClaim(
    Content&& c, WatchedSession session, const std::function<void(const Id&)>& on_lost)
    : ClaimedJob(std::move(c)), session_(std::move(session)) {
    session_.watch([shared = signal, id = content.id, report = on_lost] {
        shared->raise_lost();
        if (report) report(id);
    });
}

SessionClaim::~SessionClaim() {
    if (lock) session_.discard(); // closing the session releases its advisory lock
}

// Closes the connection, unless the handler is running a statement or has borrowed the session.
void SessionClaim::free_resources() noexcept {
    if (transaction) {
        transaction->close();
        if (transaction->busy() || transaction->native_in_use())
            return; // checked after close(), which prevents the session from being lent later
    }
    session_.discard();
}

// With row locks, the claim's transaction is already open, so the handler gets a savepoint in it.
void SessionClaim::open_transaction() {
    transaction = std::make_shared<db::HandlerTransaction>([this]() -> db::Connection& {
        if (!session_)
            throw Error(ErrorCode::lock_lost, "the connection that held the job's lock was lost");
        if (lock)
            static_cast<void>(session_->run({}, {.begin = true, .limits = limits}));
        else
            session_->savepoint();
        return *session_;
    });
}

// A row lock's transaction would keep the query's table locks, or be aborted by its error. The
// savepoint is released, because PostgreSQL needs a multixact to settle the row in a subtransaction.
// MySQL keeps the metadata locks all the same.
std::optional<db::Result> SessionClaim::read(db::Call query) {
    static const auto& undo = never_destroyed<db::Query>("ROLLBACK TO SAVEPOINT rowq_work");
    static const auto& release = never_destroyed<db::Query>("RELEASE SAVEPOINT rowq_work");
    const std::array calls{
        db::Connection::savepoint_call(), std::move(query), db::make_call(undo),
        db::make_call(release)};
    auto ran = session_->try_run({lock ? std::span(calls).subspan(1, 1) : std::span(calls), {}});
    if (!ran.error) return std::move(ran.results[lock ? 0 : 1]);
    if (!session_->usable() || (!lock && failure_of([&] { session_->rollback_to_savepoint(); }))) {
        signal->raise_lost();
        session_.discard();
    }
    return std::nullopt;
}

WatchedSession SessionClaim::take_session(const Queue& queue, Outcome::Type settlement) {
    auto session = take_session(queue);
    if (!wrote()) return session;
    try {
        if (settlement == Outcome::Type::ack)
            transaction->check_committable();
        else if (lock)
            session->rollback();
        else if (session->transaction_intact())
            session->rollback_to_savepoint();
        else
            throw lock_lost(queue, content.id);
        return session;
    } catch (const Error& error) {
        if (lock) session.discard();
        if (error.job_id()) throw;
        throw settlement_error(queue, error, settlement, content.id);
    }
}

WatchedSession SessionClaim::take_session(const Queue& queue) {
    static_cast<void>(wrote()); // waits for any running statement of the handler
    session_.pause_watch();
    if (!session_ || !session_->usable()) {
        signal->lost = true;
        session_.discard();
        throw lock_lost(queue, content.id);
    }
    return std::move(session_);
}

bool SessionClaims::settled(FinishedJob finished) {
    const auto failure = failure_of([&] {
        const auto& settlement = finished.settlement;
        if (settlement.unstarted && settlement.kind == Outcome::Type::retry &&
            settlement.effects.empty())
            release(*finished.held, true);
        else
            settle_now(finished);
    });
    finished.owner->settled(failure);
    return failure == nullptr;
}

Error lock_lost(const Queue& queue, const Id& id) {
    return queue.located(
        Error(
            ErrorCode::lock_lost,
            "the connection that held the job's lock was lost; nothing was changed and the "
            "job will be redelivered"),
        id);
}

db::RunResult commit_if_settled(
    const Queue& queue, db::Connection& session, std::span<const db::Call> settling,
    const Settlement& settlement, const Content& job, const db::Frame& frame) {
    auto* const lock_wait = frame.lock_wait;
    auto settled = session.try_run({settling, frame});
    // If the handler updated its own row, PostgreSQL has moved the row and the ack missed it.
    // find_row_calls() finds the new location for a second try.
    if (!settled.error && changed_nothing(settled.results) && queue.table.locks_separately() &&
        !session.try_run({find_row_calls(queue, job), {}}).error)
        settled = session.try_run({settling, {.lock_wait = lock_wait}});
    if (settled.error || changed_nothing(settled.results)) {
        session.rollback();
        return settled;
    }
    RecordWrites record(settlement.record);
    auto committed = session.try_run(
        {effect_calls(settlement.effects),
         {.commit = true, .lock_wait = lock_wait, .optional = record.optional()}});
    return committed.error ? std::move(committed) : std::move(settled);
}

void check_settled(
    const Queue& queue, db::Connection& session, const db::RunResult& ran, Outcome::Type kind,
    const Content& job) {
    const Id& id = job.id;
    const auto check = [&](const db::RunResult& one) {
        if (!one.error) return;
        if (one.error->connection_lost() && !one.error->outcome_unknown())
            throw lock_lost(queue, id);
        throw settlement_error(queue, *one.error, kind, id);
    };
    check(ran);
    if (!changed_nothing(ran.results)) return;
    auto inspected = session.try_run({find_row_calls(queue, job), {}});
    check(inspected);
    throw unchanged_error(queue, kind, id, std::move(inspected.results));
}

} // namespace rowq::detail::claim
