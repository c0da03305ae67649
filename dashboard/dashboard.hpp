// Answers the HTTP requests of `rowq ui`: pages, their assets, the JSON API and the metrics.
#pragma once

#include "dashboard/access_policy.hpp"
#include "dashboard/http/server.hpp"
#include "dashboard/openapi.hpp"
#include "dashboard/served_tables.hpp"

#include <string>

namespace rowq::dashboard {

struct DashboardOptions {
    AccessPolicy access = {};
    std::string path_prefix = {}; // empty, or like "/rowq" without a trailing slash
    bool logs_changes = true;     // on standard error
};

// Thread safe.
class Dashboard {
public:
    // `tables` must outlive the dashboard.
    Dashboard(ServedTables& tables, DashboardOptions options);

    // Reports every failure as a response.
    [[nodiscard]] http::Response handle(const http::Request& request);

private:
    [[nodiscard]] http::Response route(const http::Request& request);
    [[nodiscard]] std::string read(const OpenApi::Call& call, const http::Request& request);
    [[nodiscard]] std::string change(const OpenApi::Call& call);

    ServedTables& tables_;
    const DashboardOptions options_;
    const OpenApi api_;
};

} // namespace rowq::dashboard
