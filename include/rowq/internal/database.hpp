// For tools that set a database up: what a connection URL names, and a way to run DDL there.
#pragma once

#include <rowq/detail/api.hpp>
#include <rowq/value.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rowq {

class Broker;

/// What a connection URL names.
struct DatabaseInfo {
    /// The client library that a URL's scheme selects.
    enum class Driver : std::uint8_t {
        postgres, ///< PostgreSQL
        mysql,    ///< MySQL and MariaDB
        sqlite,   ///< SQLite
    };
    Driver driver = Driver::sqlite; ///< by the scheme
    std::string name = {};          ///< the URL without its password, for messages
    std::string file = {};          ///< the absolute path of a SQLite file; otherwise empty
    bool read_only = false;         ///< a SQLite URL has `mode=ro`
};

/// Parses a connection URL, without connecting. Thread safe.
/// @throws Error `connect` for a malformed URL, `missing_driver` if this build lacks the driver.
[[nodiscard]] ROWQ_API DatabaseInfo database_info(std::string_view url);

/// Replaces each database password that this process has used with "***", also where it is percent-encoded. One
/// of fewer than 12 characters is replaced only in a URL and after "password=". Call it before you shorten
/// a text, because a part of a password stays. Thread safe.
[[nodiscard]] ROWQ_API std::string mask_passwords(std::string_view text);

/// Runs and commits one statement, such as one of migration_sql(), and returns its rows. Thread safe.
///
/// @param broker Provides a pooled connection. It need not be started, and must not have stopped.
/// @param statement Has no placeholders. It must not begin or end a transaction, and any session
///   setting that it changes affects rowq's own statements. Handlers should use Tx instead.
/// @throws Error `connect`, `database` or `schema` if the database fails or refuses.
ROWQ_API std::vector<std::vector<Value>> run_sql(Broker& broker, const std::string& statement);

} // namespace rowq
