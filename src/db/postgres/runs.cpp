// What a session runs: messages out up to a sync, answers in.
#include "db/postgres/connection.hpp"
#include "db/postgres/settings.hpp"
#include "db/postgres/values.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

namespace rowq::detail::db {

Results PostgresConnection::run(std::span<const Call> calls, Frame frame) {
    if (session_state_.active()) return session_state_.run_internal(calls, frame);
    return run_directly(calls, frame);
}

// A server with a custom dialect may not support the statements that isolate session state.
Result PostgresConnection::run_user(std::span<const Call> calls) {
    return shared_.dialect ? Connection::run_user(calls) : session_state_.run_user(calls);
}

Results PostgresConnection::run_directly(std::span<const Call> calls, Frame frame) {
    const bool was_in_transaction = in_transaction();
    frame = framed({calls, frame}, was_in_transaction);
    for (bool again = false;; again = true) {
        stale_ = false;
        try {
            return run_once(calls, frame);
        } catch (const Error&) {
            // Nothing of the run is left, so with the statements prepared anew it can go out once more.
            const bool repeat = stale_ && !was_in_transaction && !again;
            if (frame.commit || repeat) rollback();
            if (!repeat || !handle_) throw;
        }
    }
}

Results PostgresConnection::run_once(std::span<const Call> calls, Frame frame) {
    take_back();
    if (calls.empty() && !frame.begin && !frame.commit) return {};
    Deadline deadline = deadline_of(frame);
    statements_.begin_run();
    std::vector<const Query*> unknown;
    add_unknown(unknown, {calls, frame});
    learn(unknown, deadline, false, frame);
    if (frame.lock_wait != nullptr) deadline.restart();
    return receive(send_run({calls, frame}, deadline, in_transaction(), false));
}

std::pair<Ran, Ran> PostgresConnection::run_both(const Run& first, const Run& second) {
    if (session_state_.active()) return Connection::run_both(first, second);
    const Run one{first.calls, framed(first, in_transaction())};
    const bool stays_open = (one.frame.begin || in_transaction()) && !one.frame.commit;
    const Run other{second.calls, framed(second, stays_open)};
    std::pair<Ran, Ran> both;
    std::optional<Trip> sent;
    try {
        take_back();
        Deadline deadline = deadline_of(one.frame);
        statements_.begin_run();
        std::vector<const Query*> unknown;
        add_unknown(unknown, one);
        add_unknown(unknown, other);
        learn(unknown, deadline, false, {.lock_wait = one.frame.lock_wait});
        if (one.frame.lock_wait != nullptr) deadline.restart();
        sent = send_run(one, deadline, in_transaction(), true);
        Trip next = send_run(other, deadline, stays_open, false);
        both.first = received(*sent);
        if (amid_answers_) close(); // or they would be read as the second's
        if (one.frame.lock_wait != nullptr) next.deadline.restart();
        both.second = received(next);
    } catch (const Error& error) { // while sending
        both.second.error = error;
        auto details = error.details();
        details.outcome_unknown = sent && sent->commits;
        both.first.error = Error(error.code(), error.text(), std::move(details));
    }
    if (both.second.error) rollback();
    return both;
}

// What runs in a session that is shared needs a transaction around it to bring its settings.
Frame PostgresConnection::framed(const Run& run, bool in_transaction) const {
    Frame frame = run.frame;
    if (!shared_.pools_transactions() || in_transaction) return frame;
    if (!frame.begin && !run.calls.empty()) frame.begin = frame.commit = true;
    if (!frame.limits.isolation) frame.limits.isolation = Isolation::read_committed;
    return frame;
}

Deadline PostgresConnection::deadline_of(const Frame& frame) const {
    return deadline_after(std::min(frame.limits.answer, shared_.statement_timeout), shared_.cutoff);
}

// The sync already makes a transaction of what stands before it; several calls may still expect to be in an explicit one. A server that is not PostgreSQL may
// not know set_config().
bool PostgresConnection::is_made_by_sync(const Run& run) const {
    const auto& [begin, commit, limits, lock_wait] = run.frame;
    return begin && commit && run.calls.size() <= 1 && !limits.isolation &&
           (limits.lock.count() == 0 || !shared_.dialect);
}

// For the transaction that the sync makes, in which SET LOCAL would warn. Returns how many statements that took.
std::size_t PostgresConnection::limit_locks(std::chrono::milliseconds limit) {
    if (limit.count() == 0) return 0;
    send(fmt::format("VALUES (set_config('lock_timeout', '{}', true))", limit.count()).c_str());
    return 1;
}

// A server-side timeout would abort the transaction and release its row locks. Disables both until
// the transaction ends; the first result column says whether one was set. Returns the number of
// statements sent.
std::size_t PostgresConnection::suspend_server_timeouts(const Frame& frame) {
    if (frame.lock_wait == nullptr || shared_.dialect) return 0;
    send("VALUES (current_setting('lock_timeout') <> '0' OR "
         "current_setting('statement_timeout') <> '0', "
         "set_config('lock_timeout', '0', true), set_config('statement_timeout', '0', true))");
    return 1;
}

// All statements are known.
PostgresConnection::Trip PostgresConnection::send_run(
    const Run& run, Deadline deadline, bool in_transaction, bool followed) {
    Frame frame = run.frame;
    const bool by_sync = is_made_by_sync(run);
    if (by_sync) frame.begin = frame.commit = false;
    const bool implied = !frame.begin && !in_transaction;
    parameters_.clear();
    for (const Call& call : run.calls)
        parameters_.add(call.parameters, statements_.find(*call.query)->parameters);

    Trip trip;
    trip.deadline = deadline;
    if (frame.begin) trip.before_calls = begin(frame.limits);
    if (by_sync) trip.before_calls = limit_locks(frame.limits.lock);
    trip.lock_wait = frame.lock_wait;
    // In a transaction that stays open, a handler may have set timeouts of its own.
    if (has_server_timeouts_.value_or(true) || !run.frame.commit)
        trip.before_calls += suspend_server_timeouts(frame);
    std::size_t sent_parameters = 0;
    for (const Call& call : run.calls) {
        send(*statements_.find(*call.query), call, parameters_.from(sent_parameters));
        sent_parameters += call.parameters.size();
    }
    if (frame.commit) send_verb(commit_verb());
    trip.before_commit = trip.before_calls + run.calls.size();
    trip.steps = trip.before_commit + (frame.commit ? 1 : 0);
    trip.ends_by_commit = frame.commit;
    trip.commits = (frame.commit || implied) && !ended_; // the dead commit nothing
    trip.syncs = !followed || !frame.commit;             // what COMMIT has ended needs none
    if (trip.syncs) sync(trip);
    return trip;
}

Results PostgresConnection::receive(const Trip& trip) {
    Results results;
    for (std::size_t i = trip.before_calls; i < trip.before_commit; ++i) results.push_back({});
    bool committed = false;
    const auto read = [&](std::size_t step, const PgAnswer& answer) {
        if (session_state_.active()) session_state_.note_command_tag(PQcmdStatus(answer.get()));
        if (step == trip.before_commit)
            committed = std::string_view(PQcmdStatus(answer.get())) == "COMMIT";
        else if (step >= trip.before_calls)
            read_result(answer.get(), results[step - trip.before_calls]);
    };
    read_answers(trip, std::ref(read)); // a copy would be one on the heap
    if (trip.ends_by_commit && !committed)
        throw Error(
            ErrorCode::database,
            "PostgreSQL rolled the transaction back instead of committing it: an earlier statement had "
            "failed");
    return results;
}

Ran PostgresConnection::received(const Trip& trip) {
    return ran([&] {
        if (!handle_) throw ended("broke");
        return receive(trip);
    });
}

// Returns how many statements that took.
std::size_t PostgresConnection::begin(const Limits& limits) {
    const Query& verb = begin_verb(limits.isolation);
    std::vector<std::string> settings;
    if (shared_.pools_transactions()) settings.push_back(transaction_settings());
    if (limits.lock.count() > 0)
        settings.push_back(fmt::format("SET LOCAL lock_timeout = {}", limits.lock.count()));
    if (settings.empty()) return send_verb(verb), 1;
    send(verb.text().c_str());
    for (const auto& setting : settings)
        send((shared_.dialect ? shared_.dialect->statement(setting) : setting).c_str());
    return 1 + settings.size();
}

} // namespace rowq::detail::db
