// The Database implementation for SQLite.
#pragma once

#include "core/storage/db/drivers.hpp"
#include "core/storage/db/sqlite/shared_file.hpp"
#include "core/storage/db/sqlite/url.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>

namespace rowq::detail::db {

// Reads use this object's own connections. Writes go to the file's SqliteWriter, which the whole
// process shares.
//
// An in-memory database has a single connection, so its reads also run on the writer thread. A
// second connection would open a separate database, and SQLite's shared-cache mode locks whole
// tables and fails with "table is locked" instead of waiting.
class SqliteDatabase final : public Database, private FileLocks {
public:
    SqliteDatabase(SqliteUrl url, const Options& options);
    ~SqliteDatabase() override { close(); }

    [[nodiscard]] Kind kind() const noexcept override { return Kind::sqlite; }
    [[nodiscard]] std::string name() const override { return url_.text; }
    [[nodiscard]] Server server() override;
    Results read(std::span<const Call> calls, RunOptions limits) override;
    Results transact(const Work& work, RunOptions limits) override;
    [[nodiscard]] std::unique_ptr<PooledTransaction> open_transaction(RunOptions limits) override;
    void check_writable() const override;
    void check_may_wait() const override;
    [[nodiscard]] bool handler_holds_write_lock() override;
    void prepare(std::span<const Query> queries) override;
    [[nodiscard]] std::unique_ptr<CommitWatcher> watch_commits() override;
    [[nodiscard]] std::unique_ptr<UserSession> wrap_connection(void* handle) override {
        return wrap_sqlite_connection(handle);
    }
    [[nodiscard]] FileLocks* file_locks() noexcept override { return this; }
    void reserve(std::size_t connections) override { readers_.reserve(connections); }
    void set_shutdown_deadline(std::chrono::steady_clock::time_point at) noexcept override {
        shutdown_deadline_ = at;
    }
    void close() noexcept override;
    void reopen() noexcept override;

    // The writer shared by all users of this file in the process.
    [[nodiscard]] SqliteWriter& writer() { return file().writer(); }

private:
    // Forwards to the locks of the SqliteFile, which is opened on first use.
    [[nodiscard]] std::optional<FileLock> try_lock(std::uint64_t number) override;

    template <class Read>
    Results with_reader(const Read& work, Use use = Use::application);
    [[nodiscard]] SqliteFile& file();
    [[nodiscard]] std::unique_ptr<SqliteConnection> open_reader();
    [[nodiscard]] SqliteLimits limits() const;
    void check_open() const;

    const SqliteUrl url_;
    const Options options_;
    const SqliteLimits limits_;
    std::atomic<bool> closed_{false};
    // The deadline for lock waits, set by set_shutdown_deadline().
    std::atomic<std::chrono::steady_clock::time_point> shutdown_deadline_{
        std::chrono::steady_clock::time_point::max()};
    mutable std::mutex mutex_;
    std::shared_ptr<SqliteFile> file_; // set once, under mutex_
    Pool readers_;                     // of SqliteConnection; without reconnect backoff
};

} // namespace rowq::detail::db
