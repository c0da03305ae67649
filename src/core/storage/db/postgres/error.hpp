// Converts PostgreSQL errors to rowq::Error.
#pragma once

#include <rowq/error.hpp>

#include <libpq-fe.h>

#include <string>
#include <string_view>

namespace rowq::detail::db {

// The server's message on one line. Values are removed from data and constraint errors only.
[[nodiscard]] std::string server_text_of(const PGresult& response);
[[nodiscard]] std::string sqlstate_of(const PGresult& response);

// Whether the error means that the server ended the session or libpq lost the connection.
[[nodiscard]] bool ends_session(const PGresult& response);
// Whether the server itself has failed the statement to which libpq assigns the error. A pooler that loses its
// server sends an error in place of all replies that are still due, however many of those statements have run.
[[nodiscard]] bool is_answer_of_server(const PGresult& response);

// Whether the error reports a failed connection, but the session that reports it goes on.
[[nodiscard]] bool is_about_other_server(const PGresult& response);

// Whether the error means that prepared statements are no longer valid, because a proxy switched
// server sessions or a table was altered.
[[nodiscard]] bool is_stale_statement(const PGresult& response);

// Builds the error for a statement that the server rejected. The connection remains usable.
// With `preparing`, errors of SQLSTATE class 42 get the code `schema`.
[[nodiscard]] Error statement_error(const PGresult& response, bool preparing = false);

// Builds the error for a failed connection attempt. `text` is libpq's verbose message, which
// includes the SQLSTATE. The caller must have removed passwords from it.
[[nodiscard]] Error connect_error(std::string_view name, std::string text);

// Extracts the SQLSTATE from a verbose libpq message. Empty if there is none.
[[nodiscard]] std::string sqlstate_in(std::string_view text);

} // namespace rowq::detail::db
