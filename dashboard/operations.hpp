// The operations of the JSON API. Each is a thin client of rowq::Admin.
#pragma once

#include "dashboard/lazy_admin.hpp"
#include "dashboard/redaction.hpp"

#include <nlohmann/json_fwd.hpp>

#include <string_view>

namespace rowq::dashboard {

// Runs the operation with this `operationId`, and returns its redacted result. `arguments` holds the
// query parameters or the request body, and matches the OpenAPI document.
[[nodiscard]] nlohmann::json run_operation(
    std::string_view id, LazyAdmin& source, nlohmann::json arguments, Redaction& redaction);

} // namespace rowq::dashboard
