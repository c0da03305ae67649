// Runs statements from src/core/storage/sql on a direct session, bypassing rowq's drivers.
#pragma once

#include "core/storage/sql/dialect.hpp"
#include "support/databases.hpp"

#include <map>
#include <string>

namespace rowq::test {

// The unquoted value of each parameter. Missing parameters are NULL.
using Arguments = std::map<detail::sql::Parameter, std::string>;

// Prepares the statement. Throws with the server's message if it is rejected.
void prepare(Session& session, Server server, const detail::sql::Statement& statement);

// On PostgreSQL this uses a prepared statement, so type inference and planning match the driver's.
Rows execute(
    Session& session, Server server, const detail::sql::Statement& statement,
    const Arguments& arguments = {});

// Reads the table's columns and indexes from the server's catalog.
[[nodiscard]] detail::sql::Catalog read_catalog(
    Session& session, Server server, const detail::TableSpec& table);

} // namespace rowq::test
