// Answers the HTTP requests of `rowq ui`: pages, their assets, the JSON API and the metrics.
#pragma once

#include "dashboard/access_policy.hpp"
#include "dashboard/lazy_admin.hpp"
#include "dashboard/openapi.hpp"
#include "dashboard/redaction.hpp"
#include "dashboard/result_cache.hpp"
#include "http/server.hpp"

#include <string>

namespace rowq::cli::dashboard {

struct DashboardOptions {
    AccessPolicy access = {};
    RedactionOptions redaction = {};
    std::string path_prefix = {}; // empty, or like "/rowq" without a trailing slash
    bool logs_changes = true;     // on standard error
};

// Thread safe.
class Dashboard {
public:
    // `admin` must outlive the dashboard.
    Dashboard(LazyAdmin& admin, DashboardOptions options);

    // Reports every failure as a response.
    [[nodiscard]] http::Response handle(const http::Request& request);

private:
    [[nodiscard]] http::Response route(const http::Request& request);
    [[nodiscard]] std::string read(const OpenApi::Call& call, const http::Request& request);
    [[nodiscard]] std::string change(const OpenApi::Call& call);

    LazyAdmin& admin_;
    const DashboardOptions options_;
    const OpenApi api_;
    Redaction redaction_{options_.redaction};
    ResultCache cache_;
};

} // namespace rowq::cli::dashboard
