// Reads the database's clock; see db/server_time.hpp.
#pragma once

#include "core/foundation/runtime/service.hpp"
#include "core/storage/db/database.hpp"

#include <rowq/clock.hpp>

#include <memory>

namespace rowq::detail::query {

// Returns a clock that never blocks. It is the database's once database_time() has been called. For an
// embedded database, and in a simulation, that is the host's. It may outlive `database`.
[[nodiscard]] std::shared_ptr<const Clock> estimated_clock(const db::Database& database);

// Returns the database's time. Asks the server only if nothing has confirmed the estimate lately: through
// `read`, or else on any connection. Throws Error.
Timestamp database_time(db::Database& database, const db::ReadCatalog& read = {});

// Returns the database's clock for leases, which confirms the estimate by itself.
//
// The first now() queries the server and throws if that fails. A service then
// resynchronizes every few seconds, and a monotonic clock measures the time in between. Apart from
// drift in that interval, the clock differs from the server's by at most the time of one round
// trip. It is thread safe and may outlive `database`.
[[nodiscard]] std::shared_ptr<const Clock> server_clock(
    const std::shared_ptr<db::Database>& database,
    const runtime::Runtime& runtime = runtime::Runtime());

} // namespace rowq::detail::query
