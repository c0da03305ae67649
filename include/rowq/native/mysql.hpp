// Native MySQL and MariaDB access: use a handler's connection directly, or publish on your own.
#pragma once

#include <rowq/detail/native.hpp>
#include <rowq/session.hpp>
#include <rowq/tx.hpp>

#include <mysql.h>

// The two client libraries use the same names for structures with different layouts.
#ifndef LIBMARIADB
#error                                                                                             \
    "rowq cannot use a connection of libmysqlclient: build with MariaDB Connector/C (libmariadb) instead, which also connects to MySQL"
#endif

namespace rowq::native {

/// Returns the connection of a handler's transaction. It is valid until the handler returns.
///
/// Do not commit or roll back. Read all results before the handler returns. rowq does not track
/// errors on this handle: after one, throw or return an outcome other than ack().
///
/// @throws Error `invalid_config` if the transaction is on another kind of database; otherwise as
///   Tx::run().
[[nodiscard]] inline MYSQL* mysql(Tx& tx) {
    return static_cast<MYSQL*>(detail::native_handle(tx, "libmariadb"));
}

} // namespace rowq::native

/// Converts a MYSQL* to a Session.
template <>
struct rowq::detail::SessionOf<MYSQL*> {
    [[nodiscard]] static NativeSession of(MYSQL* session) noexcept {
        return {"libmariadb", session};
    }
};
