// One session with a server.
#pragma once

#include "db/call.hpp"

#include <rowq/detail/tx_state.hpp>
#include <rowq/error.hpp>
#include <rowq/isolation.hpp>

#include <chrono>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq::detail::db {

struct Limits {
    // Of the wait for the answer, where it is shorter than the statement time-out; on SQLite for the lock.
    std::chrono::milliseconds answer = std::chrono::milliseconds::max();
    // Of the wait for rows that other sessions have locked; 0: as long as for the answer.
    std::chrono::milliseconds lock{0};
    // Leaves a connection to those who cannot wait: for work that would take them all.
    bool spare = false;
    // Of the transaction; empty: READ COMMITTED, and on SQLite the only one there is.
    std::optional<Isolation> isolation = {};
};

// Notified repeatedly, on the waiting thread, while a run is blocked by another session's lock.
class LockWaitObserver {
public:
    virtual ~LockWaitObserver() = default;
    virtual void blocked() = 0;
};

// What surrounds the calls of one run.
struct Frame {
    bool begin = false;  // open a transaction first
    bool commit = false; // commit at the end; both: the calls are one transaction of their own
    Limits limits = {};  // the lock's and the isolation: with begin only
    // If set, the run waits for locks without a time limit and keeps its session and transaction.
    // The statement timeout still applies to other delays, and Database::end_waits_at() to all.
    LockWaitObserver* lock_wait = nullptr;
};

// One of two runs that travel together, and what became of it.
struct Run {
    std::span<const Call> calls;
    Frame frame;
};
struct Ran {
    Results results;
    std::optional<Error> error;
};
template <class Work>
Ran ran(const Work& work) {
    try {
        return {work(), std::nullopt};
    } catch (const Error& error) {
        return {{}, error};
    }
}

// What a NOTIFY said, in the order in which it was sent.
struct Notification {
    std::string channel;
    std::string payload;
};

// Where calls are run.
class Runner {
public:
    virtual ~Runner() = default;
    virtual Results run(std::span<const Call> calls, Frame frame = {}) = 0;
};

// The handler ended its transaction itself.
[[nodiscard]] Error transaction_ended_error();
// The handler went on after a push had to drop one of its temporary tables.
[[nodiscard]] Error shadowed_table_error();

// Throws where a call that completes a move has changed more or fewer rows than the one before it.
void check_moves(std::span<const Call> calls, const Results& results);

// A session, used by one thread at a time. Sends all calls of a run in one round trip where the protocol can (PostgreSQL: one
// pipeline, one sync). Statements are prepared on first use. Every wait has an end: the statement time-out of Options; when it
// passes, the session is closed and the error says connection_lost.
class Connection : public Runner {
public:
    // Runs the calls in order; a call after a failed one is not executed. Without a frame and outside a transaction each call commits
    // with the others of the run, all or nothing. Inside a transaction a failure leaves the transaction aborted: rollback() ends it.
    // With commit set, a failure has rolled the transaction back when this throws.
    // Throws Error `database` (or `schema` for an unknown table, column or type mismatch found while preparing) with sqlstate and
    // server text; retryable() for 40001, 40P01 and their like. If the session breaks: connection_lost(), and outcome_unknown() if a
    // commit (explicit or implied by calls that write outside a transaction) may have reached the server.
    Results run(std::span<const Call> calls, Frame frame = {}) override = 0;

    // The same, with the error as a value.
    [[nodiscard]] Ran try_run(const Run& one);

    // Two runs in one round trip where the protocol can: the second goes out before the first is answered. Each ends as run() says; a transaction
    // that the first fails to end fails the second, too.
    [[nodiscard]] virtual std::pair<Ran, Ran> run_both(const Run& first, const Run& second);

    // Ends an open transaction. Never throws: a session that cannot roll back is closed, which has the same effect.
    virtual void rollback() noexcept = 0;

    // A place in the open transaction, and the way back to it, also after a failure. One at a time.
    virtual void savepoint() = 0;
    virtual void rollback_to_savepoint() = 0;

    // Prepares without executing; throws `schema` where the server refuses the text.
    virtual void prepare(const Query& query) = 0;

    [[nodiscard]] virtual bool in_transaction() const noexcept = 0;

    // Whether what runs now is undone or committed with what ran before. MySQL keeps locks by name past that, which count as a transaction elsewhere.
    [[nodiscard]] virtual bool keeps_writes() const noexcept { return in_transaction(); }

    // False once the session has broken or was closed; such a session is never usable again.
    [[nodiscard]] virtual bool usable() const noexcept = 0;

    // What came in since the last call on the channels that the session LISTENs to. Waits for nothing: poll socket() for input. Throws
    // `listen` (connection_lost) once the session has ended.
    [[nodiscard]] virtual std::vector<Notification> notifications() { return {}; }

    // The socket, to be watched for the peer's hang-up (POLLRDHUP) and never read; -1 where there is none.
    [[nodiscard]] virtual int socket() const noexcept = 0;

    // The client library that it is a session of, as in NativeSession.
    [[nodiscard]] virtual std::string_view library() const noexcept = 0;

    // Runs a handler's statement, the last of `calls`, with server-side parameters. Any calls before
    // it come from plan_as_usual(). Session state that is changed here or through native() applies
    // only to later uses of these two: run() suspends it, and it is gone after reset_session().
    virtual Result run_user(std::span<const Call> calls) { return std::move(run(calls).back()); }

    // Discards what is left of a handler's session state. Closes the connection if that fails.
    virtual void reset_session() noexcept {}

    // For statements past this class, until the next that comes through it.
    [[nodiscard]] virtual NativeSession native() = 0;

    // Within a transaction: has the server plan what follows in it as for anybody, not for a queue's statements. None where it does anyway.
    [[nodiscard]] virtual std::span<const Query> plan_as_usual() const noexcept { return {}; }

    virtual void close() noexcept = 0;

protected:
    // Drivers pass each statement error through this, so that the pool learns of a demoted server.
    [[nodiscard]] Error observed(Error error) const {
        if (error.cause() == ErrorCause::read_only && on_read_only_) on_read_only_();
        return error;
    }

private:
    friend class Pool; // sets the members below when it opens the connection
    std::function<void()> on_read_only_;
    std::chrono::steady_clock::time_point opened_at_;
    std::chrono::steady_clock::time_point keep_until_;
};

// A transaction on its way to the database: calls whose answers the next ones need, then the last, which travel with the commit.
class Transaction {
public:
    // frame: what is the transaction's to begin and to commit on this session.
    Transaction(Runner& session, Frame frame) noexcept : session_(session), frame_(frame) {}

    Results run(std::span<const Call> calls) { return send(calls, false); }
    Results finish(std::span<const Call> calls) { return send(calls, frame_.commit); }

private:
    Results send(std::span<const Call> calls, bool commit) {
        const bool begin = std::exchange(frame_.begin, false);
        return session_.run(calls, {begin, commit, frame_.limits});
    }

    Runner& session_;
    Frame frame_;
};

} // namespace rowq::detail::db
