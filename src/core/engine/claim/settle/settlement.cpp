#include "core/engine/claim/settle/settlement.hpp"

#include "core/engine/claim/custom_statements.hpp"
#include "core/engine/claim/schema_tracker.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace rowq::detail::claim {

namespace {

// Returns no statements if releasing the lock is enough.
std::span<const sql::Statement> statements_for(const Queue& queue, const Settlement& settlement) {
    const auto& plan = queue.plan.settlement;
    if (settlement.change) return {settlement.change.get(), 1};
    if (const auto* custom = custom_settlement(queue, settlement)) return {custom, 1};
    if (settlement.unstarted)
        return settlement.kind == Outcome::Type::retry ? plan.release : plan.release_later;
    switch (settlement.kind) {
    case Outcome::Type::ack:
    case Outcome::Type::drop: return plan.ack;
    case Outcome::Type::retry: return plan.retry;
    case Outcome::Type::retry_after: return plan.retry_after;
    case Outcome::Type::dead_letter: return plan.dead_letter;
    case Outcome::Type::snooze: return plan.release_later;
    }
    return {};
}

} // namespace

std::string_view event_name(Outcome::Type kind) noexcept {
    return kind == Outcome::Type::dead_letter ? "dead letter" : to_string(kind);
}

void LockWaitWarning::blocked() {
    if (std::exchange(warned_, true) || !callbacks_.warning) return;
    callbacks_.warning(
        id_, std::string(action_) +
                 " is waiting for a lock held by another session and will continue "
                 "when the lock is released; look for long-running transactions");
}

SettlementCalls settlement_calls(
    const Queue& queue, const Content& content, const Settlement& settlement,
    std::optional<Timestamp> token) {
    if (settlement.kind == Outcome::Type::dead_letter) queue.schema->refresh_columns(queue);
    Inputs inputs = queue.inputs();
    if (queue.name.empty()) inputs.queue = content.queue;
    inputs.id = content.id;
    inputs.incarnation = content.incarnation;
    inputs.claimed_at = std::min(inputs.now, content.claimed_at);
    inputs.due_at = settlement.due_at;
    inputs.failure = settlement.failure.get();
    // If the claim took over an expired lease, a release restores one, as evidence of the crash.
    if (content.lease_expired) inputs.released_lease = inputs.now - queue.lease;
    if (token) inputs.token = *token;
    SettlementCalls calls;
    for (const auto& statement : statements_for(queue, settlement)) {
        calls.push_back(query::bind(statement, inputs));
        calls.back().completes_move = calls.size() > 1;
    }
    if (auto call = call_after_custom_settlement(queue, content, settlement))
        calls.push_back(std::move(*call));
    return calls;
}

Error settlement_error(const Queue& queue, const Error& error, Outcome::Type kind, const Id& id) {
    const std::string text = std::string(event_name(kind)) + " failed: " + error.text();
    return queue.located(Error(error.code(), text, error.details()), id);
}

bool acks_writes(const FinishedJob& job) {
    return job.settlement.kind == Outcome::Type::ack && !job.settlement.unstarted &&
           job.held->wrote();
}

Error batch_error(const Error& cause, std::size_t size) {
    auto details = cause.details();
    const auto culprit = std::exchange(details.job_id, std::nullopt);
    if (size == 1 || cause.outcome_unknown())
        return {cause.code(), "settling the batch failed: " + cause.text(), std::move(details)};
    std::string text = "the whole batch was rolled back and its jobs will be redelivered: ";
    if (culprit) text += "job " + rowq::to_string(*culprit) + ": ";
    return {ErrorCode::batch_rolled_back, text + cause.text(), std::move(details)};
}

Error incomplete_batch_error() {
    return {ErrorCode::batch_rolled_back, "one of its jobs was released when the broker stopped"};
}

bool changed_nothing(const db::Results& results) noexcept {
    return !results.empty() && results.front().affected == 0;
}

std::vector<db::Call> find_row_calls(const Queue& queue, const Content& job) {
    const Inputs inputs{.id = job.id, .incarnation = job.incarnation};
    return {query::bind(queue.plan.inspection.find_row, inputs)};
}

Error unchanged_error(
    const Queue& queue, Outcome::Type kind, const Id& id, db::Results found_rows,
    std::span<const Timestamp> tokens) {
    const bool lease = queue.table.strategy() == ClaimStrategy::lease;
    const auto error = [&](ErrorCode code, std::string_view why) {
        const std::string text = std::string(event_name(kind)).append(" changed nothing: ");
        return queue.located(Error(code, text + std::string(why)), id);
    };
    const bool has_incarnation =
        std::ranges::count(queue.plan.inspection.find_row.parameters, sql::Parameter::incarnation) >
        0;
    const auto lost = lease ? ErrorCode::lease_lost : ErrorCode::lock_lost;
    if (found_rows.front().rows() == 0)
        return error(
            lost,
            std::string("the row is gone; it was deleted or hidden after the claim, "
                        "for example by another worker that finished the job") +
                (has_incarnation ? ", or the row with this id now has another created_at" : ""));
    const auto row = read_claimed(queue.plan.inspection.find_row, found_rows.front(), 0);
    if (lease &&
        (!row.token || std::find(tokens.begin(), tokens.end(), *row.token) == tokens.end()))
        return error(
            lost, "the lease expired and another worker claimed the job, "
                  "or other SQL changed the row's locked_until column");
    return error(
        ErrorCode::database,
        "the row exists, but the database ignored the change; check for a policy, "
        "trigger, rule or view");
}

} // namespace rowq::detail::claim
