// One combination of claim strategy, order and routing, with its own database and processes.
#pragma once

#include "cluster.hpp"
#include "feeder.hpp"
#include "support/history.hpp"
#include "support/job_table.hpp"
#include "support/workers.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace rowq::test::clusters {

inline constexpr std::chrono::milliseconds lease_length{4'000};

enum class Routing {
    primary,       // two processes, whose URL lists all nodes
    every_node,    // one process per node; each URL lists all nodes, starting with its own
    single_writer, // two processes behind the Router, with single_writer=true
    misdeclared,   // one process per node, although each says single_writer=true
};

struct Variant {
    Routing routing = Routing::primary;
    ClaimStrategy strategy = ClaimStrategy::lease;
    std::string fifo = {}; // the worker's argument: empty, "one" or "key"
    bool ledger = false;   // handlers write in their transaction; otherwise some retry or give up
};

// A period in which claims and replies may have been lost, in the time of monotonic_ns().
struct Outage {
    std::int64_t from = 0;
    std::int64_t until = 0;
};

class Workload {
public:
    // Creates the database through node 1 and starts the workers. The history goes into `folder`.
    Workload(const Cluster& cluster, Variant variant, int router_port, const std::string& folder);

    [[nodiscard]] const Variant& variant() const { return variant_; }
    [[nodiscard]] const std::string& name() const { return name_; }

    // Whether the workers failed to start with `invalid_config`. Call nothing below if they did.
    [[nodiscard]] bool refused() const { return refused_; }

    void start_pushing();
    void stop_pushing() { feeder_->stop(); }

    // Makes resumed() skip the history so far. Call before each fault.
    void mark();

    // When the first job that started after `since` was settled. With a process on every node,
    // only that of the failed node counts.
    [[nodiscard]] std::optional<std::int64_t> resumed(std::int64_t since, int failed_node) const;

    // Replaces the process that belongs on this node, if any, because it has moved to another.
    void return_to(int node);

    // Waits for the remaining jobs and stops the workers. Returns one line per violation.
    [[nodiscard]] std::string finish(int writer, const std::vector<Outage>& outages);

    [[nodiscard]] History history() const { return History::read(history_file_); }

private:
    void create_database();
    [[nodiscard]] std::string url(int process) const;
    [[nodiscard]] std::unique_ptr<Worker> launch(int process) const;
    void stop(Worker& worker);
    [[nodiscard]] std::string ledger_problems(Session& session) const;

    const Cluster& cluster_;
    Variant variant_;
    int router_port_;
    std::string name_;
    std::string history_file_;
    std::uintmax_t mark_ = 0;
    bool refused_ = false;
    std::string problems_;
    std::vector<std::unique_ptr<Worker>> workers_;
    std::optional<Feeder> feeder_;
};

} // namespace rowq::test::clusters
