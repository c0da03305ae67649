// The Connection implementation for SQLite.
#pragma once

#include "core/foundation/base/unique_handle.hpp"
#include "core/storage/db/connect_hooks.hpp"
#include "core/storage/db/connection.hpp"
#include "core/storage/db/database_kind.hpp"
#include "core/storage/db/prepared_statements.hpp"
#include "core/storage/db/sqlite/handle.hpp"
#include "core/storage/db/sqlite/session_state.hpp"
#include "core/storage/db/sqlite/url.hpp"

#include <rowq/error.hpp>
#include <rowq/value.hpp>

#include <sqlite3.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <span>
#include <string_view>

namespace rowq::detail::db {

// Binds SQLite parameters and reads result columns.
// Converts by the value's storage class, because SQLite does not enforce declared column types.
[[nodiscard]] Value read_value(sqlite3_stmt* statement, int column);

// Returns the SQLite result code. Text and bytes are not copied, so `value` must stay alive while
// the statement executes.
[[nodiscard]] int bind_value(sqlite3_stmt* statement, int index, const Value& value);

class SqliteConnection final : public Connection {
public:
    using clock = SqliteHandle::clock;
    using Use = SqliteHandle::Use;

    // Opens the database; see SqliteHandle. Throws `connect`.
    SqliteConnection(const SqliteUrl& url, Use use, SqliteLimits limits);

    [[nodiscard]] SqliteHandle& handle() noexcept { return handle_; }

    // Runs an on-connect hook, outside a transaction. Throws `connect`.
    void set_up(const OnConnect& hook);

    // Like Connection::run(), except that a failed call does not abort an open transaction. The
    // caller decides whether to keep the earlier writes, unless SQLite has rolled them back itself
    // (check in_transaction()).
    Results run(std::span<const Call> calls, Frame frame = {}) override;

    // Runs the calls in one read snapshot. Throws if a call would write.
    Results read(std::span<const Call> calls);

    Result run_user(std::span<const Call> calls) override;
    void rollback() noexcept override;
    void savepoint() override;
    void release_savepoint();
    void rollback_to_savepoint() override;
    [[nodiscard]] std::string_view library() const noexcept override {
        return library_of(Kind::sqlite);
    }
    [[nodiscard]] NativeSession native() override;

    // set_handler_access(true) hands the connection to a handler and forbids it to end the
    // transaction. set_handler_access(false) discards the session state that the handler has
    // changed.
    void set_handler_access(bool on);
    void prepare(const Query& query) override;
    [[nodiscard]] bool in_transaction() const noexcept override;
    [[nodiscard]] bool usable() const noexcept override { return handle_.get() != nullptr; }
    [[nodiscard]] int socket() const noexcept override { return -1; }
    void close() noexcept override;

    // Transaction control for SqliteWriter's group commit. try_begin() and try_commit() return
    // false if the lock is still unavailable at `until`. On other errors try_commit() rolls back
    // and throws.
    [[nodiscard]] bool try_begin(clock::time_point until);
    [[nodiscard]] bool try_commit(clock::time_point until);

    // Throws if a deferred foreign key would make the open transaction fail to commit.
    void check_deferred_foreign_keys() const;

    // Builds the error for a lock wait that timed out after `waited`.
    [[nodiscard]] Error lock_timeout_error(std::chrono::milliseconds waited) const;

    // The number of write transactions committed, counted by the commit hook. Thread safe.
    [[nodiscard]] std::int64_t commits() const noexcept { return commits_.load(); }

private:
    friend class SqliteSessionState;
    using StatementPtr = UniqueHandle<sqlite3_stmt, sqlite3_finalize>;

    void check_usable() const;
    void install_hooks();
    [[nodiscard]] StatementPtr compile(const Query& query);
    [[nodiscard]] sqlite3_stmt* statement(const Query& query);
    Result execute(const Call& call);
    void bind(sqlite3_stmt* statement, const Call& call);
    void collect(sqlite3_stmt* statement, Result& result);
    int step_control(const Query& query);
    void execute_control(const Query& query);
    void execute_without_timeout(const Query& query);
    [[noreturn]] void fail_step(int code, const Query& query);

    SqliteHandle handle_; // must outlive the prepared statements
    PreparedStatements<StatementPtr> prepared_;
    SqliteSessionState session_state_{*this};
    SessionSetup setup_{*this};
    bool read_only_ = false;
    bool handler_access_ = false;
    std::atomic<std::int64_t> commits_{0};
};

} // namespace rowq::detail::db
