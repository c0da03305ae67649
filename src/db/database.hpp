// A database as the rooms above see it: connections, one way to read, one way to write, and holds where it has no locks.
#pragma once

#include "db/changes.hpp"
#include "db/connection.hpp"
#include "db/file_locks.hpp"
#include "db/kind.hpp"
#include "db/pool.hpp"
#include "db/pooled_transaction.hpp"
#include "db/user_session.hpp"

#include <rowq/dialect.hpp>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::db {

struct Options {
    std::size_t pool_size = 10; // connections at most; SQLite: readers at most
    std::chrono::milliseconds connect_timeout{10'000};
    std::chrono::milliseconds statement_timeout{30'000};
    std::chrono::milliseconds acquire_timeout{30'000};
    std::shared_ptr<const PostgresDialect> dialect = {}; // of the user's; null: PostgreSQL's own
};

// What the server says of itself, found out by the first connection.
struct Server {
    Kind kind = Kind::postgres;
    int major = 0; // 15 in 15.13; 3 in SQLite 3.40.1
    int minor = 0;
    std::string version;          // as the server writes it
    bool shares_sessions = false; // a proxy hands them to others between transactions
    bool locks_names = true;      // or has functions for it that do not
    bool notifies = true;
};

// Safe to use from any thread. Destroyed after all connections it gave out are back.
class Database {
public:
    virtual ~Database() = default;

    // The kind is known from the address; no connection is made.
    [[nodiscard]] virtual Kind kind() const noexcept = 0;

    // The address without its password, for messages.
    [[nodiscard]] virtual std::string name() const = 0;

    // Connects if no connection was made yet. Throws `connect`.
    [[nodiscard]] virtual Server server() = 0;

    // Calls that only read, on any session; all see what was committed before. A session found dead before anything was sent is
    // replaced once. Never waits behind writers.
    virtual Results read(std::span<const Call> calls, Limits limits = {}) = 0;

    // One transaction that writes: all or nothing, durable when this returns. The work is called once it can begin, with the connection or
    // SQLite's lock in hand, and ends with finish(); it may be called again from its start. SQLite: queued to the process's one writer, which
    // commits what has queued up together; one caller's failure does not touch the others'. "Database is locked" is waited out.
    using Work = std::function<Results(Transaction&)>;
    virtual Results transact(const Work& work, Limits limits = {}) = 0;

    // The same for calls that are known beforehand.
    Results write(std::span<const Call> calls, Limits limits = {}) {
        if (calls.empty()) return {};
        return transact(
            [&](Transaction& transaction) { return transaction.finish(calls); }, limits);
    }

    // A transaction for work that takes its time. SQLite: the process's one writer, so all other writes wait until it is back; refused to a thread
    // that has it already. Throws Error.
    [[nodiscard]] virtual std::unique_ptr<PooledTransaction> lend(Limits limits) = 0;

    // Throws `database` where it was opened to be read only.
    virtual void check_writable() const {}

    // Throws `invalid_config` where this thread has a loan that keeps others from writing: it must not wait for them.
    virtual void check_may_wait() const {}

    // True if a loan of this process blocks all other writers, or did so within the given time.
    [[nodiscard]] virtual bool held_write_lock_within(std::chrono::milliseconds) { return false; }

    // Prepares on some session, to find out what the server thinks of a text; throws `schema`.
    virtual void prepare(std::span<const Query> queries) = 0;

    // A session of one's own (see Pool). SQLite, where no session can hold anything: null.
    [[nodiscard]] virtual Pool* pool() noexcept = 0;

    // A new session that counts for no pool. Throws `connect`. SQLite: null.
    [[nodiscard]] virtual std::unique_ptr<Connection> connect_apart() = 0;

    // What others commit from now on. Null where the server has a way to tell (`listen`), or nobody has. Throws `listen` where it cannot be had.
    [[nodiscard]] virtual std::unique_ptr<Changes> changes() { return nullptr; }

    // A session of the user's own, by its client library's handle. Throws `invalid_config` where it cannot be written through as it stands.
    [[nodiscard]] virtual std::unique_ptr<UserSession> borrow(void* handle) = 0;

    // Holds on rows and keys for a database without locks; null where sessions lock.
    [[nodiscard]] virtual FileLocks* file_locks() noexcept = 0;

    // Reduces the page cache of an embedded database, for a process that only appends rows.
    virtual void shrink_cache() {}

    // Grows the pool to this many connections; called before the broker starts. Never shrinks.
    virtual void reserve(std::size_t connections) = 0;

    // From this instant on nothing is waited for: what still is without an answer fails with its connection. For a stop that has an end.
    virtual void end_waits_at(std::chrono::steady_clock::time_point at) noexcept = 0;

    // Ends waits of acquire(), read() and write() with `closed` and refuses new ones. Connections in use stay usable.
    virtual void close() noexcept = 0;

    // How long a statement with this Limits::lock may really block, with some slack. MySQL counts
    // whole seconds and checks for timeouts once a second.
    [[nodiscard]] std::chrono::milliseconds max_lock_wait(
        std::chrono::milliseconds limit) const noexcept {
        if (kind() == Kind::mysql || kind() == Kind::mariadb)
            limit = std::chrono::ceil<std::chrono::seconds>(limit) + std::chrono::seconds(1);
        return limit + std::chrono::milliseconds(250);
    }

    // Deadlocks and serialization failures after which work was done again.
    void met_conflict() noexcept { ++conflicts_; }
    [[nodiscard]] std::uint64_t conflicts() const noexcept { return conflicts_; }

private:
    std::atomic<std::uint64_t> conflicts_{0};
};

// Parses the address and picks the driver; connects to nothing. Throws `connect` for an address that is not one, naming what is wrong
// without any password, and `dialect` for a database this build has no driver for (naming the library to install).
//   postgresql://user@host1,host2:5433/db?target_session_attrs=read-write&..   all of libpq's options
//   sqlite:app.db   sqlite:/abs/app.db   sqlite://relative  sqlite:///abs   sqlite::memory:   ?synchronous=..&busy_timeout=..
[[nodiscard]] std::unique_ptr<Database> open_database(std::string_view url, const Options& options);

} // namespace rowq::detail::db
