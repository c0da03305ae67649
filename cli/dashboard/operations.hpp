// The operations of the JSON API. Each is a thin client of rowq::Admin.
#pragma once

#include <rowq/admin.hpp>

#include <nlohmann/json_fwd.hpp>

#include <string_view>

namespace rowq::cli::dashboard {

// `arguments` holds the query parameters or the request body, and matches the OpenAPI document.
using Operation = nlohmann::json (*)(const Admin& admin, const nlohmann::json& arguments);

// Finds the implementation of an `operationId`. Throws std::logic_error if there is none.
[[nodiscard]] Operation find_operation(std::string_view id);

} // namespace rowq::cli::dashboard
