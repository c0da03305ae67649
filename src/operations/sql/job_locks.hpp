// Queries for the sessions that lock a job's table, row or key on a database server.
#pragma once

#include "core/storage/sql/table_sql.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace rowq::detail::sql {

// The columns of a query for lock holders. Any of them may be NULL.
enum class HolderColumn : std::uint8_t {
    session,  // the backend's pid, or the connection id
    prepared, // the name of a prepared transaction, which has no session
    age,      // of its transaction, in seconds
    user,
    client,     // the application's name or address
    state,      // such as "idle in transaction"
    query,      // the current or last statement
    terminate,  // a statement that ends the session or transaction
    certain,    // 1; or 0 if the server reveals only that the session might be the holder
    mode,       // of a table lock
    blocked_by, // if the session still waits for its table lock: the sessions that it waits for
};

// Alternatives, the most precise first. Each lists the most likely holder first.
using HolderQueries = std::vector<Statement>;

struct TableLockQueries {
    Statement read_probe; // reads nothing, but waits for a lock that blocks readers
    // The same for a lock that blocks writers. Empty if `holders` finds all such locks.
    std::optional<Statement> write_probe;
    HolderQueries holders;
};

// These queries take the job's id as Parameter::id.
struct RowLockQueries {
    // Returns no row if the row is locked, and otherwise locks it until the commit. Empty if
    // `row_holders` finds all row locks.
    std::optional<Statement> probe;
    HolderQueries row_holders;
    HolderQueries key_holders;  // empty without advisory locks
    HolderQueries waiters = {}; // the sessions that wait to lock the row
    // Takes the weakest lock on the row, which no claim skips, unless it would have to wait. After
    // that, `row_holders` can tell which holders merely refer to the row, and leaves those out.
    std::optional<Statement> reveal_strengths = {};
};

// Both return nothing for a database without sessions. The first needs no catalog.
[[nodiscard]] std::optional<TableLockQueries> table_lock_queries(
    db::Kind kind, const TableSpec& table);
[[nodiscard]] std::optional<RowLockQueries> row_lock_queries(db::Kind kind, const TableSql& t);

// Selects the path of SQLite's database file, which is empty for an in-memory database.
[[nodiscard]] Statement select_sqlite_path();

[[nodiscard]] TableLockQueries postgres_table_lock_queries(const TableSql& t);
[[nodiscard]] RowLockQueries postgres_row_lock_queries(const TableSql& t);
[[nodiscard]] TableLockQueries mysql_table_lock_queries(const TableSql& t);
// MariaDB has no performance_schema.data_locks.
[[nodiscard]] RowLockQueries mysql_row_lock_queries(const TableSql& t, bool has_data_locks);
// The condition that the InnoDB transaction `t`, with its session `s`, waits for a row lock in a
// statement on a table that has a foreign key to the job table.
[[nodiscard]] std::string mysql_waits_in_referencing_table(const TableSql& t);

} // namespace rowq::detail::sql
