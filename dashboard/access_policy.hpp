// Decides which requests the dashboard serves. docs/guides/operations/dashboard.md explains the threats.
#pragma once

#include "dashboard/http/server.hpp"

#include <string>
#include <vector>

namespace rowq::dashboard {

struct AccessPolicy {
    std::string token = {};                      // empty: no authentication
    std::vector<std::string> allowed_hosts = {}; // besides localhost and IP addresses
    bool read_only = false;

    // Throws ApiError if the request has a foreign Host or lacks the token.
    void check_client(const http::Request& request) const;
    // Throws ApiError if a page of another site sent the request, or if it is a forbidden change.
    void check_api_call(const http::Request& request) const;
};

} // namespace rowq::dashboard
