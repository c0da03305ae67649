// Native PostgreSQL access: use a handler's connection directly, or publish on your own.
#pragma once

#include <rowq/detail/native.hpp>
#include <rowq/session.hpp>
#include <rowq/tx.hpp>

#include <libpq-fe.h>

namespace rowq::native {

/// Returns the connection of a handler's transaction. It is valid until the handler returns.
///
/// Do not commit or roll back. Read all results and leave pipeline mode before the handler returns.
/// rowq does not track errors on this handle: after one, throw or return an outcome other than
/// ack().
///
/// @throws Error `invalid_config` if the transaction is on another kind of database; otherwise as
///   Tx::run().
[[nodiscard]] inline PGconn* postgres(Tx& tx) {
    return static_cast<PGconn*>(detail::native_handle(tx, "libpq"));
}

} // namespace rowq::native

/// Converts a PGconn* to a Session.
template <>
struct rowq::detail::SessionOf<PGconn*> {
    [[nodiscard]] static NativeSession of(PGconn* session) noexcept { return {"libpq", session}; }
};
