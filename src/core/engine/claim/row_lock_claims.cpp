// The row-lock claim strategy. A transaction locks the row, stays open while the handler runs, and
// commits with the settlement.
#include "core/engine/claim/custom_statements.hpp"
#include "core/engine/claim/fifo/sequences.hpp"
#include "core/engine/claim/session_claim.hpp"
#include "core/engine/claim/settle/settlement.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/conflict_retry.hpp"

#include <algorithm>
#include <exception>
#include <optional>
#include <span>
#include <tuple>
#include <utility>

namespace rowq::detail::claim {

namespace {

// Finds due rows and locks them in a session's transaction.
class RowLocks : public SessionClaims {
public:
    using SessionClaims::SessionClaims;

protected:
    using Rows = SmallVector<ClaimedRow, 1>;
    using Plan = sql::RowLockPlan;

    template <class Method>
    [[nodiscard]] bool uses() const noexcept {
        return std::holds_alternative<Method>(plan_.method);
    }

    template <class Work>
    [[nodiscard]] auto with_retries(const Work& work) const {
        return db::retry_on_conflict(queue_.database, [&] { return db::retry_on_moved_row(work); });
    }

    // Runs calls in the session's transaction, which it begins if necessary.
    [[nodiscard]] db::Results run(db::Connection& session, std::span<const db::Call> calls) const {
        return session.run(calls, {.begin = !session.in_transaction(), .limits = queue_.limits()});
    }

    // Locks up to `n` rows and leaves their transaction open. Pass `in_transaction` if the session
    // already has an open transaction that holds no locks.
    [[nodiscard]] Rows lock(
        db::Connection& session, const Filter& filter, std::size_t n = 1,
        bool in_transaction = false) {
        for (;;) {
            Scan scan(cursor_, filter);
            auto results = with_retries([&] {
                if (session.in_transaction() && !std::exchange(in_transaction, false))
                    session.rollback();
                if (fifo_group_cursor_) return lock_next_head(session, filter);
                if (uses<Plan::FindThenLock>()) return find_then_lock(session, scan);
                return run(session, claim_calls(scan, n));
            });
            if (results.back().rows() > 0 || !scan.is_partial()) return read(results, scan);
        }
    }

    // This and read() are the steps of lock(), for a claim that shares a round trip with a settlement.
    [[nodiscard]] ClaimCalls claim_calls(const Scan& scan, std::size_t n = 1) {
        ClaimCalls calls;
        if (uses<Plan::FifoGroupWithHead>())
            calls.push_back(fifo_group_cursor_->first_scan_call(scan.filter(), n));
        auto inputs = queue_.inputs(scan.filter());
        inputs.limit = static_cast<std::int64_t>(n);
        inputs.cursor = scan.after() ? &*scan.after() : nullptr;
        append_claim(calls, queue_.claim_plan<Plan>(scan.filter()).claim, inputs);
        return calls;
    }

    [[nodiscard]] Rows read(db::Results& results, Scan& scan) {
        if (uses<Plan::FifoGroupWithHead>())
            fifo_group_cursor_->move_to(
                results.front().rows() > 0 ? as_text(results.front().at(0, 0)) : std::nullopt);
        Rows rows;
        for (std::size_t i = 0; i < results.back().rows(); ++i) {
            rows.push_back(read_claimed(plan_.claim.from_head, results.back(), i));
            if (!queue_.name.empty()) rows.back().content.queue = queue_.name;
        }
        if (!rows.empty()) scan.finish(position_of(rows.back()));
        return rows;
    }

    // Locks a previously found row again. Returns one result, which has no row if the row changed.
    [[nodiscard]] db::Results lock_by_id(
        db::Connection& session, const Filter& filter, const Id& id, const Value& version) const {
        auto inputs = queue_.inputs(filter);
        inputs.id = id;
        inputs.version = version;
        const auto call =
            query::bind(std::get<Plan::FindThenLock>(plan_.method).lock_by_id, inputs);
        return session.run({&call, 1}, {.begin = true, .limits = queue_.limits()});
    }

    const Plan& plan_ = std::get<Plan>(queue_.plan.claim);

private:
    // Above READ COMMITTED, a transaction that scans the queue conflicts with other workers or waits
    // for their locks. So a short transaction finds the row, and a second one locks only that row.
    [[nodiscard]] db::Results find_then_lock(db::Connection& session, const Scan& scan) {
        for (;;) {
            auto found = session.run(claim_calls(scan));
            if (found.back().rows() == 0) return found;
            const auto row = read_claimed(plan_.claim.from_head, found.back(), 0);
            auto locked = lock_by_id(session, scan.filter(), row.content.id, row.version);
            if (locked.back().rows() > 0) return locked;
            session.rollback(); // another worker claimed the row first
        }
    }

    // For subscriptions to all FIFO groups: finds a group with a claimable head, and locks that.
    [[nodiscard]] db::Results lock_next_head(db::Connection& session, const Filter& filter) {
        db::Results results;
        const auto claim_after = [&](ClaimCalls calls, const std::string& group) {
            auto inputs = queue_.inputs(filter);
            inputs.queue = group;
            append_claim(calls, plan_.claim, inputs);
            results = run(session, calls);
        };
        RoundRobinCursor::Pass pass(
            *fifo_group_cursor_, filter, [&](std::span<const db::Call> scan) {
                if (uses<Plan::FifoGroupThenHead>()) return run(session, scan);
                claim_after({scan.front()}, "");
                return db::Results{results.front()};
            });
        for (auto groups = pass.next(1); !groups.empty(); groups = pass.next(1)) {
            pass.save_position();
            if (uses<Plan::FifoGroupThenHead>()) claim_after({}, groups.front());
            if (results.back().rows() > 0) return results;
            session.rollback(); // releases the group, whose head another session has locked
        }
        if (results.empty()) results.push_back({});
        return results;
    }
};

class RowLockClaims final : public RowLocks {
public:
    using RowLocks::RowLocks;

    ClaimResult claim(const ClaimRequest& request) override;
    std::optional<ClaimResult> settle_and_claim(
        FinishedJob finished, const ClaimRequest& request) override;
    void settle_now(FinishedJob& finished) override;
    void release(ClaimedJob& held, bool unstarted) override;

private:
    [[nodiscard]] db::RunResult settle_again(
        db::Connection& session, const SessionClaim& held, std::span<const db::Call> settling,
        const Settlement& settlement, LockWaitWarning& warning);
    [[nodiscard]] ClaimResult to_jobs(Rows&& locked, WatchedSession session);
};

// Claims at most one job, because each job in flight needs its own transaction.
ClaimResult RowLockClaims::claim(const ClaimRequest& request) {
    auto session = acquire(request.stop);
    auto locked = lock(*session, request.filter);
    return to_jobs(std::move(locked), std::move(session));
}

ClaimResult RowLockClaims::to_jobs(Rows&& locked, WatchedSession session) {
    ClaimResult claimed;
    claimed.full = !locked.empty();
    if (locked.empty()) return claimed;
    auto& row = locked.front();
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
    if (queue_.database.pool()->waiting() > 0 || uses<Plan::FindThenLock>() ||
        uses<Plan::FifoGroupThenHead>() || !finished.settlement.effects.empty() ||
        finished.held->wrote())
        return SessionClaims::settle_and_claim(std::move(finished), request);
    WatchedSession session;
    db::RunResult claimed;
    if (kind == Outcome::Type::retry) wake();
    Scan scan(cursor_, request.filter);
    const auto failure = failure_of([&] {
        const auto settling = settlement_calls(queue_, finished.held->content, finished.settlement);
        session = static_cast<SessionClaim&>(*finished.held).take_session(queue_, kind);
        const auto claiming = claim_calls(scan);
        db::RunResult settled;
        LockWaitWarning warning(callbacks_, id, event_name(kind));
        RecordWrites record(finished.settlement.record);
        std::tie(settled, claimed) = session->run_both(
            {settling, {.commit = true, .lock_wait = &warning, .optional = record.optional()}},
            {claiming, {.begin = true, .limits = queue_.limits()}});
        check_settled(queue_, *session, settled, kind, finished.held->content);
    });
    finished.owner->settled(failure);
    if (failure) return std::nullopt;
    const bool conflict = claimed.error && claimed.error->cause() == ErrorCause::conflict;
    if (claimed.error && !conflict) throw Error(*claimed.error);
    Rows locked = conflict ? Rows() : read(claimed.results, scan);
    const bool all_fifo_groups = queue_.table.all_fifo_groups();
    if (locked.empty() &&
        (conflict || scan.is_partial() || all_fifo_groups)) { // due rows may remain at the head
        scan.finish({}, false);
        const bool holds_fifo_group = !conflict && claimed.results.front().rows() > 0;
        locked =
            lock(*session, request.filter, 1, all_fifo_groups && !conflict && !holds_fifo_group);
    }
    return to_jobs(std::move(locked), std::move(session));
}

void RowLockClaims::settle_now(FinishedJob& finished) {
    ClaimedJob& held = *finished.held;
    const Settlement& settlement = finished.settlement;
    auto session = static_cast<SessionClaim&>(held).take_session(queue_, settlement.kind);
    const auto calls = settlement_calls(queue_, held.content, settlement);
    if (calls.empty() && settlement.effects.empty()) return session->rollback();
    const bool commits_writes = held.wrote() && settlement.kind == Outcome::Type::ack;
    LockWaitWarning warning(callbacks_, held.content.id, event_name(settlement.kind));
    RecordWrites record(settlement.record);
    auto settled =
        commits_writes || !settlement.effects.empty()
            ? commit_if_settled(
                  queue_, *session, calls, settlement, held.content, {.lock_wait = &warning})
            : session->try_run(
                  {calls, {.commit = true, .lock_wait = &warning, .optional = record.optional()}});
    if (settled.error && settled.error->cause() == ErrorCause::conflict &&
        queue_.table.locks_separately() && !commits_writes)
        settled =
            settle_again(*session, static_cast<SessionClaim&>(held), calls, settlement, warning);
    check_settled(queue_, *session, settled, settlement.kind, held.content);
}

// Recovers after a conflict aborted the claim's transaction: locks the row again and repeats the
// settlement. In the rare case that another worker claims the row first, the job runs again.
db::RunResult RowLockClaims::settle_again(
    db::Connection& session, const SessionClaim& held, std::span<const db::Call> settling,
    const Settlement& settlement, LockWaitWarning& warning) {
    constexpr int tries = 5;
    for (int attempt = 1;; ++attempt) {
        queue_.database.count_conflict();
        auto settled = db::capture_error([&] {
            auto locked = lock_by_id(session, {}, held.content.id, held.version);
            const auto& statement = plan_.claim.from_head;
            if (locked.back().rows() == 0 ||
                read_claimed(statement, locked.back(), 0).content.attempt != held.content.attempt)
                throw Error(
                    ErrorCode::lock_lost,
                    "a conflict aborted the transaction that locked the row, and another worker "
                    "has since claimed it, or another session has locked or changed it; "
                    "the outcome was not saved and the job may run again");
            auto ran = commit_if_settled(
                queue_, session, settling, settlement, held.content, {.lock_wait = &warning});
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

// Shared by the jobs of a batch. Normally commit() takes the session and ends the transaction. If
// all jobs are released instead, dropping the last reference rolls it back.
struct BatchSession {
    WatchedSession connection;
    bool handler_takes_tx = false;
    bool has_writes = false;       // the handler's statements follow a savepoint
    std::ptrdiff_t jobs_in_tx = 1; // how many acks the handler's writes need
};
using SharedSession = std::shared_ptr<BatchSession>;

class BatchClaim final : public ClaimedJob {
public:
    BatchClaim(Content&& c, SharedSession s) : ClaimedJob(std::move(c)), session(std::move(s)) {}
    void open_transaction() override {
        transaction = std::make_shared<db::HandlerTransaction>([this]() -> db::Connection& {
            session->connection->savepoint();
            session->has_writes = true;
            return *session->connection;
        });
    }
    void share_transaction(ClaimedJob& other) override {
        ++session->jobs_in_tx;
        ClaimedJob::share_transaction(other);
    }
    // A handler with a Tx may be using the connection, so it is freed when the handler returns.
    void free_resources() noexcept override {
        if (!session->handler_takes_tx) session->connection.discard();
    }
    SharedSession session;
};

SharedSession& session_of(const FinishedJob& finished) {
    return static_cast<BatchClaim&>(*finished.held).session;
}

// Runs the effects of the jobs that have no error.
void run_batch_effects(
    db::Connection& session, std::span<const FinishedJob> rows,
    std::span<const std::optional<Error>> errors, LockWaitWarning& warning) {
    EffectCalls effects;
    for (std::size_t i = 0; i < rows.size(); ++i) {
        if (!errors[i]) effects.add(rows[i].settlement.effects);
    }
    const auto calls = std::move(effects).finish();
    if (!calls.empty()) static_cast<void>(session.run(calls, {.lock_wait = &warning}));
}

// One transaction locks all rows of a batch while the handler runs, then commits their outcomes.
class RowLockBatches final : public RowLocks {
public:
    using RowLocks::RowLocks;

    ClaimResult claim(const ClaimRequest& request) override;
    void settle_now(FinishedJob& finished) override;
    void settle_batch(std::vector<FinishedJob> batch) override;
    // Leaves the transaction open for the rest of the batch.
    void release(ClaimedJob& held, bool) override {
        static_cast<BatchClaim&>(held).session.reset();
    }

private:
    // One error per job; empty if the job was settled.
    using Errors = std::span<std::optional<Error>>;

    [[nodiscard]] std::optional<Error> commit(std::span<const FinishedJob> batch, Errors errors);
    void settle_with_writes(
        db::Connection& session, std::span<const FinishedJob> batch, Errors errors,
        LockWaitWarning& warning);
    [[nodiscard]] std::vector<db::Call> calls_of(
        std::span<const FinishedJob> rows, std::vector<std::size_t>& first) const;
    [[nodiscard]] std::optional<db::Call> ack_all(std::span<const FinishedJob> rows) const;
    void settle_rows(
        db::Connection& session, std::span<const FinishedJob> rows, Errors errors,
        LockWaitWarning& warning, bool is_part = false);
    [[nodiscard]] std::optional<Error> check(
        db::Connection& session, const FinishedJob& row, const db::Result& changed) const;

    const std::optional<sql::Statement> check_constraints_{queue_.dialect.check_constraints()};
};

ClaimResult RowLockBatches::claim(const ClaimRequest& request) {
    const auto session = std::make_shared<BatchSession>();
    session->handler_takes_tx = queue_.handler_takes_tx;
    session->connection = acquire(request.stop);
    OrderedBatch batch;
    auto& connection = *session->connection;
    if (queue_.plan.sequences) {
        batch = with_retries([&] {
            if (connection.in_transaction()) connection.rollback();
            return lock_ordered_batch(
                queue_, fifo_group_cursor_, request.filter, request.limit,
                [&](auto calls) { return run(connection, calls); });
        });
    } else {
        std::ranges::move(
            lock(connection, request.filter, request.limit), std::back_inserter(batch.rows));
        batch.full = batch.rows.size() >= request.limit;
    }
    ClaimResult claimed;
    std::vector<std::pair<Id, std::shared_ptr<Cancellation>>> signals;
    for (auto& row : batch.rows) {
        claimed.rows.push_back(std::make_unique<BatchClaim>(std::move(row.content), session));
        const auto& held = *claimed.rows.back();
        signals.emplace_back(held.content.id, held.signal);
    }
    if (!batch.rows.empty())
        session->connection.watch([signals = std::move(signals), report = callbacks_.lost] {
            for (const auto& [id, signal] : signals) signal->raise_lost();
            for (const auto& [id, signal] : signals) report(id);
        });
    return batch.linked(std::move(claimed));
}

void RowLockBatches::settle_now(FinishedJob& finished) {
    std::optional<Error> error;
    const auto lost = commit({&finished, 1}, {&error, 1});
    if (error || lost) throw queue_.located(error ? *error : *lost, finished.held->content.id);
}

void RowLockBatches::settle_batch(std::vector<FinishedJob> batch) {
    std::vector<std::optional<Error>> errors(batch.size());
    const auto lost = commit(batch, errors);
    for (std::size_t i = 0; i < batch.size(); ++i) {
        auto& error = errors[i];
        if (!error && lost) error = queue_.located(*lost, batch[i].held->content.id);
        batch[i].held.reset();
        batch[i].owner->settled(error ? std::make_exception_ptr(*error) : nullptr);
    }
}

// Returns the error that affects the whole batch, if any. Errors of single jobs go to `errors`.
std::optional<Error> RowLockBatches::commit(std::span<const FinishedJob> batch, Errors errors) {
    auto session = std::move(session_of(batch.front())->connection);
    session.pause_watch();
    if (!session || !session->usable()) {
        session.discard();
        return Error(
            ErrorCode::lock_lost,
            "the connection that held the batch's locks was lost; nothing was changed and "
            "its jobs will be redelivered");
    }
    LockWaitWarning warning(callbacks_, batch.front().held->content.id, "settling the batch");
    const auto ran = db::capture_error([&] {
        if (session_of(batch.front())->has_writes)
            settle_with_writes(*session, batch, errors, warning);
        else
            settle_rows(*session, batch, errors, warning);
        RecordWrites records;
        for (std::size_t i = 0; i < batch.size(); ++i) {
            if (!errors[i]) records.add(batch[i].settlement.record);
        }
        return session->run(
            {}, {.commit = true, .lock_wait = &warning, .optional = records.optional()});
    });
    if (!ran.error) return std::nullopt;
    return batch_error(*ran.error, batch.size());
}

// Keeps the handler's writes only if every job that it received is acked. Any failure then rolls
// back the whole batch.
void RowLockBatches::settle_with_writes(
    db::Connection& session, std::span<const FinishedJob> batch, Errors errors,
    LockWaitWarning& warning) {
    const auto acked = std::ranges::find_if(batch, acks_writes);
    if (acked == batch.end()) {
        if (!session.transaction_intact()) throw db::transaction_ended_error();
        session.rollback_to_savepoint();
        return settle_rows(session, batch, errors, warning);
    }
    if (std::ranges::count_if(batch, acks_writes) != session_of(*acked)->jobs_in_tx)
        throw incomplete_batch_error();
    acked->held->transaction->check_committable();
    std::vector<std::size_t> first;
    const auto results = session.run(calls_of(batch, first), {.lock_wait = &warning});
    for (std::size_t i = 0; i < batch.size(); ++i) {
        if (first[i] < first[i + 1]) errors[i] = check(session, batch[i], results[first[i]]);
        if (errors[i]) throw Error(*errors[i]);
    }
    run_batch_effects(session, batch, errors, warning);
}

// Fills `first` with the index of each row's first call, followed by the number of calls.
std::vector<db::Call> RowLockBatches::calls_of(
    std::span<const FinishedJob> rows, std::vector<std::size_t>& first) const {
    std::vector<db::Call> calls;
    for (const auto& row : rows) {
        first.push_back(calls.size());
        for (auto& call : settlement_calls(queue_, row.held->content, row.settlement))
            calls.push_back(std::move(call));
    }
    first.push_back(calls.size());
    return calls;
}

// Returns one call for all rows, if they are several and each is a plain ack.
std::optional<db::Call> RowLockBatches::ack_all(std::span<const FinishedJob> rows) const {
    const auto& statement = queue_.plan.settlement.ack_locked;
    if (!statement || rows.size() < 2) return std::nullopt;
    std::vector<Id> ids;
    for (const auto& row : rows) {
        if (!acks_in_order(row) || custom_settlement(queue_, row.settlement) != nullptr)
            return std::nullopt;
        ids.push_back(row.held->content.id);
    }
    auto inputs = queue_.inputs();
    inputs.ids = queue_.dialect.list_of(ids);
    return query::bind(*statement, inputs);
}

// Settles all rows under one savepoint. On failure, bisects them, so that only the jobs that cause
// the error, and those behind them in a sequence, return to the queue.
void RowLockBatches::settle_rows(
    db::Connection& session, std::span<const FinishedJob> rows, Errors errors,
    LockWaitWarning& warning, bool is_part) {
    std::vector<std::size_t> first;
    const auto as_one = ack_all(rows);
    auto calls = as_one ? std::vector{*as_one} : calls_of(rows, first);
    if (calls.empty()) return;
    if (check_constraints_) calls.push_back(query::bind(*check_constraints_, {}));
    // A part must be sure of its savepoint, or its rollback would undo the part before it.
    if (is_part)
        session.savepoint();
    else
        calls.insert(calls.begin(), db::Connection::savepoint_call());
    const bool in_turn = are_in_turn(rows);
    const auto settled = db::capture_error([&] {
        if (!in_turn) throw out_of_turn_error();
        auto results = session.run(calls, {.lock_wait = &warning});
        if (as_one && results[is_part ? 0 : 1].affected != std::ssize(rows))
            throw out_of_turn_error();
        for (std::size_t i = 0; !as_one && i < rows.size(); ++i) {
            if (first[i] == first[i + 1]) continue;
            errors[i] = check(session, rows[i], results[first[i] + (is_part ? 0 : 1)]);
            if (errors[i] && rows.size() > 1 && acks_in_order(rows[i])) throw out_of_turn_error();
        }
        run_batch_effects(session, rows, errors, warning);
        return results;
    });
    if (!settled.error) {
        for (std::size_t i = 0; i < rows.size(); ++i) {
            if (!errors[i] && acks_in_order(rows[i])) ++rows[i].held->sequence->acked;
        }
        return;
    }
    if (in_turn && failure_of([&] { session.rollback_to_savepoint(); }))
        throw Error(*settled.error); // the error aborted the whole transaction
    if (rows.size() == 1) {
        errors[0] = settlement_error(
            queue_, *settled.error, rows[0].settlement.kind, rows[0].held->content.id);
        return;
    }
    const std::size_t half = rows.size() / 2;
    settle_rows(session, rows.first(half), errors.first(half), warning, true);
    settle_rows(session, rows.subspan(half), errors.subspan(half), warning, true);
}

std::optional<Error> RowLockBatches::check(
    db::Connection& session, const FinishedJob& row, const db::Result& changed) const {
    if (changed.affected > 0) return std::nullopt;
    const Id& id = row.held->content.id;
    return unchanged_error(
        queue_, row.settlement.kind, id, session.run(find_row_calls(queue_, row.held->content)));
}

} // namespace

std::unique_ptr<Claims> row_lock_claims(const ClaimContext& context) {
    if (context.queue.batch > 1) return std::make_unique<RowLockBatches>(context);
    return std::make_unique<RowLockClaims>(context);
}

} // namespace rowq::detail::claim
