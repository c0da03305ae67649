// Passes a test's session as the handle of its client library.
#pragma once

#include "support/databases.hpp"

#include <rowq/native/mysql.hpp>
#include <rowq/native/postgres.hpp>
#include <rowq/native/sqlite.hpp>

namespace rowq::test {

// Returns use(handle), with a PGconn*, a sqlite3* or a MYSQL*.
auto with_native_handle(Server server, Session& session, const auto& use) {
    if (server == Server::postgres) return use(static_cast<PGconn*>(session.handle()));
    if (server == Server::sqlite) return use(static_cast<sqlite3*>(session.handle()));
    return use(static_cast<MYSQL*>(session.handle()));
}

} // namespace rowq::test
