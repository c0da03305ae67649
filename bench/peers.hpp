// Benchmarks of peers: other PostgreSQL job queue libraries. They run only if ROWQ_PEERS names
// their directory. `bench/run` installs them and sets that variable.
#pragma once

#include "stopwatch.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace rowq::bench {

[[nodiscard]] bool has_peers();

void graphile_worker(const std::string& url, std::size_t workers, Stopwatch& watch);
void pg_boss(const std::string& url, std::size_t workers, Stopwatch& watch);

// Adds jobs one at a time and returns each job's push-to-handler latency in microseconds.
[[nodiscard]] std::vector<double> graphile_latency(const std::string& url, int jobs);

} // namespace rowq::bench
