// W7: throughput when the database is a network hop away.
#include "workloads/comparison.hpp"
#include "workloads/delaying_relay.hpp"
#include "workloads/workloads.hpp"

#include <algorithm>

namespace rowq::bench {

using namespace rowq::test;
using namespace std::chrono_literals;

namespace {

struct DelayedResult {
    double jobs_per_second;
    double round_trips_per_job;
};

DelayedResult run_through_relay(const WorkloadCase& run, std::string_view name) {
    const auto consumers = all_consumers();
    const auto consumer = std::ranges::find_if(consumers, [&](const Consumer& each) {
        return each.server == run.server && each.strategy == run.strategy && each.name == name;
    });
    // With row and advisory locks, rowq takes over a second to open its 64 connections.
    const Seconds warm_up = run.strategy == ClaimStrategy::lease ? 500ms : 1500ms;
    // More jobs than the workers can finish, at 3,200 per second.
    const auto jobs = static_cast<long long>(4'000 * (warm_up + run.options.duration).count());
    const auto database = database_with_jobs(run.server, jobs);
    const DelayingRelay relay(*database, 2ms);
    Stopwatch watch(
        {.jobs = jobs, .duration = run.options.duration, .warm_up = warm_up, .handler_time = 20ms});
    consumer->run(relay.url(), 64, watch);
    return {
        watch.jobs_per_second(),
        static_cast<double>(relay.round_trips()) / static_cast<double>(watch.done())};
}

// Returns the fastest baseline loop that has one connection per worker.
std::string_view baseline_for(ClaimStrategy strategy) {
    if (strategy == ClaimStrategy::row_lock) return "baseline, 1 trip";
    return strategy == ClaimStrategy::lease ? "baseline, batch 1" : "baseline";
}

} // namespace

void network_delay(const WorkloadCase& run) {
    const auto baseline = baseline_for(run.strategy);
    Comparison rates, round_trips;
    for (int round = 0; round < run.options.rounds; ++round) {
        const auto reference = run_through_relay(run, baseline);
        const auto result = run_through_relay(run, "rowq");
        rates.add_round(result.jobs_per_second, reference.jobs_per_second);
        round_trips.add_round(result.round_trips_per_job, reference.round_trips_per_job);
    }
    rates.print(run.name(), "jobs/s", baseline, {.at_least = 0.9});
    round_trips.print("", "round trips per job", baseline);
}

} // namespace rowq::bench
