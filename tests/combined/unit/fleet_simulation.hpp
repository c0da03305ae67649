// Runs a fleet on one thread, in simulated time, against a model of the job table.
//
// Each process has the real components that decide without I/O: Intake, WorkerBudget, RoundRules, Planner, Rota
// and TrafficMeter. The simulation stands in for those that connect them to threads and to the database. A statement takes effect
// when it is sent, and its answer arrives later. The same load always gives the same run.
#pragma once

#include "features/limits/planner.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace rowq::test {

struct FleetLoad {
    using Milliseconds = std::chrono::milliseconds;

    std::size_t processes = 16;
    std::size_t workers = 8;
    std::size_t services = 1; // each process and each job belongs to one
    std::size_t queues = 1;   // of each service; limits need 1
    bool shares_pool = false; // otherwise each queue has `workers`
    bool leases = true;       // otherwise a claim takes one job, as with row and advisory locks
    bool notifications = true;
    bool shares_transactions = true; // as PostgreSQL does with leases
    detail::limits::Planner::Config planner = {.can_name_keys = true};
    std::vector<Limit> limits = {}; // of the queue "0"

    double jobs_per_second = 0; // that arrive at random times; 0: an endless backlog
    std::size_t keys = 25;
    std::chrono::microseconds job_time{200'000}; // varies by half
    Milliseconds commit_time{1};
    bool has_faults = false;        // processes are killed, claims fail, and replies are lost
    std::size_t long_job_every = 0; // these jobs take `long_job_time`
    Milliseconds long_job_time{3'000};
    std::size_t burst = 1;       // how many jobs arrive together
    Milliseconds slow_claims{0}; // every fourth claim takes up to this much longer
    bool keeps_deliveries =
        false;                // handlers return at once, and their jobs end later; needs leases
    std::size_t culprits = 0; // jobs that crash their process after `crash_time`; need leases
    Milliseconds crash_time{50};

    Milliseconds warm_up{4'000};
    Milliseconds measured{10'000};
    std::uint32_t seed = 1;
};

// All but `trace` cover the measured time.
struct FleetFigures {
    double jobs_per_second = 0;
    double round_trips_per_job = 0; // including polls, heartbeats and settlements
    double claims_per_job = 0;
    double conflicts_per_job = 0;         // writes of a usage row that another process has spoilt
    double session_wakes_per_job = 0;     // by notifications
    double median_wait = 0, p99_wait = 0; // in ms
    std::map<std::string, std::size_t> starts_by_key = {};
    std::map<std::size_t, std::size_t> starts_by_service = {};
    std::size_t most_held_jobs = 0; // by one subscription
    int highest_attempt = 0;        // of a job that is no culprit
    std::uint64_t trace = 0;        // a hash of all starts
};

// After the measured time, no more jobs arrive, and the fleet finishes its work. Throws std::logic_error if a
// limit is exceeded, a job is left over, a slot stays taken, or a worker idles beside a job that it could run. Once
// its process has learnt of that job, it may idle only for a pace, with its jitter, and the round trips of a claim.
[[nodiscard]] FleetFigures simulate_fleet(const FleetLoad& load);

} // namespace rowq::test
