// Opens and configures a PostgreSQL connection.
#pragma once

#include "db/deadline.hpp"
#include "db/postgres/handle.hpp"
#include "db/postgres/pooling.hpp"
#include "db/postgres/url.hpp"

#include <rowq/dialect.hpp>

#include <atomic>
#include <chrono>

namespace rowq::detail::db {

// Tries the URL's hosts in order. Each gets the URL's connect_timeout if it has one, otherwise an
// equal part of the remaining `timeout`. Only the resolver limits DNS lookups. Throws `connect`.
//
// The connection is non-blocking, in pipeline mode, and uses UTC and READ COMMITTED. Behind a
// transaction pooler, the isolation level is set per transaction instead.
//
// `pooling` is detected and stored if it is still unknown. `dialect` is a custom dialect, or null.
[[nodiscard]] PgHandle connect_postgres(
    const PostgresUrl& address, std::chrono::milliseconds timeout, const Cutoff& cutoff,
    std::atomic<Pooling>& pooling, const PostgresDialect* dialect);

} // namespace rowq::detail::db
