// The entry points of the drivers. Each is defined only if its driver is built.
#pragma once

#include "core/storage/db/database.hpp"

#include <map>

namespace rowq::detail::db {

// These parse the URL without connecting. They throw `connect` if it is invalid.
[[nodiscard]] std::unique_ptr<Database> open_postgres(std::string_view url, const Options& options);
[[nodiscard]] std::unique_ptr<Database> open_mysql(std::string_view url, const Options& options);
[[nodiscard]] std::unique_ptr<Database> open_sqlite(std::string_view url, const Options& options);

// The types of the parameters of statements that have run on the application's connections.
struct PostgresParameterTypes {
    std::mutex mutex;
    std::map<std::string, std::vector<unsigned>> by_statement;
};

// These implement Database::wrap_connection().
[[nodiscard]] std::unique_ptr<UserSession> wrap_postgres_connection(
    void* handle, PostgresParameterTypes& types);
[[nodiscard]] std::unique_ptr<UserSession> wrap_mysql_connection(void* handle);
[[nodiscard]] std::unique_ptr<UserSession> wrap_sqlite_connection(void* handle);

} // namespace rowq::detail::db
