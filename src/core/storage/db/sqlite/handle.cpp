#include "core/storage/db/sqlite/handle.hpp"

#include "core/foundation/base/backoff.hpp"
#include "core/foundation/base/uuid.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/foundation/runtime/timeline.hpp"
#include "core/storage/db/fork.hpp"
#include "core/storage/db/sqlite/description_locks.hpp"
#include "core/storage/db/sqlite/error.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <mutex>
#include <new>
#include <set>
#include <string_view>
#include <thread>
#include <utility>

namespace rowq::detail::db {

void SqliteTimeouts::attach(sqlite3* db) noexcept {
    sqlite3_busy_handler(
        db,
        [](void* self, int tries) {
            return static_cast<SqliteTimeouts*>(self)->pause(tries) ? 1 : 0;
        },
        this);
    // Check the statement timeout every 10,000 VM instructions. That is about once a millisecond,
    // so the cost is negligible.
    sqlite3_progress_handler(
        db, 10'000,
        [](void* self) {
            return clock::now() >= static_cast<SqliteTimeouts*>(self)->statement_deadline_ ? 1 : 0;
        },
        this);
}

bool SqliteTimeouts::pause(int tries) const noexcept {
    const clock::time_point now = clock::now();
    if (now >= lock_deadline_) return false;
    constexpr Backoff backoff{std::chrono::microseconds(64), max_pause};
    const clock::duration delay = backoff.delay(tries + 1, runtime::Timeline::real().jitter());
    std::this_thread::sleep_for(std::min(delay, lock_deadline_ - now));
    return true;
}

namespace {

// SQLite records the process's file locks in a table keyed by device and inode. A child inherits
// the table but not the locks, so even a new connection would skip locking (and lose commits when
// the parent deletes the write-ahead log) or wait for a writer thread that does not exist.
// Closing the inherited connections is no remedy: their rollback writes to shared memory.
//
// The child therefore reports a different device number to SQLite for the parent's databases, which
// gives new connections a fresh table entry.

struct SqliteForkState {
    using Files = std::set<std::pair<dev_t, ino_t>>;
    std::mutex mutex;
    Files opened;    // databases opened by this process; guarded by mutex
    Files inherited; // databases opened by ancestor processes; constant after fork()
};
SqliteForkState* sqlite_fork_state = nullptr; // never destroyed: SQLite may be used during exit()

// Held across fork() so that the child does not inherit them locked. In SQLite's locking order.
constexpr std::array sqlite_global_mutexes{SQLITE_MUTEX_STATIC_OPEN, SQLITE_MUTEX_STATIC_PRNG,
                                           SQLITE_MUTEX_STATIC_MAIN, SQLITE_MUTEX_STATIC_VFS1,
                                           SQLITE_MUTEX_STATIC_LRU,  SQLITE_MUTEX_STATIC_PMEM,
                                           SQLITE_MUTEX_STATIC_MEM};

void lock_sqlite_globals() {
    sqlite_fork_state->mutex.lock();
    for (const int id : sqlite_global_mutexes) sqlite3_mutex_enter(sqlite3_mutex_alloc(id));
}

void unlock_sqlite_globals() {
    for (const int id : sqlite_global_mutexes) sqlite3_mutex_leave(sqlite3_mutex_alloc(id));
    sqlite_fork_state->mutex.unlock();
}

// Linux leaves the bits of a device number from 48 unused. On macOS, which has only 32, those from 16
// are the high end of the minor number.
constexpr int unused_device_bits = sizeof(dev_t) == 8 ? 48 : 16;

// Wraps SQLite's stat() or fstat(), whose first parameter is a File.
template <class File>
void remap_inherited_devices(sqlite3_vfs& vfs, const char* system_call) {
    using Stat = int (*)(File, struct stat*);
    static Stat original = nullptr;
    if (original != nullptr) return; // an ancestor process has already installed the wrapper
    original = reinterpret_cast<Stat>(vfs.xGetSystemCall(&vfs, system_call));
    const Stat wrapper = [](File file, struct stat* status) {
        const int result = original(file, status);
        if (result == 0 && sqlite_fork_state->inherited.contains({status->st_dev, status->st_ino}))
            status->st_dev ^= static_cast<dev_t>(fork_depth()) << unused_device_bits;
        return result;
    };
    vfs.xSetSystemCall(&vfs, system_call, reinterpret_cast<sqlite3_syscall_ptr>(wrapper));
}

void reset_sqlite_in_child() {
    unlock_sqlite_globals();
    sqlite_fork_state->inherited.merge(sqlite_fork_state->opened);
    if (sqlite3_vfs* const vfs = sqlite3_vfs_find("unix")) {
        remap_inherited_devices<const char*>(*vfs, "stat");
        remap_inherited_devices<int>(*vfs, "fstat");
    }
}

// Lets a forked child open an SQLite database that its parent has open.
// Call after opening a connection and before its first statement. `path` is empty for an in-memory
// database.
void prepare_sqlite_for_fork(const std::string& path) {
    [[maybe_unused]] static const int registered = [] {
        prepare_description_locks_for_fork();
        sqlite_fork_state = &process_local<SqliteForkState>(); // children keep this instance
        return pthread_atfork(lock_sqlite_globals, unlock_sqlite_globals, reset_sqlite_in_child);
    }();
    struct stat status {};
    if (::stat(path.c_str(), &status) != 0) return;
    const std::lock_guard lock(sqlite_fork_state->mutex);
    sqlite_fork_state->opened.emplace(status.st_dev, status.st_ino);
}

// A 32 MiB page cache. Round-robin claims over many FIFO groups touch scattered pages, which the
// default 2 MiB cache would read and write repeatedly.
constexpr const char* writer_cache = "PRAGMA cache_size = -32768";

// Copies it only once, because each registration writes to it.
const sqlite3_vfs& default_vfs() {
    static const sqlite3_vfs copy = *sqlite3_vfs_find(nullptr);
    return copy;
}

int open_flags(SqliteMode mode, bool writer) noexcept {
    if (mode == SqliteMode::read_only) return SQLITE_OPEN_READONLY;
    const bool creates = writer && mode == SqliteMode::create;
    return SQLITE_OPEN_READWRITE | (creates ? SQLITE_OPEN_CREATE : 0);
}

// SQLite would let every user read a new file. It gives its other files the database's mode, and reports any
// failure. Closing a file drops the process's POSIX locks on it, so an existing one is not opened.
void create_closed_to_others(const char* path) noexcept {
    if (struct stat status{}; ::stat(path, &status) == 0) return;
    const int file = ::open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0660);
    if (file >= 0) ::close(file);
}

bool is_id(sqlite3_value* value) {
    const int type = sqlite3_value_type(value);
    if (type != SQLITE_TEXT) return type == SQLITE_INTEGER;
    const auto* text = reinterpret_cast<const char*>(sqlite3_value_text(value));
    if (text == nullptr) return false;
    return is_text_id(std::string_view(text, static_cast<std::size_t>(sqlite3_value_bytes(value))));
}

void sql_is_id(sqlite3_context* context, int, sqlite3_value** values) {
    sqlite3_result_int(context, is_id(*values) ? 1 : 0);
}

std::string_view argument_bytes(sqlite3_value* value) {
    const auto* bytes = static_cast<const char*>(sqlite3_value_blob(value));
    if (bytes == nullptr) return {};
    return {bytes, static_cast<std::size_t>(sqlite3_value_bytes(value))};
}

void sql_uuid_text(sqlite3_context* context, int, sqlite3_value** values) try {
    const auto text = format_uuid(argument_bytes(*values));
    sqlite3_result_text64(context, text.data(), text.size(), SQLITE_TRANSIENT, SQLITE_UTF8);
} catch (const std::bad_alloc&) {
    sqlite3_result_error_nomem(context);
}

void sql_uuid_bytes(sqlite3_context* context, int, sqlite3_value** values) try {
    const auto* text = reinterpret_cast<const char*>(sqlite3_value_text(*values));
    if (text == nullptr) return;
    if (const auto bytes = parse_uuid(text))
        sqlite3_result_blob64(context, bytes->data(), bytes->size(), SQLITE_TRANSIENT);
} catch (const std::bad_alloc&) {
    sqlite3_result_error_nomem(context);
}

} // namespace

SimulatedTimeVfs::SimulatedTimeVfs(runtime::Timeline timeline)
    : sqlite3_vfs(default_vfs()),
      timeline_(std::move(timeline)),
      name_(fmt::format("rowq-{}", fmt::ptr(this))) {
    zName = name_.c_str();
    xCurrentTimeInt64 = [](sqlite3_vfs* self, sqlite3_int64* julian_ms) {
        constexpr sqlite3_int64 unix_epoch = 210'866'760'000'000; // Julian day 2,440,587.5
        const auto now = static_cast<SimulatedTimeVfs*>(self)->timeline_.wall_time();
        *julian_ms = unix_epoch + now.time_since_epoch() / std::chrono::milliseconds(1);
        return SQLITE_OK;
    };
    sqlite3_vfs_register(this, 0);
}

SqliteHandle::SqliteHandle(const SqliteUrl& url, Use use, SqliteLimits limits)
    : name_(url.display_name()), use_(use), in_memory_(url.in_memory()), limits_(limits) {
    open(url);
    if (is_writer() && !in_memory_)
        prepare_for_writing();
    else
        check_readable();
    std::string level;
    check_opened(pragma("PRAGMA synchronous", &level));
    synchronous_ = default_synchronous_ = std::stoi(level);
    if (url.synchronous) set_synchronous(*url.synchronous);
    enforce_foreign_keys(url.foreign_keys);
}

void SqliteHandle::open(const SqliteUrl& url) try {
    if (sqlite3_threadsafe() == 0)
        throw cannot_open(name_, "the SQLite library was built without thread safety");
    static_cast<void>(try_to_isolate_locks());
    const char* const path = in_memory_ ? ":memory:" : url.path.c_str();
    const int flags = open_flags(url.mode, is_writer()) | SQLITE_OPEN_NOMUTEX;
    if (!in_memory_ && (flags & SQLITE_OPEN_CREATE) != 0) create_closed_to_others(path);
    sqlite3* raw = nullptr;
    if (auto timeline = runtime::Timeline::of(url.path); timeline.is_simulated())
        vfs_.emplace(std::move(timeline));
    const int code = sqlite3_open_v2(path, &raw, flags, vfs_ ? vfs_->name() : nullptr);
    db_.reset(raw);
    check_opened(code);
    prepare_sqlite_for_fork(file());
    sqlite3_extended_result_codes(raw, 1);
    // Make an unknown double-quoted column an error instead of a string literal.
    sqlite3_db_config(raw, SQLITE_DBCONFIG_DQS_DML, 0, nullptr);
    check_opened(add_sqlite_functions(raw));
    timeouts_.attach(raw);
} catch (const Error& error) {
    if (!url.text.starts_with("sqlite:///")) throw;
    throw Error(
        error.code(),
        error.text() +
            "; unlike in SQLAlchemy, sqlite:///PATH is absolute, and sqlite:PATH relative",
        error.details());
}

// SQLite opens files lazily, so only a statement shows that this is a readable database.
void SqliteHandle::check_readable() {
    start_timeouts();
    check_opened(pragma(is_writer() ? "PRAGMA user_version" : "PRAGMA query_only = 1"));
    check_opened(pragma("PRAGMA schema_version"));
}

void SqliteHandle::prepare_for_writing() {
    if (sqlite3_db_readonly(db_.get(), "main") != 0)
        throw cannot_open(
            name_, "this user may read but not write it; grant write permission or add mode=ro to "
                   "the URL");
    set_write_ahead_log();
    pragma(writer_cache);
    lock_checkpoints();
}

// Takes over the size of the log that SQLite, or an on-connect hook, has set for automatic checkpoints.
void SqliteHandle::lock_checkpoints() {
    if (!LockedCheckpoints::are_needed()) return;
    std::string pages;
    check_opened(pragma("PRAGMA wal_autocheckpoint", &pages));
    if (!checkpoints_)
        checkpoints_.emplace(db_.get(), std::stoi(pages));
    else if (checkpoints_->attach())
        checkpoints_->set_pages(std::stoi(pages));
}

void SqliteHandle::allow_writes() {
    keep_checkpoints_locked(); // or the reset after a handler would look like the hook's setting
    check_opened(pragma("PRAGMA query_only = 0"));
}

void SqliteHandle::restore_required_settings() {
    timeouts_.attach(db_.get()); // setting busy_timeout replaces the busy handler
    check_opened(pragma(is_writer() ? "PRAGMA query_only = 0" : "PRAGMA query_only = 1"));
    if (!is_writer() || in_memory_) return;
    set_write_ahead_log();
    lock_checkpoints();
}

// Enables WAL mode. Needs its own retry loop, because SQLite does not always call the busy handler
// while another connection is enabling or recovering the log.
void SqliteHandle::set_write_ahead_log() {
    timeouts_.set(clock::now() + limits_.lock);
    for (int tries = 0;; ++tries) {
        std::string mode;
        const int code = pragma("PRAGMA journal_mode = WAL", &mode);
        if (code == SQLITE_OK && mode == "wal") return;
        if (is_sqlite_busy(code) && timeouts_.pause(tries)) continue;
        check_opened(code);
        throw cannot_open(
            name_, fmt::format("SQLite cannot switch it from journal_mode={} to WAL", mode));
    }
}

void SqliteHandle::check_opened(int code) const {
    if (code != SQLITE_OK) throw sqlite_open_error(db_.get(), code, name_, limits_.lock);
}

std::string SqliteHandle::file() const {
    const char* const name = sqlite3_db_filename(db_.get(), "main");
    return name != nullptr ? name : "";
}

void SqliteHandle::check_not_replaced() const {
    int moved = 0;
    if (!in_memory_ &&
        sqlite3_file_control(db_.get(), "main", SQLITE_FCNTL_HAS_MOVED, &moved) == SQLITE_OK &&
        moved != 0)
        throw Error(
            ErrorCode::database,
            fmt::format(
                "{} was removed or replaced while in use; further writes would be lost and are "
                "rejected; restart this process",
                name_));
}

int SqliteHandle::pragma(const char* text, std::string* value) {
    const auto keep = [](void* to, int columns, char** values, char**) {
        if (to != nullptr && columns > 0 && values[0] != nullptr)
            *static_cast<std::string*>(to) = values[0];
        return 0;
    };
    return sqlite3_exec(db_.get(), text, keep, value, nullptr);
}

void SqliteHandle::send_synchronous(int level) {
    const int code = pragma(fmt::format("PRAGMA synchronous = {}", level).c_str());
    if (code != SQLITE_OK) fail(code);
}

void SqliteHandle::set_synchronous(int level) {
    send_synchronous(level);
    synchronous_ = level;
    level_before_skipping_.reset();
}

// Asks for the level, because an on-connect hook may have changed it.
void SqliteHandle::skip_syncs(bool on) {
    constexpr int normal = 1; // with a write-ahead log, only checkpoints sync
    if (on == level_before_skipping_.has_value() || !db_) return;
    if (!on) {
        send_synchronous(*level_before_skipping_);
        return level_before_skipping_.reset();
    }
    std::string level;
    if (const int code = pragma("PRAGMA synchronous", &level); code != SQLITE_OK) fail(code);
    level_before_skipping_ = std::stoi(level);
    send_synchronous(std::min(*level_before_skipping_, normal));
}

void SqliteHandle::enforce_foreign_keys(bool on) {
    if (foreign_keys_ == on || !db_) return;
    const int code = sqlite3_db_config(db_.get(), SQLITE_DBCONFIG_ENABLE_FKEY, on ? 1 : 0, nullptr);
    if (code != SQLITE_OK) fail(code);
    foreign_keys_ = on;
}

void SqliteHandle::start_timeouts() noexcept {
    const clock::time_point now = clock::now();
    timeouts_.set(now + limits_.lock, now + limits_.statement);
}

Error SqliteHandle::last_error(int code) const {
    const bool timed_out = (code & 0xff) == SQLITE_INTERRUPT;
    return sqlite_error(db_.get(), code, name_, timed_out ? limits_.statement : limits_.lock);
}

int add_sqlite_functions(sqlite3* db) noexcept {
    for (const auto& [name, function] :
         {std::pair{"rowq_is_id", &sql_is_id}, std::pair{"rowq_uuid_text", &sql_uuid_text},
          std::pair{"rowq_uuid_bytes", &sql_uuid_bytes}}) {
        const int code = sqlite3_create_function_v2(
            db, name, 1, SQLITE_UTF8 | SQLITE_DETERMINISTIC, nullptr, function, nullptr, nullptr,
            nullptr);
        if (code != SQLITE_OK) return code;
    }
    return SQLITE_OK;
}

} // namespace rowq::detail::db
