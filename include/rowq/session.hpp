// A job commits with the application's other changes only if it is written on the same connection. So
// every call that writes can take that connection as its first argument. See docs/guides/publishing.md.
#pragma once

#include <rowq/detail/access.hpp>
#include <rowq/detail/tx_state.hpp>
#include <rowq/tx.hpp>
#include <rowq/value.hpp>

#include <concepts>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <type_traits>
#include <vector>

namespace rowq {

/// How a database client marks the parameters of a statement.
enum class Placeholders : std::uint8_t {
    question_mark, ///< `?`, as in ODBC and Python's sqlite3
    percent_s,     ///< `%s`, with `%%` for a percent sign, as in psycopg and PyMySQL
    dollar_number, ///< `$1`, `$2` and so on, as in libpq
};

/// Adapts a connection to the broker's database. Pass it wherever a Session is taken.
///
/// rowq changes no setting of the session, which must use UTF-8. On PostgreSQL, a rejected job may
/// abort the transaction, like any other statement that fails.
///
/// @par Thread safety
/// The methods are called only during the call that is given the session, on its thread.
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

namespace detail {

// Specialisations provide `static NativeSession of(T&)`. See rowq/native/ for raw handles and
// rowq/bridges/ for other libraries' types.
template <class T>
struct SessionOf;

template <class T>
concept NativeConnection = requires(std::remove_cvref_t<T>& connection) {
    { SessionOf<std::remove_cvref_t<T>>::of(connection) } -> std::same_as<NativeSession>;
};

// At most one member is set. With none, a call writes in a transaction of its own.
struct SessionTarget {
    TxState* tx = nullptr;
    std::optional<NativeSession> native = {};
    ClientSession* client = nullptr;
};

} // namespace detail

/// The connection or transaction in which a push, an event, a signal or a job group is written.
///
/// Pass your connection, which converts to a Session. The write commits with its open transaction, or at once if
/// there is none. Session settings are not changed, and only the connection's own timeouts apply. It must
/// be to the broker's database.
///
/// The calls throw Error `invalid_config` if the connection is busy, or is for another kind of database than the
/// broker. On MySQL and MariaDB, ErrorCause::conflict means that the server has rolled your transaction back.
///
/// @par Lifetime
/// A Session is a view, like std::string_view. It does not own the connection.
/// @par Thread safety
/// No other thread may use the connection during the call.
class Session {
public:
    /// The transaction of a handler or a step. Errors act as in Tx::run().
    Session(Tx& tx) // NOLINT(google-explicit-constructor)
        : target_{.tx = &detail::Access::state(tx)} {}
    /// A `PGconn*`, `MYSQL*` or `sqlite3*` with its header in `rowq/native/`, or the transaction
    /// or connection of another library with its header in `rowq/bridges/`.
    template <detail::NativeConnection Connection>
    Session(Connection&& connection) // NOLINT(bugprone-forwarding-reference-overload)
        : target_{.native = detail::SessionOf<std::remove_cvref_t<Connection>>::of(connection)} {}
    /// Your own adapter for any other client.
    Session(ClientSession& client) noexcept // NOLINT(google-explicit-constructor)
        : target_{.client = &client} {}

private:
    friend struct detail::Access;

    detail::SessionTarget target_;
};

} // namespace rowq
