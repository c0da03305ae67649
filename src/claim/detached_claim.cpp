// Acks a job inside its handler's transaction.
#include "claim/detached_claim.hpp"

#include "claim/custom_statements.hpp"
#include "claim/session_claim.hpp"
#include "claim/settle/settlement.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace rowq::detail::claim {

namespace {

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
    throw unchanged_error(
        queue, Outcome::Kind::ack, content.id, session.run(find_row_calls(queue, content.id)),
        tokens);
}

} // namespace

void DetachedClaim::open_transaction() {
    transaction = std::make_shared<db::HandlerTransaction>([this]() -> db::Connection& {
        if (queue_.database.file_locks() != nullptr) before_write_lock();
        pooled_transaction = queue_.database.open_transaction(queue_.limits());
        return pooled_transaction->session();
    });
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
            ack(queue, held.pooled_transaction->session(), held.content, tokens, warning);
            held.pooled_transaction->commit();
        } catch (const Error& error) {
            conflict =
                error.cause() == ErrorCause::conflict || error.cause() == ErrorCause::read_only;
            if (error.row()) throw;
            throw settlement_error(queue, error, Outcome::Kind::ack, held.content.id);
        }
    });
    held.pooled_transaction.reset();
    if (failure) static_cast<void>(failure_of([&] { release(held, conflict); }));
    finished.held.reset();
    finished.owner->settled(failure);
    return true;
}

} // namespace rowq::detail::claim
