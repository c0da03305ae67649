// Publishing through a session of SOCI: `publisher.push(session, job)`, within the soci::transaction that is open on it. Of its backends, those
// whose client library has its headers here.
#pragma once

#include <rowq/detail/session_of.hpp>
#include <rowq/error.hpp>

#include <soci/soci.h>

#include <string>

#if __has_include(<libpq-fe.h>)
#include <soci/postgresql/soci-postgresql.h>
#endif
#if __has_include(<mysql.h>)
#include <soci/mysql/soci-mysql.h>
#endif
#if __has_include(<sqlite3.h>)
#ifndef SOCI_SQLITE3_H_INCLUDED
// SOCI puts all of SQLite's header into a namespace of its own, where nobody else would find it.
#include <sqlite3.h>
namespace sqlite_api {
using ::sqlite3;
using ::sqlite3_destructor_type;
using ::sqlite3_int64;
using ::sqlite3_stmt;
} // namespace sqlite_api
#endif
#include <soci/sqlite3/soci-sqlite3.h>
#endif

/// Lets Publisher::push() take a soci::session. Throws `invalid_config` for one of another backend.
template <>
struct rowq::detail::SessionOf<soci::session> {
    [[nodiscard]] static NativeSession of(soci::session& session) {
        const std::string name = session.get_backend_name();
        auto* const backend = session.get_backend();
#if __has_include(<libpq-fe.h>)
        if (name == "postgresql")
            return {"libpq", static_cast<soci::postgresql_session_backend*>(backend)->conn_};
#endif
#if __has_include(<mysql.h>)
        if (name == "mysql")
            return {"libmariadb", static_cast<soci::mysql_session_backend*>(backend)->conn_};
#endif
#if __has_include(<sqlite3.h>)
        if (name == "sqlite3")
            return {"sqlite3", static_cast<soci::sqlite3_session_backend*>(backend)->conn_};
#endif
        throw Error(
            ErrorCode::invalid_config,
            "rowq knows no way to the session of SOCI's backend " + name);
    }
};
