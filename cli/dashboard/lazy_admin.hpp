// An Admin that can be created while the database is down.
#pragma once

#include "global_options.hpp"

#include <rowq/admin.hpp>
#include <rowq/broker.hpp>
#include <rowq/metrics.hpp>

#include <chrono>
#include <exception>
#include <mutex>
#include <optional>

namespace rowq::cli::dashboard {

// Describing the table may need the database, so that happens on first use. Thread safe.
class LazyAdmin {
public:
    // Does not connect. Throws for a malformed connection URL.
    LazyAdmin(const GlobalOptions& globals, AdminOptions options);

    // Throws like describe(), until one call has succeeded.
    [[nodiscard]] Admin get();
    // See rowq::push_again(). Also throws like get().
    PushResult push_again(const Id& job);
    // The table's backlog, in Prometheus's text format. Throws like get().
    [[nodiscard]] std::string metrics();

private:
    Broker broker_;
    const AdminOptions options_;
    MetricsExporter exporter_; // watches the table once `admin_` is set
    std::mutex mutex_;         // guards the members below, and the caches in `globals_`
    const GlobalOptions globals_;
    std::optional<Admin> admin_;
    std::exception_ptr failure_;
    std::chrono::steady_clock::time_point failed_at_;
};

} // namespace rowq::cli::dashboard
