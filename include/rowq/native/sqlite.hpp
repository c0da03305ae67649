// Native SQLite access: use a handler's connection directly, or publish on your own.
#pragma once

#include <rowq/detail/api.hpp>
#include <rowq/detail/native.hpp>
#include <rowq/session.hpp>
#include <rowq/tx.hpp>

#include <sqlite3.h>

namespace rowq::native {

/// Returns the connection of a handler's transaction. It is valid until the handler returns.
///
/// Do not commit or roll back. Finalize or reset all statements before the handler returns. rowq
/// does not track errors on this handle: after one, throw or return an outcome other than ack().
///
/// @throws Error `invalid_config` if the transaction is on another kind of database; otherwise as
///   Tx::run().
[[nodiscard]] inline sqlite3* sqlite(Tx& tx) {
    return static_cast<sqlite3*>(detail::native_handle(tx, "sqlite3"));
}

/// Makes it safe for this process to copy the database's files, or to open them with another copy of
/// the SQLite library. rowq does this by itself when it connects, unless your program already has a
/// connection. In such a program, call it before the first one.
///
/// It replaces the open(), close() and fcntl() of the copy that rowq links, for all users of that
/// copy and for the rest of the process's life. Further calls do nothing. Thread safe.
///
/// @throws Error `invalid_config` if the system has no open file description locks, or if rowq's
///   copy has open connections or lacks the memory statistics that would show them.
ROWQ_API void isolate_sqlite_locks();

} // namespace rowq::native

/// Converts a sqlite3* to a Session.
template <>
struct rowq::detail::SessionOf<sqlite3*> {
    [[nodiscard]] static NativeSession of(sqlite3* session) noexcept {
        return {"sqlite3", session};
    }
};
