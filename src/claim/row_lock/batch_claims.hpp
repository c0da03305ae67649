// Batches in the row lock form.
#pragma once

#include "claim/claims.hpp"

#include <memory>

namespace rowq::detail::claim {

// For databases whose sessions lock rows.
[[nodiscard]] std::unique_ptr<Claims> row_lock_batches(
    const Queue& queue, DisconnectMonitor& monitor, Reports reports);

} // namespace rowq::detail::claim
