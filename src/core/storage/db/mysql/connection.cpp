// Runs statements on one MySQL or MariaDB connection, several per round trip where possible.
#include "core/storage/db/mysql/connection.hpp"

#include "core/foundation/platform/socket_options.hpp"
#include "core/storage/db/deadline.hpp"
#include "core/storage/db/mysql/error.hpp"
#include "core/storage/db/mysql/text_protocol.hpp"

#include <mysqld_error.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <thread>

namespace rowq::detail::db {

namespace {

// Named locks outlive the transaction, so they must be released explicitly.
constexpr std::string_view unlock_all = "DO RELEASE_ALL_LOCKS()";

// MySQL has no idle timeout for one transaction, so the one of mysql_session_setup() is restored after it.
constexpr std::string_view restore_idle_timeout = "SET SESSION wait_timeout = 31536000";

// Returns the statement that sets the isolation level of the next transaction only.
std::string_view isolation_statement(Isolation level) {
    constexpr std::array<std::string_view, 4> texts{
        "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED",
        "SET TRANSACTION ISOLATION LEVEL READ COMMITTED",
        "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ",
        "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE"};
    return texts.at(static_cast<std::size_t>(level));
}

bool moves_rows(const Run& run) {
    return std::ranges::any_of(run.calls, [](const Call& call) { return call.completes_move; });
}

// Whether the statements rely on the server's lock timeout, so rowq must not time out before it.
bool expects_lock_timeout(const Frame& frame) {
    return frame.lock_wait != nullptr ||
           (frame.limits.lock.count() > 0 && frame.limits.response == RunOptions().response);
}

bool retries_lock_wait(const Frame& frame, const Error& error) {
    return frame.lock_wait != nullptr && error.cause() == ErrorCause::lock_not_available;
}

} // namespace

// Runs `work` with a timeout, after which the socket is shut down.
template <class Work>
auto MysqlConnection::with_timeout(
    std::chrono::milliseconds limit, const Work& work, bool waits_for_locks) {
    limit_ = waits_for_locks ? lock_timeouts_.response_timeout()
                             : std::min(limit, shared_.statement_timeout);
    timeout_.emplace(
        shared_.watchdog, socket(),
        std::chrono::steady_clock::now() + std::min(limit_, max_timeout));
    struct Reset {
        std::optional<SocketWatchdog::Timeout>& entry;
        ~Reset() { entry.reset(); }
    } const reset{timeout_};
    return work();
}

Results MysqlConnection::run(std::span<const Call> calls, Frame frame) {
    if (frame.optional != nullptr) frame = send_optional(frame);
    const bool resumes = is_open();
    try {
        return run_once(calls, frame);
    } catch (const Error& error) {
        if (!retries_lock_wait(frame, error) || !fit_one_message(calls)) throw;
        return retry_while_locked({calls, frame}, resumes, error);
    }
}

// Most errors undo only their statement. No error reports the transaction's status, so a no-op asks for it.
// With an observer, a wait for a row ends after a second. The statements must limit their waits for tables.
std::optional<Error> MysqlConnection::try_writes(std::span<const Call> calls, Frame frame) {
    struct : LockWaitObserver {
        void blocked() override {}
    } unobserved;
    frame.lock_wait = &unobserved;
    auto error = capture_error([&] { return run_once(calls, frame); }).error;
    if (!error) return std::nullopt;
    if (usable()) with_timeout([&] { command("DO 0", false); });
    if (!is_open()) throw Error(*error);
    return error;
}

// Retries statements for as long as they hit the lock timeout, which undoes only the blocked
// statement. With `resumes` (the transaction was already open), continues at that statement and
// keeps its row locks. Otherwise rolls back and starts over.
Results MysqlConnection::retry_while_locked(const Run& blocked, bool resumes, Error error) try {
    Frame frame = blocked.frame;
    if (resumes) frame.commit = false; // check_moves() needs the results of all calls first
    Results results;
    for (;;) {
        if (resumes) {
            for (auto& result : completed_) results.push_back(std::move(result));
            // Refresh the transaction status with a no-op: errors do not report it, and with
            // innodb_rollback_on_timeout the server has rolled the transaction back.
            with_timeout([&] { command("DO 0"); });
            if (!is_open()) throw Error(error);
        } else {
            rollback();
        }
        frame.lock_wait->blocked();
        std::this_thread::sleep_for(std::chrono::milliseconds(20)); // custom SQL may use NOWAIT
        auto remaining =
            capture_error([&] { return run_once(blocked.calls.subspan(results.size()), frame); });
        for (auto& result : remaining.results) results.push_back(std::move(result));
        if (!remaining.error) break;
        error = std::move(*remaining.error);
        if (!retries_lock_wait(frame, error)) throw Error(error);
    }
    check_moves(blocked.calls, results);
    if (resumes && blocked.frame.commit) static_cast<void>(run_once({}, {.commit = true}));
    return results;
} catch (const Error&) {
    if (blocked.frame.commit) rollback();
    throw;
}

Results MysqlConnection::run_once(std::span<const Call> calls, Frame frame) {
    check_connected();
    if (calls.empty() && !frame.begin && !frame.commit) return {};
    if (session_state_.active()) suspend_session_state({calls, frame});
    if (!fit_one_message(calls)) return run_one_by_one(calls, frame);
    const bool was_in_transaction = is_open();
    // Moving a row to another table requires checking the row counts before COMMIT is sent.
    const bool late_commit = frame.commit && moves_rows({calls, frame});
    try {
        return with_timeout(
            frame.limits.response,
            [&] {
                start_message();
                bool open = was_in_transaction;
                Frame sent = frame;
                if (late_commit) sent.commit = false;
                const RunLayout layout = append_run({calls, sent}, open);
                send();
                auto results = receive(layout);
                if (busy_) {
                    close(); // the extra results would be mistaken for those of later statements
                    throw Error(
                        ErrorCode::schema, "the SQL text must contain exactly one statement",
                        {.connection_lost = true});
                }
                check_moves(calls, results);
                if (late_commit) {
                    command("COMMIT");
                    clean_up_after_transaction();
                }
                return results;
            },
            expects_lock_timeout(frame));
    } catch (const Error& error) {
        lock_timeouts_.invalidate();
        if (retries_lock_wait(frame, error)) throw;
        if (frame.commit || !(frame.begin || was_in_transaction)) rollback();
        throw;
    }
}

std::pair<RunResult, RunResult> MysqlConnection::run_both(const Run& first, const Run& second) {
    if (first.frame.optional != nullptr) try {
            return run_both({first.calls, send_optional(first.frame)}, second);
        } catch (const Error& error) {
            return {{{}, error}, {{}, error}};
        }
    if (!handle_ || moves_rows(first) || moves_rows(second) || session_state_.active())
        return Connection::run_both(first, second);
    std::pair<RunResult, RunResult> both;
    const bool resumes = is_open();
    try {
        with_timeout(
            first.frame.limits.response,
            [&] {
                start_message();
                bool open = is_open();
                const RunLayout before = append_run(first, open);
                const RunLayout after = append_run(second, open, true);
                send();
                both.first = capture_error([&] { return receive(before); });
                if (!both.first.error) both.second = capture_error([&] { return receive(after); });
            },
            first.frame.lock_wait != nullptr);
    } catch (const Error& error) { // building the message failed
        both.first.error = error;
    }
    if (both.first.error && retries_lock_wait(first.frame, *both.first.error)) {
        lock_timeouts_.invalidate();
        both.first =
            capture_error([&] { return retry_while_locked(first, resumes, *both.first.error); });
        if (!both.first.error) both.second = try_run(second);
    }
    if (both.first.error)
        both.second.error = Error(
            both.first.error->code(), "statement skipped because an earlier statement failed",
            both.first.error->details());
    if (both.second.error) {
        lock_timeouts_.invalidate();
        rollback();
    }
    return both;
}

// Appends the run's statements to message_, and updates `in_transaction` to the state after the
// run.
MysqlConnection::RunLayout MysqlConnection::append_run(
    const Run& run, bool& in_transaction, bool follows) {
    RunLayout layout;
    layout.calls = run.calls;
    bool begin = run.frame.begin;
    bool commit = run.frame.commit;
    // With autocommit, a single statement is already a transaction.
    if (run.calls.size() == 1 && begin && commit) begin = commit = false;
    if (run.calls.size() > 1 && !begin && !commit && !in_transaction) begin = commit = true;
    const auto add_setup = [&](std::string_view statement) {
        add(statement);
        ++layout.before;
    };
    Frame timed = run.frame; // no transaction inherits the timeouts of an earlier one
    timed.begin |= begin;
    if (const auto statement = lock_timeouts_.update(timed, follows)) add_setup(*statement);
    if (run.frame.begin && run.frame.limits.isolation)
        add_setup(isolation_statement(*run.frame.limits.isolation));
    if (begin) add_setup("START TRANSACTION");
    const bool stays_open = (in_transaction || begin) && !commit;
    const bool waits_for_client = stays_open || (begin && one_at_a_time_);
    layout.sets_idle_timeout = waits_for_client && run.frame.limits.idle.count() > 0;
    if (layout.sets_idle_timeout)
        add_setup(fmt::format("SET SESSION wait_timeout = {}", run.frame.limits.idle.count()));
    for (const Call& call : run.calls) add(call.query->text(), call.parameters);
    layout.locks =
        std::ranges::any_of(run.calls, [](const Call& call) { return call.takes_named_locks; });
    if (commit) add("COMMIT");
    layout.unlocks = commit && (layout.locks || names_locked_);
    if (layout.unlocks) add(unlock_all);
    layout.restores_idle_timeout = commit && (layout.sets_idle_timeout || has_idle_timeout_);
    if (layout.restores_idle_timeout) add(restore_idle_timeout);
    layout.commits = commit;
    layout.writes = commit || !(begin || in_transaction);
    in_transaction = stays_open;
    return layout;
}

void MysqlConnection::start_message(std::string_view text) {
    message_ = text;
    unsent_.clear();
}

void MysqlConnection::add(std::string_view statement, const Parameters& parameters) {
    std::string& text = one_at_a_time_ && !message_.empty() ? unsent_.emplace_back() : message_;
    if (!text.empty()) text += ";\n";
    append_statement(text, statement, parameters);
}

// Sends message_ and blocks until the first result arrives.
void MysqlConnection::send() {
    busy_ = first_ = true;
    first_failed_ = mysql_real_query(handle_.get(), message_.data(), message_.size()) != 0;
}

Results MysqlConnection::receive(const RunLayout& layout) {
    completed_ = {};
    writes_ = layout.writes;
    names_locked_ |= layout.locks;
    has_idle_timeout_ |= layout.sets_idle_timeout;
    for (std::size_t i = 0; i < layout.before; ++i) next_result(false);
    const bool each_commits = layout.writes && !layout.commits;
    for (const Call& call : layout.calls) completed_.push_back(call_result(call, each_commits));
    if (layout.commits) next_result(true);
    if (layout.unlocks) {
        next_result(true);
        names_locked_ = false;
    }
    if (layout.restores_idle_timeout) {
        next_result(true);
        has_idle_timeout_ = false;
    }
    busy_ = mysql_more_results(handle_.get()) != 0 || !unsent_.empty();
    return std::exchange(completed_, {});
}

Result MysqlConnection::next_result(bool may_be_committed, bool with_names) {
    if (!first_ && !unsent_.empty() && mysql_more_results(handle_.get()) == 0) {
        message_ = std::move(unsent_.front());
        unsent_.pop_front();
        send();
    }
    const bool first = std::exchange(first_, false);
    if (first ? first_failed_ : mysql_next_result(handle_.get()) != 0) fail(may_be_committed);
    auto result = read_result(handle_.get(), with_names);
    if (!result) fail(may_be_committed);
    return std::move(*result);
}

// A CALL responds with any number of result sets and then a status. Returns the first response.
Result MysqlConnection::call_result(const Call& call, bool may_be_committed) {
    auto result = next_result(may_be_committed, call.from_user);
    std::string_view text = call.query->text();
    if (is_keyword(take_token(text), "call")) {
        while (mysql_field_count(handle_.get()) != 0) next_result(may_be_committed);
    }
    return result;
}

// Sends the text unchanged. Returns its first result and discards the others.
Result MysqlConnection::command(std::string_view text, bool may_commit, bool with_names) {
    start_message(text);
    writes_ = may_commit;
    send();
    auto result = next_result(may_commit, with_names);
    while (mysql_more_results(handle_.get()) != 0) next_result(may_commit);
    busy_ = false;
    return result;
}

// Runs one statement with server-side parameters. A transaction must be open.
Result MysqlConnection::run_bound(const Call& call) {
    const std::string& text = call.query->text();
    writes_ = false;
    // Preparing costs a round trip, so skip it unless there are values to bind, or the text may
    // have placeholders or several statements that the server should reject.
    if (!call.parameters.empty() || text.find_first_of(";?$") != std::string::npos) {
        auto outcome = bound_.run(handle_.get(), call);
        const auto* const failure = std::get_if<MysqlFailure>(&outcome);
        if (failure == nullptr) return std::get<Result>(std::move(outcome));
        if (failure->number != ER_UNSUPPORTED_PS || !call.parameters.empty()) fail(*failure, false);
    }
    return command(text, false, call.from_user);
}

// Like run(), with a round trip for each call.
Results MysqlConnection::run_one_by_one(std::span<const Call> calls, Frame frame) {
    if (!frame.begin && !is_open()) frame.begin = frame.commit = true;
    try {
        run({}, {.begin = frame.begin, .limits = frame.limits});
        Results results;
        for (const Call& call : calls) {
            names_locked_ |= call.takes_named_locks;
            if (needs_binding(call))
                results.push_back(
                    with_timeout(frame.limits.response, [&] { return run_bound(call); }));
            else
                results.push_back(std::move(run({&call, 1}, {.limits = frame.limits}).front()));
        }
        check_moves(calls, results);
        run({}, {.commit = frame.commit, .limits = frame.limits});
        return results;
    } catch (const Error&) {
        if (frame.commit) rollback();
        throw;
    }
}

Result MysqlConnection::run_user(std::span<const Call> calls) {
    check_connected();
    return with_timeout([&] { return session_state_.run_user(calls.back()); });
}

NativeSession MysqlConnection::native() {
    check_connected();
    with_timeout([&] { session_state_.expose_native(); });
    return {library(), handle_.get()};
}

void MysqlConnection::suspend_session_state(const Run& run) {
    try {
        with_timeout([&] { session_state_.suspend(run.calls, run.frame.commit); });
    } catch (const Error&) {
        close(); // the settings are unknown, and the transaction must not be committed
        throw;
    }
}

void MysqlConnection::set_up(const OnConnect& hook) {
    setup_.run(hook, shared_.name);
    apply_required_settings();
}

// Overrides whatever an on-connect hook has done to the settings that rowq depends on.
void MysqlConnection::apply_required_settings() {
    check_connected();
    with_timeout([&] {
        bound_.clear();
        command(mysql_session_setup(handle_.get()), false);
    });
    lock_timeouts_.invalidate();
}

void MysqlConnection::reset_session() noexcept {
    if (!session_state_.active() || !usable()) return;
    try {
        if (!with_timeout([&] { return session_state_.reset(); }) || setup_.empty()) return;
        setup_.replay();
        apply_required_settings();
    } catch (...) {
        close();
    }
}

void MysqlConnection::clean_up_after_transaction() {
    if (std::exchange(names_locked_, false)) command(unlock_all);
    if (std::exchange(has_idle_timeout_, false)) command(restore_idle_timeout);
}

// Throws the error for a failed statement, and closes the connection if it is no longer usable. No
// results remain to be read: after an error, the server skips the rest of the statements sent.
void MysqlConnection::fail(const MysqlFailure& failure, bool may_be_committed) {
    if (exceeds_packet_limit(failure)) {
        close();
        throw statement_error(failure);
    }
    if (!ends_session(failure)) {
        busy_ = false;
        throw observed(statement_error(failure));
    }
    const bool timed_out = timeout_ && timeout_->expired();
    if (timed_out && std::chrono::steady_clock::now() >= timeout_->at()) report_abandoned();
    if (may_hide_later_statements(failure)) may_be_committed = writes_;
    close();
    throw connection_error(
        shared_.name,
        timed_out ? fmt::format("timed out: no response within {} ms", limit_.count()) : "was lost",
        {.outcome_unknown = may_be_committed,
         .cause = timed_out ? ErrorCause::timeout : ErrorCause::other});
}

void MysqlConnection::check_connected() const {
    if (!handle_) throw connection_error(shared_.name, "is already closed");
}

void MysqlConnection::rollback() noexcept {
    if (!handle_ || !in_transaction()) return;
    try {
        with_timeout([&] {
            if (is_open()) {
                command("ROLLBACK AND NO CHAIN NO RELEASE"); // overrides completion_type
                session_state_.rolled_back();
            }
            clean_up_after_transaction();
        });
    } catch (...) {
        close();
    }
}

void MysqlConnection::savepoint() {
    // Use run(), because it restores the default lock timeouts for the handler's statements.
    run(std::array{savepoint_call()}, {});
}

void MysqlConnection::rollback_to_savepoint() {
    check_connected();
    with_timeout([&] { command("ROLLBACK TO SAVEPOINT rowq_work"); });
    session_state_.rolled_back();
}

void MysqlConnection::prepare(const Query& query) {
    check_connected();
    const std::string text = to_prepare(query.text());
    with_timeout([&] {
        const MysqlStatement statement(mysql_stmt_init(handle_.get()));
        if (!statement) throw std::bad_alloc();
        if (mysql_stmt_prepare(statement.get(), text.data(), text.size()) == 0) return;
        const auto failure = failure_of(statement.get());
        if (!ends_session(failure)) throw observed(statement_error(failure, true));
        busy_ = true; // makes usable() return false
        throw connection_error(shared_.name, "was lost");
    });
}

bool MysqlConnection::is_open() const noexcept {
    return handle_ && (handle_->server_status & SERVER_STATUS_IN_TRANS) != 0;
}

// The server only writes to an idle connection when closing it, so a readable socket is unusable.
bool MysqlConnection::usable() const noexcept {
    if (!handle_ || busy_) return false;
    pollfd state{socket(), POLLIN | platform::peer_closed, 0};
    return ::poll(&state, 1, 0) == 0;
}

int MysqlConnection::socket() const noexcept {
    return handle_ ? static_cast<int>(mysql_get_socket(handle_.get())) : -1;
}

void MysqlConnection::close() noexcept {
    if (!handle_) return;
    timeout_.reset();                           // the timeout must not outlive the socket
    if (busy_) ::shutdown(socket(), SHUT_RDWR); // do not wait for unread results
    handle_.reset();
}

} // namespace rowq::detail::db
