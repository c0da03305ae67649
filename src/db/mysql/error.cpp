// Converts MySQL and MariaDB errors to rowq::Error by their error number.
#include "db/mysql/error.hpp"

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
constexpr unsigned too_long_on_mysql = 3024;
constexpr unsigned too_long_on_mariadb = 1969;

template <std::size_t N>
bool is_one_of(unsigned number, const std::array<unsigned, N>& numbers) {
    return std::ranges::find(numbers, number) != numbers.end();
}

ErrorCause meaning_of(unsigned number) {
    constexpr std::array conflicts{
        unsigned{ER_LOCK_DEADLOCK}, changed_since_read, unsigned{ER_XA_RBDEADLOCK},
        unsigned{ER_TABLE_DEF_CHANGED}};
    constexpr std::array locked{unsigned{ER_LOCK_WAIT_TIMEOUT}, locked_nowait};
    constexpr std::array duplicates{
        unsigned{ER_DUP_ENTRY}, unsigned{ER_TABLE_EXISTS_ERROR}, unsigned{ER_DUP_KEYNAME},
        unsigned{ER_DB_CREATE_EXISTS}};
    constexpr std::array rights{
        unsigned{ER_DBACCESS_DENIED_ERROR}, unsigned{ER_ACCESS_DENIED_ERROR},
        unsigned{ER_TABLEACCESS_DENIED_ERROR}, unsigned{ER_COLUMNACCESS_DENIED_ERROR},
        unsigned{ER_SPECIFIC_ACCESS_DENIED_ERROR}};
    if (is_one_of(number, conflicts)) return ErrorCause::conflict;
    if (is_one_of(number, locked)) return ErrorCause::lock_not_available;
    if (is_one_of(number, duplicates)) return ErrorCause::duplicate;
    if (is_one_of(number, rights)) return ErrorCause::permission_denied;
    return ErrorCause::other;
}

bool is_not_as_described(unsigned number) {
    constexpr std::array numbers{unsigned{ER_NO_SUCH_TABLE},     unsigned{ER_BAD_FIELD_ERROR},
                                 unsigned{ER_BAD_DB_ERROR},      unsigned{ER_SP_DOES_NOT_EXIST},
                                 unsigned{ER_TABLE_DEF_CHANGED}, no_such_index};
    return is_one_of(number, numbers);
}

std::string_view reason(unsigned number) {
    switch (number) {
    case ER_LOCK_DEADLOCK: return "the statement was part of a deadlock";
    case changed_since_read: return "it conflicts with a concurrent transaction";
    case ER_LOCK_WAIT_TIMEOUT:
    case locked_nowait: return "a lock was not available in time";
    case ER_NO_SUCH_TABLE: return "a table does not exist";
    case ER_BAD_FIELD_ERROR: return "a column does not exist";
    case ER_DBACCESS_DENIED_ERROR:
    case ER_TABLEACCESS_DENIED_ERROR:
    case ER_COLUMNACCESS_DENIED_ERROR: return "the user lacks a required privilege";
    case ER_OPTION_PREVENTS_STATEMENT:
        return "the server is read only, or one of its options forbids this";
    case ER_QUERY_INTERRUPTED:
    case too_long_on_mysql:
    case too_long_on_mariadb: return "it was cancelled or took too long";
    case CR_NET_PACKET_TOO_LARGE:
    case ER_NET_PACKET_TOO_LARGE: return "it is longer than the server's max_allowed_packet";
    default: return {};
    }
}

// Returns the message on one line. Removes quoted values from data and constraint errors, because
// they may contain a payload.
std::string told(const MysqlFailure& failure) {
    std::string text = failure.text;
    std::ranges::replace(text, '\n', ' ');
    if (!failure.state.starts_with("22") && !failure.state.starts_with("23") &&
        failure.number != ER_TRUNCATED_WRONG_VALUE_FOR_FIELD)
        return text;
    const auto first = text.find('\'');
    const auto last = text.rfind('\'');
    return first == std::string::npos ? text : text.replace(first, last - first + 1, "...");
}

// Whether the error is a temporary server condition: read-only, or out of connections or space.
bool will_pass(unsigned number) {
    constexpr std::array numbers{
        unsigned{ER_CON_COUNT_ERROR}, unsigned{ER_READ_ONLY_MODE}, unsigned{ER_RECORD_FILE_FULL},
        unsigned{ER_DISK_FULL}};
    return is_one_of(number, numbers);
}

// ER_OPTION_PREVENTS_STATEMENT also covers SELECT INTO OUTFILE. Option names are not translated.
bool is_read_only(const MysqlFailure& failure) {
    if (failure.number == ER_READ_ONLY_MODE || failure.state == "25006") return true;
    return failure.number == ER_OPTION_PREVENTS_STATEMENT &&
           failure.text.find("secure-file-priv") == std::string::npos;
}

Error::Details details_of(const MysqlFailure& failure) {
    Error::Details details;
    details.sqlstate = failure.state;
    details.server_text = fmt::format("{} ({})", told(failure), failure.number);
    details.cause = is_read_only(failure) ? ErrorCause::read_only : meaning_of(failure.number);
    details.retryable =
        details.cause == ErrorCause::conflict || details.cause == ErrorCause::read_only ||
        details.cause == ErrorCause::lock_not_available || will_pass(failure.number);
    return details;
}

} // namespace

bool is_too_long(const MysqlFailure& failure) noexcept {
    return failure.number == ER_NET_PACKET_TOO_LARGE || failure.number == CR_NET_PACKET_TOO_LARGE;
}

// Matches the client library's error range, except CR_SERVER_GONE_ERROR, which means that the
// message could not be sent.
bool is_silence(const MysqlFailure& failure) noexcept {
    return failure.number > CR_MIN_ERROR && failure.number <= CR_MAX_ERROR &&
           failure.number != CR_SERVER_GONE_ERROR;
}

bool ends_session(const MysqlFailure& failure) noexcept {
    constexpr std::array numbers{
        unsigned{CR_SERVER_GONE_ERROR},
        unsigned{CR_SERVER_LOST},
        unsigned{CR_COMMANDS_OUT_OF_SYNC},
        unsigned{CR_MALFORMED_PACKET},
        unsigned{CR_SSL_CONNECTION_ERROR}, // how a lost connection appears under TLS
        unsigned{ER_SERVER_SHUTDOWN},
        killed_by_mariadb,
        idle_too_long};
    return is_one_of(failure.number, numbers) || failure.state.starts_with("08");
}

Error refused(const MysqlFailure& failure, bool preparing) {
    const auto why = reason(failure.number);
    const bool by_text = preparing && failure.state.starts_with("42") &&
                         meaning_of(failure.number) == ErrorCause::other;
    const auto code =
        by_text || is_not_as_described(failure.number) ? ErrorCode::schema : ErrorCode::database;
    return {
        code, fmt::format("the server refused the statement{}{}", why.empty() ? "" : ": ", why),
        details_of(failure)};
}

Error cannot_connect(std::string_view name, const MysqlFailure& failure, std::string text) {
    auto details = details_of({failure.number, failure.state, std::move(text)});
    std::string_view why;
    if (failure.number == ER_ACCESS_DENIED_ERROR)
        why = ": authentication failed; check the user and password";
    if (failure.number == ER_BAD_DB_ERROR) why = ": there is no such database";
    if (failure.number == ER_CON_COUNT_ERROR) why = ": all connections of the server are in use";
    if (failure.number == CR_SSL_CONNECTION_ERROR)
        why = ": TLS setup failed; check ssl_mode and ssl_ca in the URL";
    details.retryable = details.cause != ErrorCause::permission_denied &&
                        failure.number != ER_BAD_DB_ERROR &&
                        failure.number != CR_SSL_CONNECTION_ERROR;
    return {
        ErrorCode::connect, fmt::format("cannot connect to {}{}", name, why), std::move(details)};
}

} // namespace rowq::detail::db
