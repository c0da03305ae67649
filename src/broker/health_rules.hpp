// Decides whether a broker is live and ready.
#pragma once

#include <rowq/health.hpp>

#include <string_view>

namespace rowq::detail::broker {

// Fills in `live`, `ready` and `problems` from the other fields. `control_error` says why the
// control tables could not be read, and is empty if they could or do not exist.
[[nodiscard]] Health judged(Health health, std::string_view control_error);

} // namespace rowq::detail::broker
