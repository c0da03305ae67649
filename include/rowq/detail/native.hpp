// Gets a transaction's native handle after checking that it is from the expected client library.
#pragma once

#include <rowq/tx.hpp>

#include <string>
#include <string_view>

namespace rowq::detail {

[[nodiscard]] inline void* native_handle(Tx& tx, std::string_view library) {
    const auto session = Access::state(tx).native();
    if (session.library != library)
        throw Error(
            ErrorCode::invalid_config,
            "wrong rowq::native function: the transaction is a session of " +
                std::string(session.library) + ", not of " + std::string(library));
    return session.handle;
}

} // namespace rowq::detail
