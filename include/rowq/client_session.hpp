// A job commits with the application's other changes only if it is inserted on the same connection.
// This interface lets a publisher use the connection of any database client. See
// docs/guides/publishing.md.
#pragma once

#include <rowq/value.hpp>

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace rowq {

/// How a database client marks the parameters of a statement.
enum class Placeholders : std::uint8_t {
    question_mark, ///< `?`, as in ODBC and Python's sqlite3
    percent_s,     ///< `%s`, with `%%` for a percent sign, as in psycopg and PyMySQL
    dollar_number, ///< `$1`, `$2` and so on, as in libpq
};

/// Adapts a connection to the broker's database. Pass it as the first argument of any push.
///
/// rowq changes no setting of the session, which must use UTF-8. On PostgreSQL, a rejected job may
/// abort the transaction, like any other statement that fails.
///
/// @par Thread safety
/// The methods are called only during a push, on its thread.
class ClientSession {
public:
    /// The rows of a result, each with one value per column.
    using Result = std::vector<std::vector<Value>>;

    virtual ~ClientSession() = default;

    /// Runs one statement and returns its rows, with integers as integers. The columns of a result
    /// have distinct names, so a client that keys rows by name loses none.
    ///
    /// For an INSERT on MySQL and MariaDB, return the generated id as the only value if the client
    /// reports it. Otherwise rowq asks for it with a second statement.
    ///
    /// @param parameters One for each placeholder, in order. Times are passed as text. On
    ///   PostgreSQL, leave the type of a text to the server. A job with parents or a deadline
    ///   also needs Bytes.
    /// @throws Error with ErrorCause::duplicate for MySQL's error 1062, from which a unique push
    ///   recovers. Any other exception ends the push and reaches its caller.
    virtual Result execute(const std::string& sql, std::span<const Value> parameters) = 0;

    /// Returns the syntax that execute() expects.
    [[nodiscard]] virtual Placeholders placeholders() const noexcept = 0;

    /// Returns whether the next statement, even a SAVEPOINT, is part of a transaction that the
    /// application will commit. If not, the push commits by itself. Default: true.
    [[nodiscard]] virtual bool in_transaction() const noexcept { return true; }
};

} // namespace rowq
