// Prepares and pipelines statements on one PostgreSQL connection.
#include "core/storage/db/postgres/connection.hpp"

#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/platform/socket_options.hpp"
#include "core/storage/db/postgres/error.hpp"
#include "core/storage/db/postgres/lock_monitor.hpp"
#include "core/storage/db/postgres/result_decoding.hpp"
#include "core/storage/db/postgres/session_settings.hpp"

#include <fmt/format.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <functional>
#include <random>
#include <utility>

namespace rowq::detail::db {

namespace {

// True if an integer is too large for the type that its parameter was prepared with. The column may
// have been widened since.
bool exceeds_prepared_types(std::span<const Value> values, const std::vector<Oid>& types) {
    for (std::size_t i = 0; i < std::min(values.size(), types.size()); ++i) {
        const auto* number = std::get_if<std::int64_t>(&values[i]);
        if (number == nullptr) continue;
        if (types[i] == pg::int2 && !std::in_range<std::int16_t>(*number)) return true;
        if (types[i] == pg::int4 && !std::in_range<std::int32_t>(*number)) return true;
    }
    return false;
}

// Whether the server is a primary whose transactions are writable by default. Always false before
// PostgreSQL 14, which does not report these parameters.
bool reports_writable(const PGconn* connection) {
    const auto is_off = [&](const char* name) {
        const char* const value = PQparameterStatus(connection, name);
        return value != nullptr && std::string_view(value) == "off";
    };
    return is_off("in_hot_standby") && is_off("default_transaction_read_only");
}

const Query& begin_query(std::optional<Isolation> isolation) {
    static const auto& plain = never_destroyed<Query>("BEGIN");
    static const auto& levels = never_destroyed<std::array<Query, 4>>(std::array{
        Query{"BEGIN ISOLATION LEVEL READ UNCOMMITTED"},
        Query{"BEGIN ISOLATION LEVEL READ COMMITTED"},
        Query{"BEGIN ISOLATION LEVEL REPEATABLE READ"},
        Query{"BEGIN ISOLATION LEVEL SERIALIZABLE"}});
    return isolation ? levels.at(static_cast<std::size_t>(*isolation)) : plain;
}

bool has_local_settings(const Frame& frame) {
    return frame.begin && frame.commit &&
           (frame.limits.lock.count() != 0 || frame.limits.may_be_lost);
}

const Query& commit_query() {
    static const auto& verb = never_destroyed<Query>("COMMIT");
    return verb;
}

} // namespace

PgStatementCache::PgStatementCache(const PgShared& shared) : shared_(shared) {
    std::random_device random;
    prefix_ = fmt::format("rowq_{:08x}{:08x}_", random(), random());
}

void PgStatementCache::require(const Query& query, std::span<const Value> values) {
    const auto* prepared = find(query);
    if (prepared != nullptr && !exceeds_prepared_types(values, prepared->parameters)) return;
    if (std::ranges::any_of(missing_, [&](const auto& one) { return *one.first == query; })) return;
    missing_.emplace_back(
        &query, shared_.pools_transactions() ? "" : prefix_ + std::to_string(++last_number_));
}

void PgStatementCache::send_deallocations(PgPipeline& pipeline) {
    if (deallocate_all_) pipeline.execute("DEALLOCATE ALL");
    for (const auto& evicted : cache_.make_room(missing_.size())) {
        if (!evicted.name.empty()) pipeline.execute(("DEALLOCATE " + evicted.name).c_str());
    }
}

void PgStatementCache::send_prepares(PgPipeline& pipeline) {
    for (const auto& [query, name] : missing_) {
        pipeline.prepare(name, query->text());
        pipeline.describe(name);
    }
}

void PgStatementCache::store(std::span<const PgResult> results) {
    deallocate_all_ = false;
    for (std::size_t i = 0; i < missing_.size(); ++i) {
        const PGresult& description = *results[2 * i + 1];
        bool binary = true;
        for (int column = 0; column < PQnfields(&description); ++column)
            binary = binary && reads_binary(PQftype(&description, column));
        cache_.add(*missing_[i].first, {missing_[i].second, parameter_types(description), binary});
    }
}

PostgresConnection::PostgresConnection(PgHandle handle, PgShared& shared)
    : shared_(shared), handle_(std::move(handle)) {
    const auto on_notice = [](void* ended, const PGresult* notice) {
        const char* severity = PQresultErrorField(notice, PG_DIAG_SEVERITY_NONLOCALIZED);
        const std::string_view text = severity == nullptr ? "" : severity;
        if (text == "FATAL" || text == "PANIC") *static_cast<bool*>(ended) = true;
    };
    PQsetNoticeReceiver(handle_.get(), on_notice, &ended_);
}

Results PostgresConnection::run(std::span<const Call> calls, Frame frame) {
    if (frame.optional != nullptr) {
        auto ran = run_with_optional({calls, frame}, nullptr).first;
        if (ran.error) throw Error(*ran.error);
        return std::move(ran.results);
    }
    if (session_state_.active()) return session_state_.run_internal(calls, frame);
    return run_directly(calls, frame);
}

Result PostgresConnection::run_user(std::span<const Call> calls) {
    return session_state_.run_user(calls);
}

Results PostgresConnection::run_directly(std::span<const Call> calls, Frame frame) {
    const bool was_in_transaction = in_transaction();
    frame = effective_frame({calls, frame}, was_in_transaction);
    for (bool again = false;; again = true) {
        stale_ = false;
        try {
            restore_pipeline_mode();
            if (calls.empty() && !frame.begin && !frame.commit) return {};
            const Deadline deadline = prepare_runs({Run{calls, frame}});
            SentRun sent = send_run({calls, frame}, deadline, in_transaction(), false);
            return receive(sent);
        } catch (const Error&) {
            // Retry once if a prepared statement was stale. That is safe if no transaction was open
            // before, because the rollback then undoes only this run.
            const bool repeat = stale_ && !was_in_transaction && !again;
            if ((frame.commit && frame.optional == nullptr) || repeat) rollback();
            if (!repeat || !handle_) throw;
        }
    }
}

std::pair<RunResult, RunResult> PostgresConnection::run_both(const Run& first, const Run& second) {
    if (first.frame.optional != nullptr) return run_with_optional(first, &second);
    if (session_state_.active()) return Connection::run_both(first, second);
    auto both = run_both_directly(first, second);
    if (both.second.error) rollback();
    return both;
}

std::pair<RunResult, RunResult> PostgresConnection::run_both_directly(
    const Run& first, const Run& second) {
    const Run one{first.calls, effective_frame(first, in_transaction())};
    const bool stays_open = (one.frame.begin || in_transaction()) && !one.frame.commit;
    const Run other{second.calls, effective_frame(second, stays_open)};
    std::pair<RunResult, RunResult> both;
    std::optional<SentRun> sent;
    try {
        restore_pipeline_mode();
        const Deadline deadline = prepare_runs({one, other});
        sent = send_run(one, deadline, in_transaction(), true);
        SentRun next = send_run(other, deadline, stays_open, false);
        both.first = capture_error([&] { return receive(*sent); });
        // Unread results of the first run would be mistaken for those of the second.
        if (reading_) close();
        if (one.frame.lock_wait != nullptr) next.deadline.restart();
        both.second = capture_error([&] { return receive(next); });
    } catch (const Error& error) { // preparing or sending failed
        both.second.error = error;
        auto details = error.details();
        details.outcome_unknown = sent && sent->commits;
        both.first.error = Error(error.code(), error.text(), std::move(details));
    }
    return both;
}

// Behind a transaction pooler, wraps the run in a transaction, so that rowq's settings can be
// applied locally to it.
Frame PostgresConnection::effective_frame(const Run& run, bool in_transaction) const {
    Frame frame = run.frame;
    if (!shared_.pools_transactions() || in_transaction) return frame;
    if (!frame.begin && !run.calls.empty()) frame.begin = frame.commit = true;
    if (!frame.limits.isolation) frame.limits.isolation = Isolation::read_committed;
    return frame;
}

Deadline PostgresConnection::deadline_of(const Frame& frame) const {
    return deadline_after(
        std::min(frame.limits.response, shared_.statement_timeout), shared_.shutdown);
}

// Prepares the statements that the runs need, and returns the deadline for executing them.
Deadline PostgresConnection::prepare_runs(std::initializer_list<Run> runs) {
    const Frame& first = runs.begin()->frame;
    Deadline deadline = deadline_of(first);
    statements_.begin_run();
    for (const auto& [calls, frame] : runs) {
        for (const Call& call : calls) statements_.require(*call.query, call.parameters);
        if (frame.begin) statements_.require(begin_query(frame.limits.isolation));
        if (frame.commit) statements_.require(commit_query());
        if (has_local_settings(frame)) statements_.require(local_settings_query());
    }
    const auto calls = runs.begin()->calls;
    prepare_missing(
        deadline, runs.size() == 1 ? first : Frame{.lock_wait = first.lock_wait}, false,
        !calls.empty() && calls.front().query == savepoint_call().query);
    if (first.lock_wait != nullptr) deadline.restart();
    return deadline;
}

// A run that begins with a savepoint expects a rollback to it to undo any error and any lock, also those of preparing.
void PostgresConnection::prepare_missing(
    Deadline deadline, const Frame& frame, bool preparing, bool has_savepoint) {
    if (!statements_.has_missing()) return;
    // Preparing also takes table locks. An open transaction has its lock timeout already, and the
    // COMMIT below would end it.
    const bool limits_locks = frame.limits.lock.count() > 0 && !in_transaction();
    const bool sets_savepoint = has_savepoint && in_transaction();
    SentRun sent{PgPipeline(handle_.get()), deadline, frame.lock_wait};
    const bool suspended = suspend_server_timeouts(sent);
    statements_.send_deallocations(sent.pipeline);
    if (limits_locks)
        send_begin(sent.pipeline, {.lock = frame.limits.lock});
    else if (shared_.pools_transactions() && !in_transaction()) // parsing depends on the settings
        sent.pipeline.execute(transaction_settings().c_str());
    if (sets_savepoint) sent.pipeline.execute("SAVEPOINT rowq_work");
    const std::size_t first = sent.pipeline.steps();
    statements_.send_prepares(sent.pipeline);
    if (sets_savepoint) {
        sent.pipeline.execute("ROLLBACK TO SAVEPOINT rowq_work");
        sent.pipeline.execute("RELEASE SAVEPOINT rowq_work");
    }
    if (limits_locks) sent.pipeline.execute("COMMIT");
    finish_sending(sent);
    std::vector<PgResult> responses(sent.pipeline.steps());
    read_results(
        sent,
        [&](std::size_t step, PgResult response) { responses.at(step) = std::move(response); },
        preparing);
    if (suspended && !has_server_timeouts_.value_or(false))
        has_server_timeouts_ = *PQgetvalue(responses.front().get(), 0, 0) == 't';
    statements_.store(std::span(responses).subspan(first));
}

// For statements that must wait for locks indefinitely, disables lock_timeout and statement_timeout
// until the transaction ends: either would abort it and release its row locks. The first result
// column says whether one was set. Returns false if nothing was sent.
bool PostgresConnection::suspend_server_timeouts(SentRun& sent) const {
    if (sent.lock_wait == nullptr) return false;
    sent.pipeline.execute(
        "VALUES (current_setting('lock_timeout') <> '0' OR "
        "current_setting('statement_timeout') <> '0', "
        "set_config('lock_timeout', '0', true), set_config('statement_timeout', '0', true))");
    return true;
}

// Sends a run whose statements have all been prepared already. `followed` means that another run
// is sent in the same round trip.
PostgresConnection::SentRun PostgresConnection::send_run(
    const Run& run, Deadline deadline, bool in_transaction, bool followed) {
    Frame frame = run.frame;
    const auto lock_timeout = frame.limits.lock.count();
    // Omit BEGIN and COMMIT if possible, because everything before a pipeline Sync
    // forms an implicit transaction. Citus needs the block, or a data node would get no settings, and
    // could commit a statement that is then reported as failed.
    const bool implicit_transaction =
        frame.begin && frame.commit && !frame.limits.isolation && !shared_.has_citus &&
        (run.calls.size() <= 1 ||
         (!followed && std::ranges::all_of(run.calls, only_reads_or_writes_rows)));
    if (implicit_transaction) frame.begin = frame.commit = false;
    const bool implied = !frame.begin && !in_transaction;
    const bool commits_asynchronously =
        run.frame.commit && frame.limits.may_be_lost && shared_.commits_asynchronously();
    Parameters settings;
    parameters_.clear();
    if (implicit_transaction && has_local_settings(run.frame)) {
        settings = std::vector<Value>{std::to_string(lock_timeout), commits_asynchronously};
        parameters_.add(settings, statements_.find(local_settings_query())->parameters);
    }
    for (const Call& call : run.calls)
        parameters_.add(call.parameters, statements_.find(*call.query)->parameters);

    SentRun sent{PgPipeline(handle_.get()), deadline, frame.lock_wait};
    if (frame.begin) send_begin(sent.pipeline, frame.limits);
    if (!settings.empty()) send_query(sent.pipeline, local_settings_query(), parameters_.from(0));
    if (commits_asynchronously && !implicit_transaction)
        sent.pipeline.execute("SET LOCAL synchronous_commit = off");
    // Also disable server timeouts if the transaction stays open: a handler may have set its own.
    if (has_server_timeouts_.value_or(true) || !run.frame.commit)
        sent.suspends_timeouts = suspend_server_timeouts(sent);
    sent.before_calls = sent.pipeline.steps();
    std::size_t sent_parameters = settings.size();
    for (const Call& call : run.calls) {
        send_query(sent.pipeline, *call.query, parameters_.from(sent_parameters));
        sent_parameters += call.parameters.size();
    }
    sent.before_commit = sent.pipeline.steps();
    if (frame.commit)
        send_query(sent.pipeline, commit_query());
    else if (!implied) // after the calls, which may reset the settings of a handler
        send_idle_timeout(sent.pipeline, frame.limits.idle);
    sent.names_columns = !run.calls.empty() && run.calls.back().from_user;
    sent.ends_by_commit = frame.commit;
    // A session that has already ended cannot commit.
    sent.commits = (frame.commit || implied) && !ended_;
    // Omit the Sync message if these statements end with COMMIT and more follow in this round trip.
    finish_sending(sent, !followed || !frame.commit);
    return sent;
}

// Sends BEGIN and the transaction's settings. All claims, renewals and batched settlements have a
// lock timeout, so Citus's data nodes get their planner settings along with it.
void PostgresConnection::send_begin(PgPipeline& pipeline, const RunOptions& limits) {
    const Query& begin = begin_query(limits.isolation);
    const auto lock_timeout = limits.lock.count();
    if (!shared_.pools_transactions() && lock_timeout <= 0) return send_query(pipeline, begin);
    pipeline.execute(begin.text().c_str());
    const auto apply = [&](const std::string& sql) { pipeline.execute(sql.c_str()); };
    if (shared_.pools_transactions()) apply(transaction_settings());
    if (lock_timeout <= 0) return;
    if (shared_.has_citus) std::ranges::for_each(data_node_settings(), apply);
    apply(fmt::format("SET LOCAL lock_timeout = {}", lock_timeout));
}

void PostgresConnection::send_idle_timeout(PgPipeline& pipeline, std::chrono::seconds timeout) {
    if (timeout.count() == 0) return;
    const auto sql =
        fmt::format("SET LOCAL idle_in_transaction_session_timeout = '{}s'", timeout.count());
    pipeline.execute(sql.c_str());
}

void PostgresConnection::send_query(
    PgPipeline& pipeline, const Query& query, const PgParameterArrays& values) {
    const PgStatement& statement = *statements_.find(query);
    if (!statement.name.empty() && !session_state_.distrusts_prepared())
        pipeline.execute_prepared(statement, values);
    else
        pipeline.execute(query.text().c_str(), statement, values);
}

void PostgresConnection::finish_sending(SentRun& sent, bool sync) {
    if (sent.pipeline.send_failed()) sent.commits = false; // neither COMMIT nor Sync was sent
    if (sent.pipeline.send_failed() || (sync && !sent.pipeline.sync())) fail_connection({}, sent);
}

Results PostgresConnection::receive(SentRun& sent) {
    if (!handle_)
        throw connection_error(shared_.url.name(), "was lost", {.outcome_unknown = sent.commits});
    Results results;
    for (std::size_t i = sent.before_calls; i < sent.before_commit; ++i) results.push_back({});
    bool committed = false;
    const auto read = [&](std::size_t step, const PgResult& response) {
        if (session_state_.active()) session_state_.note_command_tag(PQcmdStatus(response.get()));
        if (sent.suspends_timeouts && step + 1 == sent.before_calls && !has_server_timeouts_)
            has_server_timeouts_ = *PQgetvalue(response.get(), 0, 0) == 't';
        if (step == sent.before_commit)
            committed = std::string_view(PQcmdStatus(response.get())) == "COMMIT";
        else if (step >= sent.before_calls)
            read_result(response.get(), results[step - sent.before_calls]);
        if (!sent.names_columns || step + 1 != sent.before_commit) return;
        for (int i = 0; i < PQnfields(response.get()); ++i)
            results.back().column_names.emplace_back(PQfname(response.get(), i));
    };
    read_results(sent, std::ref(read)); // std::ref avoids a heap allocation
    if (sent.ends_by_commit && !committed)
        throw Error(
            ErrorCode::database,
            "PostgreSQL rolled the transaction back instead of committing it: an earlier "
            "statement had failed");
    return results;
}

void PostgresConnection::read_results(SentRun& sent, const OnResult& on_result, bool preparing) {
    reading_ = true;
    PgPipeline::IsBlocked is_blocked;
    if (sent.lock_wait != nullptr && shared_.lock_monitor != nullptr)
        is_blocked = [this, &sent] {
            if (!shared_.lock_monitor->waits_for_lock(PQbackendPID(handle_.get()))) return false;
            sent.lock_wait->blocked();
            return true;
        };
    const auto outcome = sent.pipeline.receive(sent.deadline, on_result, is_blocked);
    // The failure may be a timeout added by a server configuration reload, so assume there is one.
    if (outcome.failure && sent.lock_wait != nullptr) has_server_timeouts_ = true;
    reading_ = false;
    if (outcome.status != PipelineStatus::complete) fail_connection(outcome, sent);
    if (outcome.failure) fail_statement(*outcome.failure, preparing);
    if (outcome.skipped)
        throw Error(ErrorCode::database, "statement skipped because an earlier statement failed");
}

void PostgresConnection::fail_statement(const PGresult& failure, bool preparing) {
    const std::string state = sqlstate_of(failure);
    // Parameters keep the types that their columns had when the statement was prepared. After a
    // migration, that shows as "out of range", "datatype mismatch" or "no such operator".
    const bool outdated_types = state == "22003" || state == "42804" || state == "42883";
    stale_ = is_stale_statement(failure) || outdated_types;
    // Column types may have changed, so prepare the statements again before their next use.
    if (stale_ || state.starts_with("42") || state.starts_with("22")) statements_.clear();
    const Error error = statement_error(failure, preparing);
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

void PostgresConnection::fail_connection(const PipelineOutcome& outcome, const SentRun& sent) {
    close();
    auto details = outcome.details();
    details.outcome_unknown = sent.commits && !outcome.has_stopped_before(sent.before_commit);
    if (shared_.has_citus && outcome.failure && is_about_other_server(*outcome.failure))
        throw connection_error("a data node of " + shared_.url.name(), "failed", details);
    if (outcome.status != PipelineStatus::timed_out)
        throw connection_error(shared_.url.name(), "was lost", details);
    report_abandoned();
    details.cause = ErrorCause::timeout;
    const auto elapsed = std::chrono::steady_clock::now() - sent.deadline.since;
    const auto waited =
        std::min(shared_.statement_timeout, std::chrono::floor<std::chrono::milliseconds>(elapsed));
    throw connection_error(
        shared_.url.name(), fmt::format("timed out: no response within {} ms", waited.count()),
        details);
}

// Runs a statement unprepared, because preparing would fail in an aborted transaction.
void PostgresConnection::command(const char* text) {
    restore_pipeline_mode();
    SentRun sent{PgPipeline(handle_.get()), deadline_of({})};
    sent.pipeline.execute(text);
    finish_sending(sent);
    read_results(sent, [](std::size_t, const PgResult&) {});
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

std::span<const Query> PostgresConnection::planner_reset() const noexcept {
    static const auto& queries = never_destroyed<std::vector<Query>>(planner_reset_queries());
    return queries;
}

NativeSession PostgresConnection::native() {
    if (!handle_) throw connection_error(shared_.url.name(), "is already closed");
    session_state_.expose_native();
    native_in_use_ = true;
    PQexitPipelineMode(handle_.get()); // most libpq code does not expect pipeline mode
    return {library(), handle_.get()};
}

void PostgresConnection::restore_pipeline_mode() {
    if (!handle_) throw connection_error(shared_.url.name(), "is already closed");
    if (native_in_use_) PQsetnonblocking(handle_.get(), 1); // or timeouts would not work
    if (!std::exchange(native_in_use_, false) ||
        PQpipelineStatus(handle_.get()) != PQ_PIPELINE_OFF ||
        PQenterPipelineMode(handle_.get()) == 1)
        return;
    close();
    throw connection_error(
        shared_.url.name(),
        "was closed because a handler left unread results on its native handle");
}

void PostgresConnection::prepare(const Query& query) {
    restore_pipeline_mode();
    statements_.begin_run();
    statements_.require(query);
    prepare_missing(deadline_of({}), {}, true);
}

bool PostgresConnection::in_transaction() const noexcept {
    if (!handle_) return false;
    const auto status = PQtransactionStatus(handle_.get());
    return status == PQTRANS_INTRANS || status == PQTRANS_INERROR;
}

bool PostgresConnection::usable() const noexcept {
    // PQTRANS_ACTIVE means that an exception left results unread.
    if (!handle_ || ended_ || PQtransactionStatus(handle_.get()) == PQTRANS_ACTIVE) return false;
    pollfd state{PQsocket(handle_.get()), POLLIN | platform::peer_closed, 0};
    if (::poll(&state, 1, 0) == 0) return true;
    ended_ = (state.revents & ~POLLIN) != 0 || PQconsumeInput(handle_.get()) == 0;
    // Make libpq parse the input. A FATAL message reaches the notice receiver, which sets ended_.
    if (!ended_) static_cast<void>(PQisBusy(handle_.get()));
    return !ended_;
}

std::vector<Notification> PostgresConnection::notifications() {
    if (!usable()) {
        const auto error =
            connection_error(shared_.url.name(), "was lost while listening for notifications");
        throw Error(ErrorCode::listen, error.text(), error.details());
    }
    std::vector<Notification> arrived;
    while (PGnotify* const one = PQnotifies(handle_.get())) {
        const UniqueHandle<PGnotify, PQfreemem> owned(one);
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

} // namespace rowq::detail::db
