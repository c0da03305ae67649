// From an address to a session that is set up.
#pragma once

#include "db/deadline.hpp"
#include "db/postgres/handle.hpp"
#include "db/postgres/pooling.hpp"
#include "db/postgres/url.hpp"

#include <rowq/dialect.hpp>

#include <atomic>
#include <chrono>

namespace rowq::detail::db {

// Tries the address's hosts in order. Each gets its share of the time-out, or what connect_timeout of the address says. The session is in
// UTC, at READ COMMITTED, in pipeline mode and never blocks; one that is shared between transactions is in UTC only. Throws `connect`. Only looking
// up a host's name has no bound but the resolver's own.
// pooling: of the address; found out by the first session. dialect: of the user's, or null.
[[nodiscard]] PgHandle connect_postgres(
    const PostgresUrl& address, std::chrono::milliseconds timeout, const Cutoff& cutoff,
    std::atomic<Pooling>& pooling, const PostgresDialect* dialect);

} // namespace rowq::detail::db
