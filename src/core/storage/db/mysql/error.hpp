// Converts MySQL and MariaDB errors to rowq::Error.
#pragma once

#include <rowq/error.hpp>

#include <mysql.h>

#include <string>
#include <string_view>

namespace rowq::detail::db {

// An error as reported by the client library.
struct MysqlFailure {
    unsigned number = 0;
    std::string state; // SQLSTATE
    std::string text;
};
[[nodiscard]] MysqlFailure failure_of(MYSQL* connection);
[[nodiscard]] MysqlFailure failure_of(MYSQL_STMT* statement);

// Whether the error leaves the connection unusable.
[[nodiscard]] bool ends_session(const MysqlFailure& failure) noexcept;
// Whether the message exceeded max_allowed_packet. The connection is lost, but nothing has run.
[[nodiscard]] bool exceeds_packet_limit(const MysqlFailure& failure) noexcept;
// For a failure that ends the session: whether the server may have run the rest of the message all the same.
[[nodiscard]] bool may_hide_later_statements(const MysqlFailure& failure) noexcept;

// Builds the error for a statement that the server rejected. With `preparing`, errors in the SQL
// text get the code `schema`.
[[nodiscard]] Error statement_error(const MysqlFailure& failure, bool preparing = false);

// Builds the error for a failed connection attempt. `text` must not contain passwords.
[[nodiscard]] Error connect_error(
    std::string_view name, const MysqlFailure& failure, std::string text);

} // namespace rowq::detail::db
