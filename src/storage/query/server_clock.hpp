// A local clock that tracks the database server's time.
#pragma once

#include "foundation/runtime/service.hpp"
#include "storage/db/database.hpp"

#include <rowq/clock.hpp>

#include <memory>

namespace rowq::detail::query {

// Returns a clock that tracks the server, or the host's clock for an embedded database.
//
// The first now() queries the server and throws if that fails. A service then
// resynchronizes every few seconds, and a monotonic clock measures the time in between. Apart from
// drift in that interval, the clock is never ahead of the server and lags by at most the latency of
// one response. It is thread safe and may outlive `database`.
[[nodiscard]] std::shared_ptr<const Clock> server_clock(
    const std::shared_ptr<db::Database>& database,
    const runtime::Runtime& runtime = runtime::Runtime());

} // namespace rowq::detail::query
