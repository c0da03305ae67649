#include "core/storage/db/mysql/error.hpp"

#include <errmsg.h>
#include <fmt/format.h>
#include <mysqld_error.h>

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::db {

namespace {

// Error numbers that mysqld_error.h may lack, because each vendor's header omits the other's.
constexpr unsigned killed_by_mariadb = 1927;
constexpr unsigned changed_since_read = 1020;
constexpr unsigned no_such_index = 1176;
constexpr unsigned locked_nowait = 3572;
constexpr unsigned idle_too_long = 4031;
constexpr unsigned mysql_timeout = 3024;
constexpr unsigned mariadb_timeout = 1969;
constexpr unsigned replication_hook_failed = 3100;
constexpr unsigned certification_failed = 3101;

// The meaning of an error number. `reason` is appended to the error message.
struct KnownMysqlError {
    unsigned number;
    ErrorCause cause = ErrorCause::other;
    std::string_view reason = {};
};

KnownMysqlError classify(unsigned number) {
    using enum ErrorCause;
    constexpr std::string_view needs_dynamic_rows =
        "an index is too long for the table's row format; set the server's "
        "innodb_default_row_format to dynamic, and give an existing table ROW_FORMAT = DYNAMIC";
    static constexpr auto known = std::to_array<KnownMysqlError>({
        {ER_LOCK_DEADLOCK, conflict, "the statement was part of a deadlock"},
        {changed_since_read, conflict, "it conflicts with a concurrent transaction"},
        {certification_failed, conflict, "it conflicts with a transaction on another node"},
        {replication_hook_failed, other, "the replication group did not accept the transaction"},
        {ER_XA_RBDEADLOCK, conflict},
        {ER_TABLE_DEF_CHANGED, conflict},
        {ER_LOCK_WAIT_TIMEOUT, lock_not_available, "a lock was not available in time"},
        {locked_nowait, lock_not_available, "a lock was not available in time"},
        {ER_DUP_ENTRY, duplicate},
        {ER_TABLE_EXISTS_ERROR, duplicate},
        {ER_DUP_FIELDNAME, duplicate},
        {ER_DUP_KEYNAME, duplicate},
        {ER_DB_CREATE_EXISTS, duplicate},
        {ER_BAD_NULL_ERROR, missing_value},
        {ER_NO_DEFAULT_FOR_FIELD, missing_value},
        {ER_ACCESS_DENIED_ERROR, permission_denied},
        {ER_SPECIFIC_ACCESS_DENIED_ERROR, permission_denied},
        {ER_DBACCESS_DENIED_ERROR, permission_denied, "the user lacks a required privilege"},
        {ER_TABLEACCESS_DENIED_ERROR, permission_denied, "the user lacks a required privilege"},
        {ER_COLUMNACCESS_DENIED_ERROR, permission_denied, "the user lacks a required privilege"},
        {ER_NO_SUCH_TABLE, other, "a table does not exist"},
        {ER_BAD_FIELD_ERROR, other, "a column does not exist"},
        {ER_OPTION_PREVENTS_STATEMENT, other,
         "the server is read only, or one of its options forbids this"},
        {ER_QUERY_INTERRUPTED, other, "it was cancelled or took too long"},
        {mysql_timeout, other, "it was cancelled or took too long"},
        {mariadb_timeout, other, "it was cancelled or took too long"},
        {ER_INDEX_COLUMN_TOO_LONG, other, needs_dynamic_rows},
        {ER_TOO_LONG_KEY, other, needs_dynamic_rows},
        {CR_NET_PACKET_TOO_LARGE, other, "it is longer than the server's max_allowed_packet"},
        {ER_NET_PACKET_TOO_LARGE, other, "it is longer than the server's max_allowed_packet"},
    });
    const auto* const found = std::ranges::find(known, number, &KnownMysqlError::number);
    return found == known.end() ? KnownMysqlError{number} : *found;
}

bool is_one_of(unsigned number, std::initializer_list<unsigned> numbers) {
    return std::ranges::find(numbers, number) != numbers.end();
}

bool is_schema_mismatch(unsigned number) {
    return is_one_of(
        number, {ER_NO_SUCH_TABLE, ER_BAD_FIELD_ERROR, ER_BAD_DB_ERROR, ER_SP_DOES_NOT_EXIST,
                 ER_TABLE_DEF_CHANGED, no_such_index});
}

// Returns the message on one line. Removes quoted values from data and constraint errors, because
// they may contain a payload. The message about a long value quotes only its column.
std::string sanitized_message(const MysqlFailure& failure) {
    std::string text = failure.text;
    std::ranges::replace(text, '\n', ' ');
    if (failure.number == ER_DATA_TOO_LONG) return text;
    if (!failure.state.starts_with("22") && !failure.state.starts_with("23") &&
        failure.number != ER_TRUNCATED_WRONG_VALUE_FOR_FIELD)
        return text;
    const auto first = text.find('\'');
    const auto last = text.rfind('\'');
    return first == std::string::npos ? text : text.replace(first, last - first + 1, "...");
}

// Whether the error is a temporary server condition, such as a lack of connections or space.
bool is_transient(unsigned number) {
    return is_one_of(
        number, {ER_CON_COUNT_ERROR, ER_READ_ONLY_MODE, ER_RECORD_FILE_FULL, ER_DISK_FULL,
                 replication_hook_failed});
}

// The client library has one error number for a bad certificate and for a server that goes away
// during the TLS handshake.
bool is_interrupted_handshake(const MysqlFailure& failure) {
    return std::ranges::any_of(
        std::array{"unexpected eof", "reset by peer", "Broken pipe"},
        [&](const char* text) { return failure.text.find(text) != std::string::npos; });
}

// Galera reports most certification failures as deadlocks. If a transaction from another node
// aborts a commit, the message instead quotes the storage engine's error number for a deadlock.
bool is_aborted_commit(const MysqlFailure& failure) {
    return failure.number == ER_ERROR_DURING_COMMIT &&
           failure.text.find(" 149 ") != std::string::npos;
}

// Whether the error means that the server or session is read-only. secure-file-priv causes the same
// error number, so it is excluded by its name, which appears in the message in every language.
bool is_read_only(const MysqlFailure& failure) {
    if (failure.number == ER_READ_ONLY_MODE || failure.state == "25006") return true;
    // A MySQL primary refuses new transactions while it hands its role over. MariaDB has another
    // error with this number.
    constexpr unsigned primary_is_changing = 4094;
    if (failure.number == primary_is_changing)
        return failure.text.find("group_replication_set_as_primary") != std::string::npos;
    return failure.number == ER_OPTION_PREVENTS_STATEMENT &&
           failure.text.find("secure-file-priv") == std::string::npos;
}

Error::Details details_of(const MysqlFailure& failure) {
    Error::Details details;
    details.sqlstate = failure.state;
    details.error_number = failure.number;
    details.server_text = fmt::format("{} ({})", sanitized_message(failure), failure.number);
    details.cause = is_read_only(failure) ? ErrorCause::read_only : classify(failure.number).cause;
    if (is_aborted_commit(failure)) details.cause = ErrorCause::conflict;
    details.retryable =
        details.cause == ErrorCause::conflict || details.cause == ErrorCause::read_only ||
        details.cause == ErrorCause::lock_not_available || is_transient(failure.number);
    return details;
}

} // namespace

MysqlFailure failure_of(MYSQL* connection) {
    return {mysql_errno(connection), mysql_sqlstate(connection), mysql_error(connection)};
}

MysqlFailure failure_of(MYSQL_STMT* statement) {
    return {
        mysql_stmt_errno(statement), mysql_stmt_sqlstate(statement), mysql_stmt_error(statement)};
}

bool exceeds_packet_limit(const MysqlFailure& failure) noexcept {
    return failure.number == ER_NET_PACKET_TOO_LARGE || failure.number == CR_NET_PACKET_TOO_LARGE;
}

// CR_SERVER_GONE_ERROR means that the message could not be sent, and a node of Galera that is not ready
// answers ER_UNKNOWN_COM_ERROR. Proxies also use the numbers of a kill or a shutdown.
bool may_hide_later_statements(const MysqlFailure& failure) noexcept {
    return !is_one_of(failure.number, {CR_SERVER_GONE_ERROR, ER_UNKNOWN_COM_ERROR, idle_too_long});
}

// Under TLS, a lost connection appears as CR_SSL_CONNECTION_ERROR. A proxy reports its own connection
// to the server with the client library's numbers.
bool ends_session(const MysqlFailure& failure) noexcept {
    return is_one_of(
               failure.number,
               {CR_CONNECTION_ERROR, CR_CONN_HOST_ERROR, CR_SERVER_LOST_EXTENDED,
                CR_SERVER_GONE_ERROR, CR_SERVER_LOST, CR_COMMANDS_OUT_OF_SYNC, CR_MALFORMED_PACKET,
                CR_SSL_CONNECTION_ERROR, ER_SERVER_SHUTDOWN, killed_by_mariadb, idle_too_long}) ||
           failure.state.starts_with("08");
}

Error statement_error(const MysqlFailure& failure, bool preparing) {
    const auto why = classify(failure.number).reason;
    const bool invalid_sql = preparing && failure.state.starts_with("42") &&
                             classify(failure.number).cause != ErrorCause::permission_denied;
    const auto code =
        invalid_sql || is_schema_mismatch(failure.number) ? ErrorCode::schema : ErrorCode::database;
    return {
        code, fmt::format("the server refused the statement{}{}", why.empty() ? "" : ": ", why),
        details_of(failure)};
}

Error connect_error(std::string_view name, const MysqlFailure& failure, std::string text) {
    auto details = details_of({failure.number, failure.state, std::move(text)});
    std::string_view why;
    if (failure.number == ER_ACCESS_DENIED_ERROR)
        why = ": authentication failed; check the user, password, allowed hosts and ssl_mode";
    if (failure.number == ER_BAD_DB_ERROR) why = ": there is no such database";
    if (failure.number == ER_CON_COUNT_ERROR || failure.number == ER_TOO_MANY_USER_CONNECTIONS ||
        failure.number == ER_USER_LIMIT_REACHED) {
        why = ": all connections of the server or the user are in use";
        details.cause = ErrorCause::too_many_connections;
    }
    const bool bad_tls =
        failure.number == CR_SSL_CONNECTION_ERROR && !is_interrupted_handshake(failure);
    if (bad_tls) why = ": TLS setup failed; check ssl_mode and ssl_ca in the URL";
    const bool unsafe_plugin = failure.number == CR_PLUGIN_NOT_ALLOWED;
    if (unsafe_plugin) details.server_text.clear(); // the library may name the wrong plugin
    if (unsafe_plugin)
        why = ": the server asks for an authentication plugin that would reveal the password, and "
              "its identity is not verified; set ssl_mode=verified in the URL, use a Unix socket, "
              "or accept the risk with allow_cleartext_password=true";
    details.retryable = details.cause != ErrorCause::permission_denied &&
                        failure.number != ER_BAD_DB_ERROR && !bad_tls && !unsafe_plugin;
    return {
        ErrorCode::connect, fmt::format("cannot connect to {}{}", name, why), std::move(details)};
}

} // namespace rowq::detail::db
