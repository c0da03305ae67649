// The driver-independent database interface: reads, transactions, connections and file locks.
#pragma once

#include "core/foundation/runtime/timeline.hpp"
#include "core/storage/db/connect_hooks.hpp"
#include "core/storage/db/connection.hpp"
#include "core/storage/db/database_kind.hpp"
#include "core/storage/db/pool.hpp"
#include "core/storage/db/server_time.hpp"
#include "core/storage/db/user_session.hpp"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace rowq::detail::db {

class OfdFileLocks;

struct ReleaseFileLock {
    std::uint64_t number = 0;
    void operator()(OfdFileLocks* locks) const noexcept;
};

// Cross-process locks on rows and keys for SQLite, which has no row locks or advisory locks.
// Owns a lock from FileLocks. Released by the destructor, or by the kernel if the process dies.
class FileLock {
public:
    FileLock() = default;
    FileLock(OfdFileLocks& locks, std::uint64_t number) noexcept : locks_(&locks, {number}) {}
    void release() noexcept { locks_.reset(); }
    [[nodiscard]] explicit operator bool() const noexcept { return locks_ != nullptr; }

private:
    std::unique_ptr<OfdFileLocks, ReleaseFileLock> locks_;
};

// Exclusive locks identified by 63-bit numbers. A set excludes other threads; a one-byte open file
// description lock (F_OFD_SETLK) on a file next to the database excludes other processes. All
// brokers in a process that open the same database share the locks, however its path is spelled.
// Thread safe.
class FileLocks {
public:
    virtual ~FileLocks() = default;

    // Returns empty, without waiting, if the number is already locked. The top bit is ignored.
    // Throws `database` if the lock file is unusable.
    [[nodiscard]] virtual std::optional<FileLock> try_lock(std::uint64_t number) = 0;
};

// The kind of MySQL cluster that a connection URL leads to.
// Ordered from the fewest to the most restrictions on what is safe there.
enum class ClusterKind : std::uint8_t {
    none,                 // one server accepts writes, with or without replicas
    group_single_primary, // MySQL Group Replication with one primary
    galera,               // also Percona XtraDB Cluster
    group_multi_primary,  // MySQL Group Replication in which every member accepts writes
    tidb,
};

// What the connection URL says about the node that receives the writes of all processes.
enum class WriteRouting : std::uint8_t {
    any_node,
    one_node,             // single_writer=true
    one_of_several_hosts, // single_writer=true, but each process chooses among the URL's hosts
};

struct Cluster {
    ClusterKind kind = ClusterKind::none;
    WriteRouting routing = WriteRouting::any_node;

    // Whether every node accepts writes. Locks are then local to a node. Of two concurrent
    // transactions on different nodes, one fails only if both change the same row (certification).
    [[nodiscard]] bool is_multi_primary() const noexcept {
        return kind == ClusterKind::galera || kind == ClusterKind::group_multi_primary;
    }

    // Whether two sessions may be writing to different nodes.
    [[nodiscard]] bool several_writers() const noexcept {
        return is_multi_primary() && routing != WriteRouting::one_node;
    }

    friend bool operator==(const Cluster&, const Cluster&) = default;
};

// A connection reserved for one long-running transaction. See Database::open_transaction().
// Rolls back if destroyed without commit(). Not thread safe.
class PooledTransaction {
public:
    virtual ~PooledTransaction() = default;
    PooledTransaction() = default;
    PooledTransaction(const PooledTransaction&) = delete;
    PooledTransaction& operator=(const PooledTransaction&) = delete;

    // The connection. Its in_transaction() shows whether the transaction has begun. Do not commit
    // or roll back through it.
    [[nodiscard]] virtual Connection& session() = 0;

    // Commits and releases the connection. Throws Error if the commit fails.
    virtual void commit() = 0;
};

// Detects external commits on a database that has no notifications (SQLite).
// Watches for commits by other processes and by connections of this process that the Database does
// not own. The base class never reports any, which suits an in-memory database.
// Not thread safe. Must be destroyed before its Database.
class CommitWatcher {
public:
    CommitWatcher() = default;
    virtual ~CommitWatcher() = default;
    CommitWatcher(const CommitWatcher&) = delete;
    CommitWatcher& operator=(const CommitWatcher&) = delete;

    // A file descriptor that becomes readable when poll() should be called, or -1 if there is none.
    [[nodiscard]] virtual int descriptor() const noexcept { return -1; }

    // Returns true if an external commit has become visible since the last call, or on the first.
    // May block briefly. Returns false if another writer keeps its transaction open; call again
    // later.
    [[nodiscard]] virtual bool poll() noexcept { return false; }
    // Whether poll() must be called again even if the descriptor does not become readable.
    [[nodiscard]] virtual bool needs_poll() const noexcept { return false; }
};

struct Options {
    std::size_t pool_size = 10; // see ConnectionBudget; on SQLite, for read connections
    std::chrono::milliseconds connect_timeout{10'000};
    std::chrono::milliseconds statement_timeout{30'000};
    std::chrono::milliseconds acquire_timeout{30'000};
    ConnectHooks hooks = {};
};

// The server's version and capabilities, detected when connecting.
struct Server {
    Kind kind = Kind::postgres;
    int major = 0; // 15 in 15.13; 3 in SQLite 3.40.1
    int minor = 0;
    std::string version;          // as reported by the server
    bool shares_sessions = false; // behind a transaction-pooling proxy
    bool has_citus = false;
    // How the connection is protected. A `local` one does not leave the host.
    enum class Transport : std::uint8_t { local, verified_tls, unverified_tls, plaintext };
    Transport transport = Transport::local;
};

// Thread safe. Must outlive all connections acquired from it.
class Database {
public:
    virtual ~Database() = default;

    // Derived from the connection URL; does not connect.
    [[nodiscard]] virtual Kind kind() const noexcept = 0;

    // The connection URL without its password, for messages.
    [[nodiscard]] virtual std::string name() const = 0;

    // Connects if no connection was made yet. Throws `connect`.
    [[nodiscard]] virtual Server server() = 0;

    // Whether the server has MariaDB's setting innodb_snapshot_isolation. Does not connect, and is false
    // before the first connection.
    [[nodiscard]] virtual bool has_snapshot_isolation() const noexcept { return false; }

    // The most restrictive cluster that any connection has led to, because that connection may still
    // be in use. Does not connect.
    [[nodiscard]] virtual Cluster cluster() const noexcept { return {}; }

    // Runs read-only calls on any connection. They see all earlier commits. On a server this is
    // write(), with its retry. On SQLite, only reads of an in-memory database queue behind writers.
    virtual Results read(std::span<const Call> calls, RunOptions limits = {}) = 0;

    // Runs `work` in a write transaction that is committed when this returns. `work` is called
    // after the connection or SQLite's write lock has been acquired, must end with
    // Transaction::finish(), and may be retried from the start. With Use::engine or Use::renewal, `work` must
    // not wait for anything slow, because `limits.idle` defaults to default_idle_timeout.
    //
    // On SQLite, the process's single writer commits queued transactions together, and a failure in
    // one does not affect the others. The writer waits if the database is locked.
    using Work = std::function<Results(Transaction&)>;
    virtual Results transact(const Work& work, RunOptions limits = {}) = 0;

    // Like transact(), for a fixed list of calls.
    Results write(std::span<const Call> calls, RunOptions limits = {}) {
        if (calls.empty()) return {};
        return transact(
            [&](Transaction& transaction) { return transaction.finish(calls); }, limits);
    }

    // Opens a transaction that the caller may keep for a long time. Throws Error on failure. On
    // SQLite it occupies the process's single writer and blocks all other writes, so a thread
    // cannot open a second one.
    [[nodiscard]] virtual std::unique_ptr<PooledTransaction> open_transaction(
        RunOptions limits) = 0;

    // Throws `database` if the database was opened read-only.
    virtual void check_writable() const {}

    // Throws `invalid_config` if this thread has a transaction from open_transaction() that blocks
    // other writers, because waiting for them would deadlock.
    virtual void check_may_wait() const {}

    // True if a transaction from open_transaction() in this process blocks all other writers.
    [[nodiscard]] virtual bool handler_holds_write_lock() { return false; }

    // Validates statements by preparing them on any connection. Throws `schema`.
    virtual void prepare(std::span<const Query> queries) = 0;

    // The pool, for callers that need a dedicated connection. Null on SQLite, whose connections
    // cannot hold row or advisory locks.
    [[nodiscard]] virtual Pool* pool() noexcept { return nullptr; }

    // Opens a connection outside the pool. Throws `connect`. Returns null on SQLite.
    [[nodiscard]] virtual std::unique_ptr<Connection> connect_unpooled() { return nullptr; }

    // Starts watching for external commits. Returns null if the database uses LISTEN instead or
    // cannot be watched at all. Throws `listen` if the watch cannot be set up.
    [[nodiscard]] virtual std::unique_ptr<CommitWatcher> watch_commits() { return nullptr; }

    // Wraps the native handle of a connection that the application owns. Throws `invalid_config` if
    // the connection's current state does not allow writing.
    [[nodiscard]] virtual std::unique_ptr<UserSession> wrap_connection(void* handle) = 0;

    // SQLite's substitute for row and advisory locks. Null on other databases.
    [[nodiscard]] virtual FileLocks* file_locks() noexcept { return nullptr; }

    // See ConnectionBudget::reserve().
    virtual void reserve(std::size_t connections) = 0;

    // Sets a deadline to bound shutdown. A statement that has no response by then fails and loses
    // its connection. On SQLite it limits only write lock waits. Pool::acquire() ignores it.
    virtual void set_shutdown_deadline(std::chrono::steady_clock::time_point at) noexcept = 0;

    // Makes waiting and future calls of Pool::acquire(), read() and write() throw `closed`.
    // Connections in use stay usable.
    virtual void close() noexcept = 0;
    virtual void reopen() noexcept = 0;

    // Limits under which a statement waits at most `timeout` for another session's lock.
    [[nodiscard]] RunOptions lock_limits(std::chrono::milliseconds timeout) const noexcept {
        if (kind() == Kind::sqlite) return {.response = timeout};
        return {.lock = timeout};
    }

    // How long a statement with this RunOptions::lock may really block, with some slack. MySQL counts
    // whole seconds and checks for timeouts once a second.
    [[nodiscard]] std::chrono::milliseconds max_lock_wait(
        std::chrono::milliseconds limit) const noexcept {
        if (kind() == Kind::mysql || kind() == Kind::mariadb)
            limit = std::chrono::ceil<std::chrono::seconds>(limit) + std::chrono::seconds(1);
        return limit + std::chrono::milliseconds(250);
    }

    // The time for all work on this database. The drivers' own timeouts are in real time.
    [[nodiscard]] const runtime::Timeline& timeline() const noexcept { return timeline_; }
    void set_timeline(runtime::Timeline timeline) noexcept {
        timeline_ = std::move(timeline);
    } // before any use
    [[nodiscard]] const std::shared_ptr<ServerTime>& server_time() const noexcept {
        return server_time_;
    }

    // Counts the deadlocks and serialization failures that were retried.
    void count_conflict() noexcept { ++conflicts_; }
    [[nodiscard]] std::uint64_t conflicts() const noexcept { return conflicts_; }

private:
    runtime::Timeline timeline_ = runtime::Timeline::real();
    const std::shared_ptr<ServerTime> server_time_ = std::make_shared<ServerTime>();
    std::atomic<std::uint64_t> conflicts_{0};
};

// Parses the connection URL and selects the driver, without connecting. Throws `connect` for an
// invalid URL (the message omits passwords), and `missing_driver` if this build lacks the driver.
// Examples:
//   postgresql://user@host1,host2:5433/db?target_session_attrs=read-write  (any libpq option)
//   mysql://user@host/db
//   sqlite:app.db  (see parse_sqlite_url() for other forms)
[[nodiscard]] std::unique_ptr<Database> open_database(std::string_view url, const Options& options);

} // namespace rowq::detail::db
