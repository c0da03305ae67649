#include "core/storage/db/sqlite/database.hpp"

#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/foundation/platform/files.hpp"
#include "core/storage/db/database.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <stdexcept>
#include <utility>

namespace rowq::detail::db {

namespace {

// How long poll() waits for the write lock. Exceeds both a typical commit and the interval at which
// another process's busy SqliteWriter yields the lock.
constexpr std::chrono::milliseconds commit_poll_wait{250};

// Detects external commits to an SQLite file.
// Watches the write-ahead log, which exists for as long as this process has the database open. A
// write to the log alone proves nothing: it may be rowq's own, and it comes before SQLite makes the
// commit visible in shared memory. poll() therefore takes the write lock, which waits for the other
// transaction to end, and reads the writer's `data_version`, which only other connections' commits
// change.
class SqliteCommitWatcher final : public CommitWatcher {
public:
    // `log` is the path of the write-ahead log. Throws `listen` if it cannot be watched, for
    // example because of an inotify limit.
    SqliteCommitWatcher(Database& database, const std::string& log) try
        : database_(database), log_(platform::watch_file(log)) {
    } catch (const std::runtime_error& why) {
        throw Error(
            ErrorCode::listen,
            fmt::format(
                "{} cannot be watched ({}): jobs from other processes will be found by polling",
                log, why.what()));
    }

    [[nodiscard]] int descriptor() const noexcept override { return log_->descriptor(); }
    [[nodiscard]] bool poll() noexcept override {
        maybe_changed_ |= log_->was_written();
        if (!maybe_changed_) return false;
        try {
            static const auto& data_version = never_destroyed<Query>("PRAGMA data_version");
            const std::array calls{Call{&data_version, {}}};
            const auto results =
                database_.write(calls, {.response = commit_poll_wait, .may_be_lost = true});
            const std::int64_t version = as_integer(results.front().at(0, 0)).value();
            maybe_changed_ = false;
            return std::exchange(version_, version) != version;
        } catch (...) {
            return false; // usually the write lock was unavailable; the next call checks again
        }
    }

    [[nodiscard]] bool needs_poll() const noexcept override {
        return maybe_changed_ || descriptor() < 0;
    }

private:
    Database& database_;
    const std::unique_ptr<platform::FileWatcher> log_;
    bool maybe_changed_ = true; // the log may have changed since `data_version` was last read
    std::int64_t version_ = -1;
};

} // namespace

std::unique_ptr<Database> open_sqlite(std::string_view url, const Options& options) {
    return std::make_unique<SqliteDatabase>(parse_sqlite_url(url), options);
}

SqliteDatabase::SqliteDatabase(SqliteUrl url, const Options& options)
    : url_(std::move(url)),
      options_(options),
      limits_(sqlite_limits(url_, options)),
      readers_(
          [this] { return open_reader(); }, options.pool_size, options.acquire_timeout, Backoff{}) {
}

template <class Read>
Results SqliteDatabase::with_reader(const Read& work, Use use) {
    if (url_.in_memory()) return writer().read(this, work, limits_);
    return work(static_cast<SqliteConnection&>(*readers_.acquire({}, use)));
}

Server SqliteDatabase::server() {
    check_open();
    if (url_.mode == SqliteMode::read_only)
        static_cast<void>(readers_.acquire());
    else
        static_cast<void>(file());
    const int number = sqlite3_libversion_number();
    return {Kind::sqlite, number / 1'000'000, number / 1'000 % 1'000, sqlite3_libversion()};
}

Results SqliteDatabase::read(std::span<const Call> calls, RunOptions requested) {
    check_open();
    if (calls.empty()) return {};
    // After a late poll, all services read at once. Read connections never close, so services must share a few.
    // A service's read is recognised by its time limit.
    const bool is_limited =
        requested.lock.count() > 0 || requested.response != RunOptions().response;
    return with_reader(
        [calls](SqliteConnection& session) { return session.read(calls); },
        is_limited ? requested.use : Use::application);
}

Results SqliteDatabase::transact(const Work& work, RunOptions requested) {
    check_open();
    check_writable();
    SqliteLimits shortened = limits();
    shortened.lock = std::min(shortened.lock, requested.response);
    shortened.may_be_lost |= requested.may_be_lost;
    return writer().write(
        this,
        [&work](SqliteConnection& session) {
            Transaction transaction(session, {}); // the writer begins and commits
            return work(transaction);
        },
        shortened);
}

std::unique_ptr<CommitWatcher> SqliteDatabase::watch_commits() {
    check_open();
    if (url_.in_memory()) return std::make_unique<CommitWatcher>();
    return std::make_unique<SqliteCommitWatcher>(*this, file().path() + "-wal");
}

std::unique_ptr<PooledTransaction> SqliteDatabase::open_transaction(RunOptions) {
    check_open();
    check_writable();
    return writer().open_transaction(this, limits(), shutdown_deadline_);
}

void SqliteDatabase::prepare(std::span<const Query> queries) {
    check_open();
    with_reader([queries](SqliteConnection& session) {
        for (const Query& query : queries) session.prepare(query);
        return Results{};
    });
}

SqliteLimits SqliteDatabase::limits() const {
    using std::chrono::milliseconds;
    const auto left = shutdown_deadline_.load() - std::chrono::steady_clock::now();
    SqliteLimits shortened = limits_;
    // A test's database need not survive a power cut.
    shortened.may_be_lost = timeline().is_simulated();
    if (left < shortened.lock)
        shortened.lock = std::max(milliseconds(0), std::chrono::floor<milliseconds>(left));
    return shortened;
}

void SqliteDatabase::close() noexcept {
    closed_ = true;
    readers_.close();
    const std::lock_guard lock(mutex_);
    if (file_ != nullptr) file_->writer().cancel(this);
}

void SqliteDatabase::reopen() noexcept {
    readers_.reopen();
    closed_ = false;
}

std::optional<FileLock> SqliteDatabase::try_lock(std::uint64_t number) {
    check_open();
    check_writable();
    return file().file_locks().try_lock(number);
}

SqliteFile& SqliteDatabase::file() {
    const std::lock_guard lock(mutex_);
    if (file_ != nullptr) return *file_;
    auto opened = SqliteFile::open(url_, options_);
    const auto set_up = [this](SqliteConnection& session) {
        session.set_up(options_.hooks.on_connect);
        return Results();
    };
    if (options_.hooks.on_connect) opened->writer().read(this, set_up, limits_);
    file_ = std::move(opened);
    return *file_;
}

// Opens a reader with the writer's path, so that both use the same write-ahead log.
std::unique_ptr<SqliteConnection> SqliteDatabase::open_reader() {
    SqliteUrl url = url_;
    if (url_.mode != SqliteMode::read_only)
        url.path = file().path();
    else if (const std::shared_ptr<SqliteFile> existing = SqliteFile::find(url_.path))
        url.path = existing->path();
    auto reader = std::make_unique<SqliteConnection>(url, SqliteConnection::Use::reader, limits_);
    if (options_.hooks.on_connect) reader->set_up(options_.hooks.on_connect);
    return reader;
}

void SqliteDatabase::check_open() const {
    if (closed_)
        throw Error(
            ErrorCode::closed,
            fmt::format("rowq has already closed its connections to {}", url_.display_name()));
}

void SqliteDatabase::check_may_wait() const {
    const std::lock_guard lock(mutex_);
    if (file_ != nullptr) file_->writer().check_may_wait();
}

bool SqliteDatabase::handler_holds_write_lock() {
    const std::lock_guard lock(mutex_);
    return file_ != nullptr && file_->writer().is_checked_out();
}

void SqliteDatabase::check_writable() const {
    if (url_.mode == SqliteMode::read_only)
        throw Error(
            ErrorCode::database,
            fmt::format(
                "{} is read-only because its connection URL has mode=ro", url_.display_name()));
}

} // namespace rowq::detail::db
