// The HTTP endpoints of `rowq work --listen`.
#pragma once

#include "dashboard/http/server.hpp"
#include "global_options.hpp"

#include <rowq/broker.hpp>
#include <rowq/metrics.hpp>

#include <memory>
#include <string>

namespace rowq::cli {

// Serves /metrics, /healthz and /readyz from construction to destruction.
class WorkListener {
public:
    // Throws if it cannot listen. Does not connect to the database. `broker` must outlive this
    // object.
    WorkListener(
        const http::Endpoint& endpoint, const GlobalOptions& globals, const Broker& broker,
        std::shared_ptr<const Metrics> metrics);
    ~WorkListener();
    WorkListener(const WorkListener&) = delete;
    WorkListener& operator=(const WorkListener&) = delete;

    // Adds a table's backlog to the metrics.
    void watch(const AnyTable& table, const BacklogOptions& options) {
        exporter_.watch(reader_, table, options);
    }

    // Such as "http://127.0.0.1:9464".
    [[nodiscard]] std::string url() const { return "http://" + server_.endpoint().to_string(); }

private:
    [[nodiscard]] http::Response respond(const http::Request& request) const;

    const Broker& broker_;
    Broker reader_; // never started: counts the backlog without using the workers' connections
    MetricsExporter exporter_;
    http::Server server_; // last, because its handlers use the other members
};

} // namespace rowq::cli
