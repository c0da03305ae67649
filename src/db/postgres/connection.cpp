// Prepares and pipelines statements on one PostgreSQL connection.
#include "db/postgres/connection.hpp"

#include "db/postgres/error.hpp"
#include "db/postgres/lock_monitor.hpp"
#include "db/postgres/settings.hpp"
#include "db/postgres/types.hpp"
#include "db/postgres/values.hpp"

#include <fmt/format.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <functional>
#include <random>
#include <utility>

namespace rowq::detail::db {

namespace {

// Always false before PostgreSQL 14, which does not report these parameters.
bool reports_writable(const PGconn* connection) {
    const auto is_off = [&](const char* name) {
        const char* const value = PQparameterStatus(connection, name);
        return value != nullptr && std::string_view(value) == "off";
    };
    return is_off("in_hot_standby") && is_off("default_transaction_read_only");
}

std::string random_prefix() {
    std::random_device random;
    return fmt::format("rowq_{:08x}{:08x}_", random(), random());
}

// True if an integer is too large for the type that its parameter was prepared with. The column may
// have been widened since.
bool exceeds_prepared_types(const Parameters& values, const std::vector<Oid>& types) {
    for (std::size_t i = 0; i < std::min(values.size(), types.size()); ++i) {
        const auto* number = std::get_if<std::int64_t>(&values[i]);
        if (number == nullptr) continue;
        if (types[i] == pg::int2 && !std::in_range<std::int16_t>(*number)) return true;
        if (types[i] == pg::int4 && !std::in_range<std::int32_t>(*number)) return true;
    }
    return false;
}

} // namespace

const Query& PostgresConnection::begin_verb(std::optional<Isolation> isolation) {
    static const Query plain{"BEGIN"};
    static const std::array levels{
        Query{"BEGIN ISOLATION LEVEL READ UNCOMMITTED"},
        Query{"BEGIN ISOLATION LEVEL READ COMMITTED"},
        Query{"BEGIN ISOLATION LEVEL REPEATABLE READ"},
        Query{"BEGIN ISOLATION LEVEL SERIALIZABLE"}};
    return isolation ? levels.at(static_cast<std::size_t>(*isolation)) : plain;
}
const Query& PostgresConnection::commit_verb() {
    static const Query verb{"COMMIT"};
    return verb;
}

PostgresConnection::PostgresConnection(PgHandle handle, PgShared& shared)
    : shared_(shared), handle_(std::move(handle)), prefix_(random_prefix()) {
    PQsetNoticeReceiver(
        handle_.get(),
        [](void* self, const PGresult* notice) {
            static_cast<const PostgresConnection*>(self)->note(*notice);
        },
        this);
}

void PostgresConnection::add_unknown(std::vector<const Query*>& unknown, const Run& run) {
    const auto add = [&](const Query& query, const Parameters* values = nullptr) {
        const auto is_same = [&](const Query* known) { return *known == query; };
        const auto* prepared = statements_.find(query);
        const bool needed =
            prepared == nullptr ||
            (values != nullptr && exceeds_prepared_types(*values, prepared->parameters));
        if (needed && std::ranges::none_of(unknown, is_same)) unknown.push_back(&query);
    };
    for (const Call& call : run.calls) add(*call.query, &call.parameters);
    if (run.frame.begin) add(begin_verb(run.frame.limits.isolation));
    if (run.frame.commit) add(commit_verb());
}

// Prepares and describes statements on their first use on this connection. This costs an extra
// round trip, because the types are needed to encode parameters and to choose the result format.
void PostgresConnection::learn(
    std::span<const Query* const> queries, Deadline deadline, bool preparing, const Frame& frame) {
    if (queries.empty()) return;
    Trip trip;
    trip.deadline = deadline;
    trip.lock_wait = frame.lock_wait;
    const auto lock_limit = frame.limits.lock;
    const std::size_t suspended = suspend_server_timeouts(frame);
    const bool limits_locks = lock_limit.count() > 0; // preparing also takes table locks
    const std::size_t first = suspended + send_forgetting(queries.size()) +
                              (limits_locks ? begin({.lock = lock_limit}) : 0);
    trip.steps = first + queries.size() * 2 + (limits_locks ? 1 : 0);
    std::vector<std::string> names;
    for (const Query* query : queries) {
        names.push_back(shared_.pools_transactions() ? "" : prefix_ + std::to_string(++named_));
        std::string changed;
        const char* const text = shared_.written(*query, changed).c_str();
        sent(PQsendPrepare(handle_.get(), names.back().c_str(), text, 0, nullptr));
        sent(PQsendDescribePrepared(handle_.get(), names.back().c_str()));
    }
    if (limits_locks) send("COMMIT");
    sync(trip);
    std::vector<PgAnswer> answers(trip.steps);
    read_answers(
        trip, [&](std::size_t step, PgAnswer answer) { answers.at(step) = std::move(answer); },
        preparing);
    forgotten_ = false;
    if (suspended > 0 && !has_server_timeouts_.value_or(false))
        has_server_timeouts_ = *PQgetvalue(answers.front().get(), 0, 0) == 't';
    for (std::size_t i = 0; i < queries.size(); ++i)
        statements_.add(*queries[i], described(*answers[first + 2 * i + 1], std::move(names[i])));
}

// Deallocates discarded statements, and those evicted to make room for `coming` new ones. Returns
// the number of messages sent.
std::size_t PostgresConnection::send_forgetting(std::size_t coming) {
    std::size_t count = 0;
    const auto forget = [&](const std::string& what) {
        send(("DEALLOCATE " + what).c_str());
        ++count;
    };
    if (forgotten_) forget("ALL");
    for (const auto& old : statements_.make_room(coming)) {
        if (!old.name.empty()) forget(old.name);
    }
    return count;
}

PostgresConnection::Statement PostgresConnection::described(
    const PGresult& answer, std::string name) const {
    Statement statement;
    statement.name = std::move(name);
    for (int i = 0; i < PQnparams(&answer); ++i)
        statement.parameters.push_back(PQparamtype(&answer, i));
    for (int i = 0; i < PQnfields(&answer); ++i)
        statement.reads_binary = statement.reads_binary && reads_binary(PQftype(&answer, i));
    return statement;
}

void PostgresConnection::send(
    const Statement& statement, const Call& call, const PgLaidOut& parameters) {
    const int count = static_cast<int>(call.parameters.size());
    const int result_format = statement.reads_binary ? 1 : 0;
    std::string changed;
    if (statement.name.empty() || session_state_.distrusts_prepared())
        sent(PQsendQueryParams(
            handle_.get(), shared_.written(*call.query, changed).c_str(), count,
            statement.parameters.data(), parameters.values, parameters.lengths, parameters.formats,
            result_format));
    else
        sent(PQsendQueryPrepared(
            handle_.get(), statement.name.c_str(), count, parameters.values, parameters.lengths,
            parameters.formats, result_format));
}

void PostgresConnection::send_verb(const Query& verb) {
    send(*statements_.find(verb), {&verb, {}}, {});
}

void PostgresConnection::send(const char* text) {
    sent(PQsendQueryParams(handle_.get(), text, 0, nullptr, nullptr, nullptr, nullptr, 0));
}

// Throws if a PQsend function failed. No Sync has been sent yet, so nothing has been committed.
void PostgresConnection::sent(int accepted) {
    if (accepted == 1) return;
    close();
    throw ended("was lost");
}

void PostgresConnection::sync(const Trip& trip) {
    if (PQpipelineSync(handle_.get()) != 1) lose({}, trip);
}

void PostgresConnection::read_answers(const Trip& trip, const OnAnswer& on_answer, bool preparing) {
    amid_answers_ = true;
    Awaited awaited{trip.steps, trip.syncs};
    if (trip.lock_wait != nullptr && shared_.lock_monitor != nullptr)
        awaited.is_blocked = [this, &trip] {
            if (!shared_.lock_monitor->waits_for_lock(PQbackendPID(handle_.get()))) return false;
            trip.lock_wait->blocked();
            return true;
        };
    const auto collected = collect_answers(handle_.get(), awaited, trip.deadline, on_answer);
    // A configuration reload may have introduced a timeout.
    if (collected.failure && trip.lock_wait != nullptr) has_server_timeouts_ = true;
    amid_answers_ = false;
    if (collected.arrival != Arrival::complete) lose(collected, trip);
    if (collected.failure) refuse(collected, preparing);
    if (collected.skipped)
        throw Error(ErrorCode::database, "statement skipped because an earlier statement failed");
}

void PostgresConnection::refuse(const Collected& collected, bool preparing) {
    const PGresult& failure = *collected.failure;
    const std::string state = sqlstate_of(failure);
    // Parameters keep the types that their columns had when the statement was prepared. After a
    // migration, that shows as "out of range", "datatype mismatch" or "no such operator".
    const bool outdated_types = state == "22003" || state == "42804" || state == "42883";
    stale_ = is_stale_statement(failure) || outdated_types;
    // Column types may have changed, so prepare the statements again before their next use.
    if (stale_ || state.starts_with("42") || state.starts_with("22")) forget_statements();
    const Error error = preparing ? refused_text(failure) : refused(failure);
    if (error.cause() == ErrorCause::read_only && in_transaction() &&
        !shared_.pools_transactions() && reports_writable(handle_.get())) {
        // Not a failover: a handler has made its own transaction read-only.
        auto details = error.details();
        details.cause = ErrorCause::other;
        details.retryable = false;
        throw Error(error.code(), error.text(), std::move(details));
    }
    throw observed(error);
}

// Clears the statement cache. The server's copies are deallocated before the next prepare;
// otherwise a recurring error would fill the server's memory.
void PostgresConnection::forget_statements() {
    forgotten_ = !shared_.pools_transactions();
    statements_.clear();
}

// How long the round trip waited. Less than the statement timeout if the wait was cut short.
std::chrono::milliseconds PostgresConnection::waited_for(const Trip& trip) const {
    return std::min(
        shared_.statement_timeout, std::chrono::duration_cast<std::chrono::milliseconds>(
                                       std::chrono::steady_clock::now() - trip.deadline.since));
}

void PostgresConnection::lose(const Collected& collected, const Trip& trip) {
    close();
    const bool late = collected.arrival == Arrival::timed_out;
    auto error =
        late ? ended(fmt::format("timed out: no answer within {} ms", waited_for(trip).count()))
             : ended("was lost");
    auto details = error.details();
    bool may_have_committed = trip.commits;
    if (collected.failure) {
        details.server_text = server_text_of(*collected.failure);
        details.sqlstate = sqlstate_of(*collected.failure);
        // The server reported an error for an earlier statement, so it never reached the commit.
        if (!details.sqlstate.empty() && collected.step < trip.before_commit)
            may_have_committed = false;
    }
    details.outcome_unknown = may_have_committed;
    if (late) details.cause = ErrorCause::timeout;
    throw Error(error.code(), error.text(), std::move(details));
}

Error PostgresConnection::ended(std::string_view how) const {
    Error::Details details;
    details.connection_lost = true;
    details.retryable = true;
    return {
        ErrorCode::database, fmt::format("the connection to {} {}", shared_.name, how),
        std::move(details)};
}

// Runs a statement without preparing it, which would fail in an aborted transaction.
void PostgresConnection::command(const char* text) {
    take_back();
    Trip trip;
    trip.deadline = deadline_after(shared_.statement_timeout, shared_.cutoff);
    trip.steps = 1;
    send(text);
    sync(trip);
    read_answers(trip, [](std::size_t, const PgAnswer&) {});
}

void PostgresConnection::rollback() noexcept {
    if (!handle_) return;
    try {
        if (in_transaction()) command("ROLLBACK");
        session_state_.rolled_back();
    } catch (...) {
        close();
    }
}

void PostgresConnection::savepoint() { command("SAVEPOINT rowq_work"); }

void PostgresConnection::rollback_to_savepoint() {
    command("ROLLBACK TO SAVEPOINT rowq_work");
    session_state_.rolled_back_to_savepoint();
}

// A server with a custom dialect may not support the planner settings.
std::span<const Query> PostgresConnection::plan_as_usual() const noexcept {
    static const auto queries = usual_planner();
    if (shared_.dialect) return {};
    return queries;
}

NativeSession PostgresConnection::native() {
    if (!handle_) throw ended("is already closed");
    session_state_.lend_native();
    lent_ = true;
    PQexitPipelineMode(handle_.get()); // most libpq code does not expect pipeline mode
    return {library(), handle_.get()};
}

void PostgresConnection::take_back() {
    if (!handle_) throw ended("is already closed");
    if (lent_) PQsetnonblocking(handle_.get(), 1); // timeouts depend on it
    if (!std::exchange(lent_, false) || PQpipelineStatus(handle_.get()) != PQ_PIPELINE_OFF ||
        PQenterPipelineMode(handle_.get()) == 1)
        return;
    close();
    throw ended("was closed because its native handle had unread results");
}

void PostgresConnection::prepare(const Query& query) {
    take_back();
    statements_.begin_run();
    if (statements_.find(query) != nullptr) return;
    const Query* const one = &query;
    learn({&one, 1}, deadline_after(shared_.statement_timeout, shared_.cutoff), true);
}

bool PostgresConnection::in_transaction() const noexcept {
    if (!handle_) return false;
    const auto status = PQtransactionStatus(handle_.get());
    return status == PQTRANS_INTRANS || status == PQTRANS_INERROR;
}

bool PostgresConnection::usable() const noexcept {
    // PQTRANS_ACTIVE means that an exception left results unread.
    if (!handle_ || ended_ || PQtransactionStatus(handle_.get()) == PQTRANS_ACTIVE) return false;
    pollfd state{PQsocket(handle_.get()), POLLIN | POLLRDHUP, 0};
    if (::poll(&state, 1, 0) == 0) return true;
    ended_ = (state.revents & ~POLLIN) != 0 || PQconsumeInput(handle_.get()) == 0;
    // Make libpq parse the input. A FATAL message reaches note(), which sets ended_.
    if (!ended_) static_cast<void>(PQisBusy(handle_.get()));
    return !ended_;
}

void PostgresConnection::note(const PGresult& notice) const noexcept {
    const char* severity = PQresultErrorField(&notice, PG_DIAG_SEVERITY_NONLOCALIZED);
    const std::string_view text = severity == nullptr ? "" : severity;
    if (text == "FATAL" || text == "PANIC") ended_ = true;
}

std::vector<Notification> PostgresConnection::notifications() {
    if (!usable()) {
        const auto error = ended("was lost while listening for notifications");
        throw Error(ErrorCode::listen, error.text(), error.details());
    }
    std::vector<Notification> arrived;
    while (PGnotify* const one = PQnotifies(handle_.get())) {
        const std::unique_ptr<PGnotify, decltype(&PQfreemem)> owned(one, &PQfreemem);
        arrived.push_back({one->relname, one->extra});
    }
    return arrived;
}

int PostgresConnection::socket() const noexcept { return handle_ ? PQsocket(handle_.get()) : -1; }

void PostgresConnection::close() noexcept {
    if (!handle_) return;
    // Never wait for the server: it rolls back and releases locks when the socket closes.
    if (ended_ || PQtransactionStatus(handle_.get()) == PQTRANS_ACTIVE)
        ::shutdown(PQsocket(handle_.get()), SHUT_RDWR);
    handle_.reset();
}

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
            // Retry once if a prepared statement was stale. That is safe if no transaction was open
            // before, because the rollback then undoes only this run.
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
        // Unread results of the first run would be mistaken for those of the second.
        if (amid_answers_) close();
        if (one.frame.lock_wait != nullptr) next.deadline.restart();
        both.second = received(next);
    } catch (const Error& error) { // preparing or sending failed
        both.second.error = error;
        auto details = error.details();
        details.outcome_unknown = sent && sent->commits;
        both.first.error = Error(error.code(), error.text(), std::move(details));
    }
    if (both.second.error) rollback();
    return both;
}

// Behind a transaction pooler, wraps the run in a transaction, so that rowq's settings can be
// applied locally to it.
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

// Whether BEGIN and COMMIT can be omitted, because everything before a Sync forms an implicit
// transaction. Several calls may depend on an explicit one. A lock timeout needs set_config(),
// which a server with a custom dialect may lack.
bool PostgresConnection::is_made_by_sync(const Run& run) const {
    const auto& [begin, commit, limits, lock_wait] = run.frame;
    return begin && commit && run.calls.size() <= 1 && !limits.isolation &&
           (limits.lock.count() == 0 || !shared_.dialect);
}

// Sets lock_timeout for an implicit transaction, where SET LOCAL would cause a warning. Returns the
// number of statements sent.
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

// Sends a run whose statements have all been prepared by learn(). `followed` means that another run
// is sent in the same round trip.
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
    if (has_server_timeouts_.value_or(true) || !run.frame.commit) {
        trip.suspends_timeouts = suspend_server_timeouts(frame) > 0;
        if (trip.suspends_timeouts) ++trip.before_calls;
    }
    std::size_t sent_parameters = 0;
    for (const Call& call : run.calls) {
        send(*statements_.find(*call.query), call, parameters_.from(sent_parameters));
        sent_parameters += call.parameters.size();
    }
    if (frame.commit) send_verb(commit_verb());
    trip.before_commit = trip.before_calls + run.calls.size();
    trip.steps = trip.before_commit + (frame.commit ? 1 : 0);
    trip.names_columns = !run.calls.empty() && run.calls.back().from_user;
    trip.ends_by_commit = frame.commit;
    // A session that has already ended cannot commit.
    trip.commits = (frame.commit || implied) && !ended_;
    // After an explicit COMMIT, the next run's Sync is sufficient.
    trip.syncs = !followed || !frame.commit;
    if (trip.syncs) sync(trip);
    return trip;
}

Results PostgresConnection::receive(const Trip& trip) {
    Results results;
    for (std::size_t i = trip.before_calls; i < trip.before_commit; ++i) results.push_back({});
    bool committed = false;
    const auto read = [&](std::size_t step, const PgAnswer& answer) {
        if (session_state_.active()) session_state_.note_command_tag(PQcmdStatus(answer.get()));
        if (trip.suspends_timeouts && step + 1 == trip.before_calls && !has_server_timeouts_)
            has_server_timeouts_ = *PQgetvalue(answer.get(), 0, 0) == 't';
        if (step == trip.before_commit)
            committed = std::string_view(PQcmdStatus(answer.get())) == "COMMIT";
        else if (step >= trip.before_calls)
            read_result(answer.get(), results[step - trip.before_calls]);
        if (!trip.names_columns || step + 1 != trip.before_commit) return;
        for (int i = 0; i < PQnfields(answer.get()); ++i)
            results.back().column_names.emplace_back(PQfname(answer.get(), i));
    };
    read_answers(trip, std::ref(read)); // std::ref avoids a heap allocation
    if (trip.ends_by_commit && !committed)
        throw Error(
            ErrorCode::database,
            "PostgreSQL rolled the transaction back instead of committing it: an earlier statement had "
            "failed");
    return results;
}

Ran PostgresConnection::received(const Trip& trip) {
    return ran([&] {
        if (!handle_) throw ended("was lost");
        return receive(trip);
    });
}

// Sends BEGIN and the transaction's settings. Returns the number of statements sent.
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
