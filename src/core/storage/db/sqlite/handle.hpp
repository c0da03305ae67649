// Opens an SQLite database and keeps its settings.
#pragma once

#include "core/foundation/base/unique_handle.hpp"
#include "core/foundation/runtime/timeline.hpp"
#include "core/storage/db/sqlite/checkpoints.hpp"
#include "core/storage/db/sqlite/url.hpp"

#include <rowq/error.hpp>

#include <sqlite3.h>

#include <chrono>
#include <optional>
#include <string>

namespace rowq::detail::db {

// The busy handler and progress handler of one connection. SQLite's write lock has no wait queue,
// so waiters poll it with jitter at least once a millisecond. A busy SqliteWriter periodically
// pauses for longer than that to let them in. Not thread safe.
class SqliteTimeouts {
public:
    using clock = std::chrono::steady_clock;

    // The maximum sleep between two attempts to take the lock.
    static constexpr std::chrono::microseconds max_pause{1'000};

    // Installs the handlers on `db`. This object must outlive the connection.
    void attach(sqlite3* db) noexcept;

    // Sets the deadlines. An omitted one never passes.
    void set(
        clock::time_point lock_deadline = clock::time_point::max(),
        clock::time_point statement_deadline = clock::time_point::max()) noexcept {
        lock_deadline_ = lock_deadline;
        statement_deadline_ = statement_deadline;
    }

    // Sleeps before the next lock attempt, or returns false if the lock deadline has passed. Call
    // it directly when SQLite reports a lock without calling the busy handler.
    [[nodiscard]] bool pause(int tries) const noexcept;

private:
    clock::time_point lock_deadline_ = clock::time_point::max();
    clock::time_point statement_deadline_ = clock::time_point::max();
};

// Per-request settings: the timeouts for another process's lock and for one run().
struct SqliteLimits {
    std::chrono::milliseconds lock{30'000};
    std::chrono::milliseconds statement{30'000};
    bool foreign_keys = true; // per request, because brokers with different URLs share one writer
    bool may_be_lost = false; // see RunOptions
};

// A copy of SQLite's interface to the operating system, in which 'now' and CURRENT_TIMESTAMP follow a
// simulated timeline.
class SimulatedTimeVfs : private sqlite3_vfs {
public:
    explicit SimulatedTimeVfs(runtime::Timeline timeline);
    ~SimulatedTimeVfs() { sqlite3_vfs_unregister(this); }
    SimulatedTimeVfs(const SimulatedTimeVfs&) = delete;
    SimulatedTimeVfs& operator=(const SimulatedTimeVfs&) = delete;

    [[nodiscard]] const char* name() const noexcept { return zName; }

private:
    const runtime::Timeline timeline_;
    const std::string name_;
};

// Owns the `sqlite3` object on which a SqliteConnection runs its statements. Not thread safe.
class SqliteHandle {
public:
    using clock = SqliteTimeouts::clock;
    enum class Use { reader, writer };

    // A writer creates the file if the URL's mode allows it and enables WAL mode, waiting for other
    // connections that are doing the same. A reader cannot write. Throws `connect`.
    SqliteHandle(const SqliteUrl& url, Use use, SqliteLimits limits);
    SqliteHandle(const SqliteHandle&) = delete;
    SqliteHandle& operator=(const SqliteHandle&) = delete;

    [[nodiscard]] sqlite3* get() const noexcept { return db_.get(); } // null after close()
    void close() noexcept {
        checkpoints_.reset();
        db_.reset();
    }
    [[nodiscard]] bool is_writer() const noexcept { return use_ == Use::writer; }

    // How errors refer to the database.
    [[nodiscard]] const std::string& name() const noexcept { return name_; }
    // The file's absolute path with symbolic links resolved. Empty for an in-memory database.
    [[nodiscard]] std::string file() const;
    // Throws if the file has been removed or replaced since it was opened.
    void check_not_replaced() const;

    // Call these before and after an on-connect hook. They throw `connect`.
    void allow_writes();
    void restore_required_settings();

    // Runs a statement without parameters, and returns SQLite's result code. Stores the first
    // column of its last row in `value`.
    int pragma(const char* text, std::string* value = nullptr);

    // The durability level of PRAGMA synchronous: 0 off, 1 normal, 2 full, 3 extra.
    void set_synchronous(int level);
    [[nodiscard]] int synchronous() const noexcept { return synchronous_; }
    [[nodiscard]] int default_synchronous() const noexcept { return default_synchronous_; }

    // While on, commits do not wait for the disk. A power cut may then undo them, but neither harms the file nor
    // undoes an earlier commit that has waited. Call outside a transaction.
    void skip_syncs(bool on);

    // Call before each commit, because a handler may have set wal_autocheckpoint; see LockedCheckpoints.
    void keep_checkpoints_locked() noexcept {
        if (checkpoints_) checkpoints_->attach();
    }

    // Turns enforcement of foreign keys on or off. Call outside a transaction.
    void enforce_foreign_keys(bool on);

    void set_limits(SqliteLimits limits) noexcept { limits_ = limits; }
    [[nodiscard]] const SqliteLimits& limits() const noexcept { return limits_; }
    [[nodiscard]] SqliteTimeouts& timeouts() noexcept { return timeouts_; }
    // Sets both deadlines from the limits.
    void start_timeouts() noexcept;

    // The error of the call that has just returned `code`.
    [[nodiscard]] Error last_error(int code) const;
    [[noreturn]] void fail(int code) const { throw last_error(code); }

private:
    void open(const SqliteUrl& url);
    void check_readable();
    void send_synchronous(int level);
    void prepare_for_writing();
    void set_write_ahead_log();
    void lock_checkpoints();
    void check_opened(int code) const;

    std::optional<SimulatedTimeVfs> vfs_; // must outlive db_
    SqliteTimeouts timeouts_;             // must outlive db_, whose callbacks use it
    UniqueHandle<sqlite3, sqlite3_close_v2> db_;
    std::optional<LockedCheckpoints> checkpoints_;
    const std::string name_;
    const Use use_;
    const bool in_memory_;
    SqliteLimits limits_;
    std::optional<bool> foreign_keys_;
    int synchronous_ = 0;
    int default_synchronous_ = 0;
    std::optional<int> level_before_skipping_;
};

// Custom SQL functions that rowq's SQLite statements use.
// Registers rowq_is_id(value), which is 1 if as_id() accepts the value and otherwise 0, and
// rowq_uuid_text() and rowq_uuid_bytes(), which call format_uuid() and parse_uuid(). Returns the
// SQLite result code.
[[nodiscard]] int add_sqlite_functions(sqlite3* db) noexcept;

} // namespace rowq::detail::db
