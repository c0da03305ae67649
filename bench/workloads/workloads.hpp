// The workloads W1 to W10, F1 to F10 and N1 to N5. Each function measures one case in interleaved
// rounds and prints its rows of the report. workloads.cpp describes them.
#pragma once

#include "harness/consumers.hpp"
#include "harness/options.hpp"

#include <string>

namespace rowq::bench {

struct WorkloadCase {
    test::Server server;
    test::ClaimStrategy strategy;
    Options options;

    [[nodiscard]] std::string name() const { return case_name(server, strategy); }
};

void few_retries(const WorkloadCase& run);        // W1, backlog.cpp
void with_history(const WorkloadCase& run);       // H1, backlog.cpp
void retries_at_startup(const WorkloadCase& run); // W2, backlog.cpp
void steady_failures(const WorkloadCase& run);    // W3, steady_load.cpp
void low_max_attempts(const WorkloadCase& run);   // W4, backlog.cpp
void steady_batches(const WorkloadCase& run);     // W5, steady_load.cpp
void open_snapshot(const WorkloadCase& run);      // W6, steady_load.cpp
void network_delay(const WorkloadCase& run);      // W7, network_delay.cpp
void slow_handlers(const WorkloadCase& run);      // W8, slow_handlers.cpp
void finished_rows(const WorkloadCase& run);      // W9, backlog.cpp
void monitoring_cost(const WorkloadCase& run);    // W10, monitoring.cpp

void fair_keys(const WorkloadCase& run);                     // F1, features.cpp
void fair_keys_beside_delayed_ones(const WorkloadCase& run); // F2, features.cpp
void queue_limits(const WorkloadCase& run);                  // F3, features.cpp
void key_limits(const WorkloadCase& run);                    // F4, features.cpp
void shared_publisher(const WorkloadCase& run);              // F5, pushes.cpp
void unique_pushes(const WorkloadCase& run);                 // F6, pushes.cpp
void unique_batches(const WorkloadCase& run);                // F7, pushes.cpp

void ordered_batches(const WorkloadCase& run);             // F8, claim_costs.cpp
void claims_behind_finished_jobs(const WorkloadCase& run); // F9, claim_costs.cpp
void claims_behind_held_keys(const WorkloadCase& run);     // F10, claim_costs.cpp
void many_kinds(const WorkloadCase& run);                  // N1, claim_costs.cpp

void stored_results(const WorkloadCase& run); // N2, workflows.cpp
void large_group(const WorkloadCase& run);    // N3, workflows.cpp
void chain_of_jobs(const WorkloadCase& run);  // N4, workflows.cpp
void durable_steps(const WorkloadCase& run);  // N5, workflows.cpp

} // namespace rowq::bench
