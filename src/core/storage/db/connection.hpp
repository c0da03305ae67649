// The interface to one database session. A "run" is a list of calls that are sent together.
#pragma once

#include "core/foundation/base/never_destroyed.hpp"
#include "core/storage/db/errors.hpp"
#include "core/storage/db/query.hpp"

#include <rowq/detail/tx_state.hpp>
#include <rowq/error.hpp>
#include <rowq/table_options.hpp>

#include <chrono>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq::detail::db {

// What a pooled connection is needed for. Each use has its own share of the pool; see ConnectionBudget.
enum class Use : std::uint8_t {
    engine,      // claims of leases, settlements and background work
    application, // a push, a step or a read that the application's thread waits for
    held,        // for as long as a handler or another transaction takes
    renewal,     // of leases
};

// A client that pauses for this long between two of rowq's own statements has frozen or lost its host.
inline constexpr std::chrono::seconds default_idle_timeout{30};

struct RunOptions {
    // Response timeout, used if shorter than the statement timeout. On SQLite it limits the wait
    // for the write lock.
    std::chrono::milliseconds response = std::chrono::milliseconds::max();
    // Timeout for locks held by other sessions. 0: only the response timeout applies.
    std::chrono::milliseconds lock{0};
    Use use = Use::engine;
    // The transaction's isolation level. Empty: READ COMMITTED, or SQLite's only level.
    std::optional<Isolation> isolation = {};
    bool retries_timeouts = true; // once, on a new connection, like any other loss of a connection
    // The work is done again if a crash or failover undoes it, so on PostgreSQL its commit waits neither for the
    // disk nor for a standby. On SQLite it does not wait for the disk.
    bool may_be_lost = false;
    // If the run leaves a transaction open: until that ends, the server closes the session after waiting this
    // long for a statement, which frees its locks. 0: unchanged, but see Database::transact(). Not on SQLite.
    std::chrono::seconds idle{0};
};

// Notified repeatedly, on the waiting thread, while a run is blocked by another session's lock.
class LockWaitObserver {
public:
    virtual ~LockWaitObserver() = default;
    virtual void blocked() = 0;
};

// Writes that commit with a transaction if they can, but must not make it fail. If the database rejects one, or
// it waits for a lock for a second, the transaction goes on, with some or none of them.
struct OptionalWrites {
    std::vector<Call> calls;
    std::function<void(const Error&)> on_failure;
};

// Transaction control and timeouts for one run (a list of statements that are sent together).
struct Frame {
    bool begin = false;     // open a transaction first
    bool commit = false;    // commit after the last call
    RunOptions limits = {}; // `lock` and `isolation` apply only with `begin`
    // If set, the statements wait for other sessions' locks without a time limit, and this observer
    // is notified while they do. The statement timeout still limits other delays, and the shutdown
    // deadline limits every wait.
    LockWaitObserver* lock_wait = nullptr;
    // Precede the calls, in a transaction that is open or that this run begins. Only MySQL needs another
    // round trip for them. Not for a UserSession, nor for the second run of run_both().
    const OptionalWrites* optional = nullptr;
};

// The arguments of Connection::run(). `RunResult` holds its results or its error.
struct Run {
    std::span<const Call> calls;
    Frame frame;
};
struct RunResult {
    Results results;
    std::optional<Error> error;
};
template <class Work>
RunResult capture_error(const Work& work) {
    try {
        return {work(), std::nullopt};
    } catch (const Error& error) {
        return {{}, error};
    }
}

// A received NOTIFY. Notifications arrive in the order in which they were sent.
struct Notification {
    std::string channel;
    std::string payload;
};

// Anything that can execute calls: a Connection or a UserSession.
class Runner {
public:
    virtual ~Runner() = default;
    virtual Results run(std::span<const Call> calls, Frame frame = {}) = 0;
};

// A database session. Sends all calls of a run in one round trip if the protocol allows it (on
// PostgreSQL, as one pipeline with one sync). Statements are prepared on first use, but MySQL gets
// most as text. A response slower than Options::statement_timeout (but see Frame::lock_wait) closes
// the session and sets connection_lost(); SQLite only interrupts the statement.
//
// Not thread safe.
class Connection : public Runner {
public:
    // Runs the calls in order and stops at the first failure. Outside a transaction and without a
    // frame, the calls commit atomically. Inside a transaction, call rollback() after a failure
    // (only PostgreSQL always aborts it); with `frame.commit`, that is done before this throws.
    //
    // Throws `database` with the SQLSTATE and server message, or `schema` if preparing finds an
    // unknown table or column or a type mismatch. Transient errors such as 40001 and 40P01 are
    // retryable(). A broken session sets connection_lost(), and also outcome_unknown() if an
    // explicit or implicit commit may have reached the server.
    Results run(std::span<const Call> calls, Frame frame = {}) override = 0;

    // Like run(), but returns the error instead of throwing it.
    [[nodiscard]] RunResult try_run(const Run& one) {
        return capture_error([&] { return run(one.calls, one.frame); });
    }

    // Executes two runs, pipelined into one round trip if the protocol allows it. Each behaves as
    // in run(). If the first leaves its transaction aborted, the second fails too. When pipelined,
    // a failed second run rolls back, and on MySQL any failure of the first fails the second.
    [[nodiscard]] virtual std::pair<RunResult, RunResult> run_both(
        const Run& first, const Run& second) {
        auto before = try_run(first);
        return {std::move(before), try_run(second)};
    }

    // Rolls back an open transaction. If that fails, closes the session, which has the same effect.
    virtual void rollback() noexcept = 0;

    // Set a savepoint and roll back to it, even after a failed statement. Savepoints do not nest.
    virtual void savepoint() = 0;
    virtual void rollback_to_savepoint() = 0;
    // On a server, does what savepoint() does, in the round trip of other calls.
    [[nodiscard]] static Call savepoint_call() {
        static const auto& query = never_destroyed<Query>("SAVEPOINT rowq_work");
        return {&query, {}};
    }

    // Prepares a statement without executing it. Throws `schema` if the server rejects it.
    virtual void prepare(const Query& query) = 0;

    [[nodiscard]] virtual bool in_transaction() const noexcept = 0;

    // True if the next statement would commit or roll back together with the earlier ones. Unlike
    // in_transaction(), false if a handler began a new transaction or only named locks remain.
    [[nodiscard]] virtual bool transaction_intact() const noexcept { return in_transaction(); }

    // False once the session has broken or was closed; such a session is never usable again.
    [[nodiscard]] virtual bool usable() const noexcept = 0;

    // Returns the notifications received since the last call. Does not block; poll socket() to wait
    // for input. Throws `listen` (connection_lost) once the session has ended.
    [[nodiscard]] virtual std::vector<Notification> notifications() { return {}; }

    // The socket, or -1 if there is none. Callers may poll it, for example for a disconnect
    // (platform::peer_closed), but must not read from it.
    [[nodiscard]] virtual int socket() const noexcept = 0;

    // The name of the client library, as in NativeSession.
    [[nodiscard]] virtual std::string_view library() const noexcept = 0;

    // Runs a handler's statement, the last of `calls`, with server-side parameters. Earlier calls
    // come from planner_reset(). Session settings that the handler changes, here or through
    // native(), affect only its own statements: run() switches to rowq's settings, and
    // reset_session() discards the handler's.
    virtual Result run_user(std::span<const Call> calls) { return std::move(run(calls).back()); }

    // Discards what is left of a handler's session state. Closes the connection if that fails.
    virtual void reset_session() noexcept {}

    // Exposes the client library's handle for direct use, until the next statement is run through
    // this class.
    [[nodiscard]] virtual NativeSession native() = 0;

    // Statements that undo rowq's planner settings for the rest of the transaction, so that user
    // SQL is planned normally. Empty if the driver changes no planner settings.
    [[nodiscard]] virtual std::span<const Query> planner_reset() const noexcept { return {}; }

    virtual void close() noexcept = 0;

protected:
    // Sends `frame.optional` by itself, and returns the frame for the rest of the run.
    [[nodiscard]] Frame send_optional(Frame frame) {
        const auto& writes = *std::exchange(frame.optional, nullptr);
        const Frame opening{.begin = std::exchange(frame.begin, false), .limits = frame.limits};
        try {
            if (const auto error = try_writes(writes.calls, opening)) writes.on_failure(*error);
            return frame;
        } catch (const Error& error) {
            // They may be the cause, so the next try should leave them out.
            if (!error.connection_lost() || error.cause() == ErrorCause::timeout)
                writes.on_failure(error);
            if (frame.commit) rollback();
            throw;
        }
    }
    // Returns an error that the transaction has survived, and throws any other.
    [[nodiscard]] virtual std::optional<Error> try_writes(
        std::span<const Call> calls, Frame frame) {
        auto error = try_run({calls, frame}).error;
        if (error && !in_transaction()) throw Error(*error);
        return error;
    }

    // Returns `error` unchanged, and notifies the pool if it shows that the server is read-only, as
    // after a failover. The PostgreSQL and MySQL drivers pass statement errors through this.
    [[nodiscard]] Error observed(Error error) const {
        if (error.cause() == ErrorCause::read_only && on_read_only_) on_read_only_();
        return error;
    }

    // The drivers call this when they close a session whose statement has timed out.
    void report_abandoned() const noexcept {
        if (on_abandoned_) on_abandoned_();
    }

private:
    friend class ServerDatabase;
    std::function<void()> on_abandoned_;

    friend class Pool; // sets the members below when it opens the connection
    std::function<void()> on_read_only_;
    std::chrono::steady_clock::time_point opened_at_;
    std::chrono::steady_clock::time_point keep_until_;
    std::chrono::steady_clock::time_point idle_since_;
};

// Runs a transaction in several steps without extra round trips: BEGIN is sent with the first
// calls, and COMMIT with those passed to finish(). Use run() for calls whose results later calls
// need.
class Transaction {
public:
    // `frame` says whether this object begins and commits the transaction, or leaves that to the
    // caller.
    Transaction(Runner& session, Frame frame) noexcept : session_(session), frame_(frame) {}

    Results run(std::span<const Call> calls) { return send(calls, false); }
    Results finish(std::span<const Call> calls, const OptionalWrites* optional = nullptr) {
        return send(calls, frame_.commit, optional);
    }

private:
    Results send(
        std::span<const Call> calls, bool commit, const OptionalWrites* optional = nullptr) {
        const Frame frame{frame_.begin, commit, frame_.limits, nullptr, optional};
        frame_.begin = false;
        frame_.limits.idle = {}; // stays in effect
        return session_.run(calls, frame);
    }

    Runner& session_;
    Frame frame_;
};

} // namespace rowq::detail::db
