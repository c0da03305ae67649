// Measures one claim strategy on an empty table.
#pragma once

#include "bench/bench_table.hpp"
#include "bench/progress.hpp"
#include "bench/statistics.hpp"

#include <chrono>
#include <optional>
#include <string>

namespace rowq::cli::bench {

// Each step ends after `jobs` jobs or after `duration`, whichever comes first.
struct Settings {
    std::size_t workers = 4;
    std::size_t jobs = 20'000;
    std::chrono::milliseconds duration{3'000};
    std::chrono::milliseconds handler_time{0};
    std::size_t payload_size = 100;
};

struct Rate {
    std::size_t jobs = 0;
    double per_second = 0;
};

struct Result {
    std::string claim;
    std::optional<std::string> skipped = {}; // why the database refuses the strategy
    Rate push = {};                          // in batches, while no worker runs
    Rate throughput = {};                    // of the workers, on that backlog
    Rate load = {};                          // of the single pushes whose latency was measured
    Seconds p50 = {};
    Seconds p99 = {};
};

class Measurement {
public:
    // The table and `progress` must outlive the measurement.
    Measurement(
        const BenchTable& table, std::string claim, const Settings& settings, BrokerOptions options,
        Progress& progress);

    // Throws Interrupted, or Error if the database fails. No broker remains afterwards.
    [[nodiscard]] Result run();

private:
    struct Workers;

    void check_strategy();
    void push_backlog();
    void drain_backlog();
    void measure_latency();
    void wait_for(Workers& workers, std::size_t jobs);

    const BenchTable& table_;
    Settings settings_;
    BrokerOptions options_;
    Progress& progress_;
    Result result_;
};

} // namespace rowq::cli::bench
