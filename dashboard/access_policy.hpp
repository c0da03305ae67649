// Decides which requests the dashboard serves. docs/guides/operations/dashboard.md explains the threats.
#pragma once

#include "dashboard/http/server.hpp"

#include <string>
#include <vector>

namespace rowq::dashboard {

struct AccessPolicy {
    std::string token = {};
    // The browser then has it in a fragment, which only the page's script can send. So the pages, which have no data,
    // are open to all.
    bool is_token_in_address = false;
    std::vector<std::string> allowed_hosts = {}; // besides localhost and IP addresses
    bool read_only = false;

    // Throws ApiError if the request has a foreign Host, or lacks a token that pages need.
    void check_client(const http::Request& request) const;
    // Throws ApiError if the request lacks the token, comes from a page of another site, or is a forbidden change.
    void check_api_call(const http::Request& request) const;
};

} // namespace rowq::dashboard
