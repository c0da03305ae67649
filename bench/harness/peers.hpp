// Benchmarks of peers: other PostgreSQL job queue libraries. They run only if ROWQ_PEERS names
// their directory. `bench/run` installs them and sets that variable.
#pragma once

#include "harness/stopwatch.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace rowq::bench {

[[nodiscard]] bool has_peers();

void graphile_worker(const std::string& url, std::size_t workers, Stopwatch& watch);
void pg_boss(const std::string& url, std::size_t workers, Stopwatch& watch);

// Like graphile_worker(), but every 10th job is on attempt 3 of 5.
void graphile_with_retries(const std::string& url, std::size_t workers, Stopwatch& watch);

// Like graphile_worker() and pg_boss(), but every 100th job fails on its first attempt.
void graphile_with_failures(const std::string& url, std::size_t workers, Stopwatch& watch);
void pg_boss_with_failures(const std::string& url, std::size_t workers, Stopwatch& watch);

// Runs the jobs of 1,000 groups, with a groupConcurrency of 5.
void pg_boss_with_groups(const std::string& url, std::size_t workers, Stopwatch& watch);

// Like pg_boss(), but stores 100 bytes of output for each job.
void pg_boss_with_results(const std::string& url, std::size_t workers, Stopwatch& watch);
// Runs a chain in which each job depends on the one before.
void pg_boss_chain(const std::string& url, std::size_t workers, Stopwatch& watch);
// Runs workflows of 10 steps, each of which counts as a job.
void dbos_steps(const std::string& url, std::size_t workers, Stopwatch& watch);

// Returns the jobs per second that concurrent `callers` add in batches, with or without a jobKey.
[[nodiscard]] double graphile_pushes(
    const std::string& url, int callers, int batch, bool keyed, Seconds duration);

struct SteadyLoadSummary {
    double p50_wait = 0; // milliseconds
    double p99_wait = 0;
    double pushed_per_second = 0;
};

// Adds 200 jobs every 20 ms, for one second of warm-up and then for `duration`.
[[nodiscard]] SteadyLoadSummary graphile_steady_load(const std::string& url, Seconds duration);

// Adds jobs one at a time and returns each job's push-to-handler latency in microseconds.
[[nodiscard]] std::vector<double> graphile_latency(const std::string& url, int jobs);

} // namespace rowq::bench
