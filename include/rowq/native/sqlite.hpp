// Native SQLite access: use a handler's connection directly, or publish on your own.
#pragma once

#include <rowq/detail/native.hpp>
#include <rowq/detail/session_of.hpp>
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

} // namespace rowq::native

/// Lets Publisher::push() take a sqlite3*.
template <>
struct rowq::detail::SessionOf<sqlite3*> {
    [[nodiscard]] static NativeSession of(sqlite3* session) noexcept {
        return {"sqlite3", session};
    }
};
