// Keeps a handler's SQLite connection state away from rowq's statements and from the next job.
#pragma once

#include "core/storage/db/query.hpp"

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace rowq::detail::db {

class SqliteConnection;

// Undoes a handler's PRAGMAs, ATTACHes and temporary objects. SQLite's authorizer callback detects
// them, so other handlers cost nothing. The connection is reset rather than reopened, because it
// may hold an in-memory database or the uncommitted writes of other jobs.
class SqliteSessionState {
public:
    explicit SqliteSessionState(SqliteConnection& connection) noexcept : connection_(connection) {}

    // Records whether a handler's statement changes connection state. Called by the authorizer.
    void observe(int action, const char* database) noexcept;

    // Restores the pragmas that the handler has set. Call before the handler's statements.
    void resume();
    // Restores rowq's pragmas and drops temporary objects that would interfere with its `calls`.
    void suspend(std::span<const Call> calls);
    // Discards the handler's connection state. Call after the handler and again before the next
    // transaction, because a database cannot be detached during a transaction that has used it.
    void reset();
    // Call before an on-connect hook, so that later resets keep its changes.
    void forget_baseline();

private:
    using Statements = std::vector<std::string>;

    [[nodiscard]] Statements snapshot();
    [[nodiscard]] Statements cleanup_statements();
    [[nodiscard]] bool is_kept(const std::string& cleanup) const;
    void apply(const Statements& wanted, const Statements& current);
    void execute(const std::string& statement);
    [[nodiscard]] Statements generate(std::string query, Parameters values = {});

    SqliteConnection& connection_;
    Statements baseline_;                 // rowq's pragmas; read before the first handler runs
    std::optional<Statements> suspended_; // the handler's pragmas while rowq's are in effect
    Statements kept_; // the cleanup statements for objects that on-connect hooks created
    bool dirty_ = false;
    bool dropped_object_ = false;
};

} // namespace rowq::detail::db
