// Keeps a handler's SQLite connection state away from rowq's statements and from the next job.
#pragma once

#include "db/query.hpp"

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace rowq::detail::db {

class SqliteConnection;

// The authorizer sees every PRAGMA, ATTACH and temporary object, also on the native handle, so a
// handler that uses none of them costs nothing. The connection is repaired in place: it may hold
// an in-memory database, or the uncommitted writes of other jobs.
class SqliteSessionState {
public:
    explicit SqliteSessionState(SqliteConnection& connection) noexcept : connection_(connection) {}

    // Takes the authorizer's action code and database name while a handler has the connection.
    void observe(int action, const char* database) noexcept;

    // Call before the handler's statements.
    void resume();
    // Call before rowq's own statements.
    void suspend(std::span<const Call> calls);
    // Call after the handler, and again before a transaction: a database that a transaction has
    // used cannot be detached until it ends.
    void reset();

private:
    using Statements = std::vector<std::string>;

    [[nodiscard]] Statements snapshot();
    void apply(const Statements& wanted, const Statements& current);
    void execute(const std::string& statement);
    [[nodiscard]] Statements generate(std::string query, Parameters values = {});

    SqliteConnection& connection_;
    Statements baseline_;                 // empty until the first handler uses the connection
    std::optional<Statements> suspended_; // the handler's pragmas while rowq's are in effect
    bool dirty_ = false;
    bool dropped_object_ = false;
};

} // namespace rowq::detail::db
