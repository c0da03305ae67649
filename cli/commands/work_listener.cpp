#include "commands/work_listener.hpp"

#include "connection_options.hpp"
#include "handlers/parsing.hpp"
#include "table_lookup.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <utility>
#include <vector>

namespace rowq::cli {

namespace {

// After this time, a table that is locked or a database that hangs shows as rowq_backlog_up 0.
constexpr std::chrono::seconds backlog_timeout{5};

http::Response probe_response(bool passed, const Health& health) {
    std::vector<std::string> problems;
    for (const auto& problem : health.problems) problems.push_back(handlers::quote_json(problem));
    return {
        .status = passed ? 200 : 503,
        .content_type = "application/json",
        .body = fmt::format(
            "{{\"state\":\"{}\",\"live\":{},\"ready\":{},\"problems\":[{}]}}\n",
            to_string(health.state), health.live, health.ready, fmt::join(problems, ","))};
}

} // namespace

WorkListener::WorkListener(
    const http::Endpoint& endpoint, const GlobalOptions& globals, const Broker& broker,
    std::shared_ptr<const Metrics> metrics)
    : broker_(broker),
      reader_(
          without_file_creation(globals.db), broker_options(globals)
                                                 .connect_timeout(backlog_timeout)
                                                 .statement_timeout(backlog_timeout)),
      exporter_(std::move(metrics), broker),
      server_(endpoint, [this](const http::Request& request) { return respond(request); }) {}

WorkListener::~WorkListener() {
    // Abandons a reading of the backlog that waits for the database, so that it cannot delay exit.
    reader_.abort_database_calls();
}

http::Response WorkListener::respond(const http::Request& request) const {
    const auto& path = request.path;
    if (path != "/metrics" && path != "/healthz" && path != "/readyz")
        return {.status = 404, .body = "rowq serves /metrics, /healthz and /readyz\n"};
    if (request.method != "GET")
        return {.status = 405, .body = "use GET\n", .headers = {{"Allow", "GET, HEAD"}}};
    if (path == "/metrics")
        return {
            .content_type = std::string(MetricsExporter::content_type), .body = exporter_.text()};
    const auto health = broker_.health();
    return probe_response(path == "/healthz" ? health.live : health.ready, health);
}

} // namespace rowq::cli
