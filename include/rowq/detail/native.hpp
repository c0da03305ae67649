// The one check between a transaction and a client library's own type.
#pragma once

#include <rowq/tx.hpp>

#include <string>
#include <string_view>

namespace rowq::detail {

[[nodiscard]] inline void* native_handle(Tx& tx, std::string_view library) {
    const auto session = tx.state().native();
    if (session.library != library)
        throw Error(
            ErrorCode::invalid_config, "the transaction is a session of " +
                                           std::string(session.library) + ", not of " +
                                           std::string(library));
    return session.handle;
}

} // namespace rowq::detail
