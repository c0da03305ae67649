// One transaction locks all rows of a batch while the handler runs, then commits their outcomes.
#include "claim/row_lock/row_locks.hpp"
#include "claim/session_claim.hpp"
#include "claim/settle/settlement.hpp"

#include <algorithm>
#include <exception>
#include <optional>
#include <span>
#include <utility>

namespace rowq::detail::claim {

namespace {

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
    std::vector<db::Call> calls;
    for (std::size_t i = 0; i < rows.size(); ++i) {
        if (!errors[i]) calls = effect_calls(rows[i].settlement.effects, std::move(calls));
    }
    if (!calls.empty()) static_cast<void>(session.run(calls, {.lock_wait = &warning}));
}

class RowLockBatches final : public SessionClaims {
public:
    using SessionClaims::SessionClaims;

    ClaimResult claim(const ClaimRequest& request) override;
    void settle_now(FinishedJob& finished) override;
    void settle_batch(std::vector<FinishedJob> batch, bool flush_now) override;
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
    void settle_rows(
        db::Connection& session, std::span<const FinishedJob> rows, Errors errors,
        LockWaitWarning& warning, bool is_part = false);
    [[nodiscard]] std::optional<Error> check(
        db::Connection& session, const FinishedJob& row, const db::Result& changed) const;

    RowLocks locks_{queue_, cursor_, group_cursor_};
    const std::optional<sql::Statement> check_constraints_{queue_.dialect.check_constraints()};
};

ClaimResult RowLockBatches::claim(const ClaimRequest& request) {
    const auto session = std::make_shared<BatchSession>();
    session->handler_takes_tx = queue_.handler_takes_tx;
    session->connection = acquire(request.stop);
    OrderedBatch batch;
    if (queue_.plan.sequences)
        batch = locks_.lock_in_order(*session->connection, request.scope, request.limit);
    auto rows = queue_.plan.sequences
                    ? RowLocks::Rows(std::move(batch.rows))
                    : locks_.lock(*session->connection, request.scope, request.limit).rows;
    if (!queue_.plan.sequences) batch.full = rows.size() >= request.limit;
    ClaimResult claimed;
    std::vector<std::pair<Id, std::shared_ptr<Cancellation>>> signals;
    for (auto& row : rows) {
        claimed.rows.push_back(std::make_unique<BatchClaim>(std::move(row.content), session));
        const auto& held = *claimed.rows.back();
        signals.emplace_back(held.content.id, held.signal);
    }
    if (!rows.empty())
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

void RowLockBatches::settle_batch(std::vector<FinishedJob> batch, bool) {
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
        return session->run({}, {.commit = true, .lock_wait = &warning});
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

// Settles all rows under one savepoint. On failure, bisects them, so that only the jobs that cause
// the error, and those behind them in a sequence, return to the queue.
void RowLockBatches::settle_rows(
    db::Connection& session, std::span<const FinishedJob> rows, Errors errors,
    LockWaitWarning& warning, bool is_part) {
    std::vector<std::size_t> first;
    auto calls = calls_of(rows, first);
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
        for (std::size_t i = 0; i < rows.size(); ++i) {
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

std::unique_ptr<Claims> row_lock_batches(const ClaimContext& context) {
    return std::make_unique<RowLockBatches>(context);
}

} // namespace rowq::detail::claim
