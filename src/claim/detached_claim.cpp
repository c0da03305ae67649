// Acks a job inside its handler's transaction.
#include "claim/detached_claim.hpp"

#include "claim/custom_statements.hpp"
#include "claim/session_claim.hpp"
#include "claim/settle/settlement.hpp"
#include "query/two_phase_commit.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace rowq::detail::claim {

namespace {

// On Citus, the handler's writes and the ack may be on different servers.
void tie_ack_to_writes(
    const Queue& queue, db::Connection& session, const Content& content, LockWaitWarning& warning) {
    if (!queue.table.bucketed()) return;
    const auto run = [&](const db::Call& call) {
        return std::move(session.run(std::span(&call, 1), {.lock_wait = &warning}).front());
    };
    query::require_two_phase_commit(run, {queue.dialect, queue.table}, content.bucket);
}

// Runs the ack without committing. Throws if it changes no row, as when the claim was lost.
void ack(
    const Queue& queue, db::Connection& session, const Content& content,
    const LeaseTable::Tokens& tokens, LockWaitWarning& warning) {
    const db::Frame frame{.lock_wait = &warning};
    const auto run = [&](const db::Call& call) {
        return std::move(session.run(std::span(&call, 1), frame).front());
    };
    const auto acked = [&](std::optional<Timestamp> token) {
        if (confirms_token(queue, {}))
            return settle_with_custom_sql(queue, content, {}, *token, run);
        return !changed_nothing(session.run(settlement_calls(queue, content, {}, token), frame));
    };
    if (tokens.empty() ? acked(std::nullopt) : std::any_of(tokens.begin(), tokens.end(), acked))
        return;
    // The transaction's snapshot would not show that another worker has taken the job.
    if (queue.database.pool() != nullptr && queue.table.isolation() > Isolation::read_committed)
        session.rollback();
    throw unchanged_error(
        queue, Outcome::Kind::ack, content.id, session.run(find_row_calls(queue, content)), tokens);
}

// Sends the acks in one round trip. Repeats those that changed nothing through ack(), which tries
// every token and explains a failure.
void ack_batch(
    const Queue& queue, db::Connection& session, std::span<const FinishedJob> jobs,
    std::span<const LeaseTable::Tokens> tokens, LockWaitWarning& warning) {
    std::vector<db::Call> calls;
    std::vector<std::size_t> first; // index of each job's first call
    for (std::size_t i = 0; i < jobs.size() && !confirms_token(queue, {}); ++i) {
        first.push_back(calls.size());
        const auto token = tokens[i].empty() ? std::nullopt : std::optional(tokens[i].front());
        for (auto& call : settlement_calls(queue, jobs[i].held->content, {}, token))
            calls.push_back(std::move(call));
    }
    const auto results =
        calls.empty() ? db::Results() : session.run(calls, {.lock_wait = &warning});
    for (std::size_t i = 0; i < jobs.size(); ++i) {
        if (results.empty() || results[first[i]].affected == 0)
            ack(queue, session, jobs[i].held->content, tokens[i], warning);
    }
}

void run_effects(
    db::Connection& session, std::span<const FinishedJob> jobs, LockWaitWarning& warning) {
    std::vector<db::Call> calls;
    for (const auto& job : jobs) calls = effect_calls(job.settlement.effects, std::move(calls));
    if (!calls.empty()) static_cast<void>(session.run(calls, {.lock_wait = &warning}));
}

// Releases a job of a batch that failed to commit, and returns the job's error. The job keeps its
// attempt unless it is known to have caused the failure.
Error release_from_batch(
    const Queue& queue, Claims& claims, ClaimedJob& held, const Error& cause, std::size_t size) {
    const Id& id = held.content.id;
    Error error = cause.job_id() == id ? cause : queue.located(batch_error(cause, size), id);
    const bool refund = error.code() == ErrorCode::batch_rolled_back ||
                        error.cause() == ErrorCause::conflict ||
                        error.cause() == ErrorCause::read_only;
    static_cast<void>(failure_of([&] { claims.release(held, refund); }));
    return error;
}

} // namespace

void DetachedClaim::open_transaction() {
    transaction = std::make_shared<db::HandlerTransaction>([this]() -> db::Connection& {
        if (queue_.database.file_locks() != nullptr) {
            before_write_lock();
            for (auto* other : sharing_) other->before_write_lock();
        }
        pooled_transaction = queue_.database.open_transaction(queue_.limits());
        return pooled_transaction->session();
    });
}

void DetachedClaim::share_transaction(ClaimedJob& other) {
    sharing_.push_back(&static_cast<DetachedClaim&>(other));
    ClaimedJob::share_transaction(other);
}

bool settle_with_writes(
    const Queue& queue, const ClaimCallbacks& callbacks, FinishedJob& finished,
    const LeaseTable::Tokens& tokens,
    const std::function<void(ClaimedJob&, bool unstarted)>& release) {
    auto& held = static_cast<DetachedClaim&>(*finished.held);
    if (!held.wrote()) return false;
    if (finished.settlement.kind != Outcome::Kind::ack || finished.settlement.unstarted) {
        held.pooled_transaction.reset();
        return false;
    }
    bool conflict = false;
    const auto failure = failure_of([&] {
        try {
            held.transaction->check_committable();
            LockWaitWarning warning(callbacks, held.content.id, event_name(Outcome::Kind::ack));
            auto& session = held.pooled_transaction->session();
            tie_ack_to_writes(queue, session, held.content, warning);
            ack(queue, session, held.content, tokens, warning);
            run_effects(session, {&finished, 1}, warning);
            held.pooled_transaction->commit();
        } catch (const Error& error) {
            conflict =
                error.cause() == ErrorCause::conflict || error.cause() == ErrorCause::read_only;
            if (error.job_id()) throw;
            throw settlement_error(queue, error, Outcome::Kind::ack, held.content.id);
        }
    });
    held.pooled_transaction.reset();
    if (failure) static_cast<void>(failure_of([&] { release(held, conflict); }));
    finished.held.reset();
    finished.owner->settled(failure);
    return true;
}

void settle_batch_with_writes(
    const Queue& queue, const ClaimCallbacks& callbacks, Claims& claims,
    std::vector<FinishedJob>& batch,
    const std::function<LeaseTable::Tokens(ClaimedJob&)>& tokens_of) {
    std::unique_ptr<db::PooledTransaction> open; // rolls back unless committed
    std::size_t size = 0;
    std::vector<FinishedJob> acked;
    for (auto& job : batch) {
        auto& held = static_cast<DetachedClaim&>(*job.held);
        if (held.pooled_transaction) {
            open = std::move(held.pooled_transaction);
            size = held.transaction_size();
        }
        if (acks_writes(job)) acked.push_back(std::move(job));
    }
    if (acked.empty()) return;
    std::erase_if(batch, [](const FinishedJob& job) { return !job.held; });
    const auto ran = db::capture_error([&] {
        if (acked.size() != size) throw incomplete_batch_error();
        acked.front().held->transaction->check_committable();
        std::vector<LeaseTable::Tokens> tokens;
        for (const auto& job : acked) tokens.push_back(tokens_of(*job.held));
        LockWaitWarning warning(callbacks, acked.front().held->content.id, "settling the batch");
        tie_ack_to_writes(queue, open->session(), acked.front().held->content, warning);
        ack_batch(queue, open->session(), acked, tokens, warning);
        run_effects(open->session(), acked, warning);
        open->commit();
        return db::Results();
    });
    open.reset();
    for (auto& job : acked) {
        std::exception_ptr failure;
        if (ran.error)
            failure = std::make_exception_ptr(
                release_from_batch(queue, claims, *job.held, *ran.error, size));
        if (!failure && job.held->sequence) ++job.held->sequence->acked;
        job.held.reset();
        job.owner->settled(failure);
    }
}

} // namespace rowq::detail::claim
