// An Admin that can be created while the database is down.
#pragma once

#include <rowq/admin.hpp>
#include <rowq/broker.hpp>
#include <rowq/metrics.hpp>

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <exception>
#include <functional>
#include <mutex>
#include <optional>

namespace rowq::dashboard {

// Returns a table's description, and may query the database for it. Calls never overlap.
using DescribeTable = std::function<AnyTable()>;

// Describing the table may need the database, so that happens on first use. Thread safe.
class LazyAdmin {
public:
    static constexpr std::size_t max_operations = 4;

    // The right to run one operation on the table. Only `max_operations` exist at a time, so that
    // a table whose queries hang cannot take all the connections that it shares with others.
    class Permit {
    public:
        // Waits for a permit. Throws ApiError if that takes too long.
        explicit Permit(LazyAdmin& admin);
        ~Permit();
        Permit(const Permit&) = delete;
        Permit& operator=(const Permit&) = delete;

    private:
        LazyAdmin& admin_;
    };

    // Does not connect. `broker` must outlive this object.
    LazyAdmin(Broker& broker, DescribeTable describe);

    // Throws like `describe`, until one call has succeeded.
    [[nodiscard]] Admin get();
    // See rowq::push_again(). Also throws like get().
    PushResult push_again(const Id& job);
    // The table's backlog, in Prometheus's text format. Throws like get().
    [[nodiscard]] std::string metrics();

private:
    Broker& broker_;
    MetricsExporter exporter_; // watches the table once `admin_` is set
    std::mutex mutex_;         // guards the members below, and the calls of `describe_`
    const DescribeTable describe_;
    std::optional<Admin> admin_;
    std::exception_ptr failure_;
    std::chrono::steady_clock::time_point failed_at_;
    std::size_t permits_in_use_ = 0;
    std::condition_variable permit_returned_;
};

} // namespace rowq::dashboard
