// The error that ends a request.
#pragma once

#include <stdexcept>
#include <string>

namespace rowq::dashboard {

// Becomes a response with the body {"code": .., "message": ..}.
struct ApiError : std::runtime_error {
    ApiError(int http_status, const char* error_code, const std::string& message)
        : std::runtime_error(message), status(http_status), code(error_code) {}

    int status;
    const char* code; // one of those in openapi.json
};

[[nodiscard]] inline ApiError invalid_request(const std::string& message) {
    return {400, "invalid_request", message};
}

} // namespace rowq::dashboard
