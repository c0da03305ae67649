// Detects transaction pooling, where a proxy such as PgBouncer may assign a different server
// session to each transaction.
#pragma once

#include "db/deadline.hpp"
#include "db/postgres/handle.hpp"

#include <cstdint>
#include <functional>

namespace rowq::detail::db {

enum class Pooling : std::uint8_t { unknown, none, transactions };

// `session` must be new, idle and not in pipeline mode. `connect_another` opens a second connection
// to the same host, or returns null. Takes one round trip if there is no proxy.
[[nodiscard]] Pooling detect_pooling(
    PGconn* session, const std::function<PgHandle()>& connect_another, Deadline deadline);

} // namespace rowq::detail::db
