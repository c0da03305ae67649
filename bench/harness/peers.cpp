// Runs the Node.js scripts in bench/peers. Each script creates and fills its own tables.
#include "harness/peers.hpp"

#include "harness/shell.hpp"
#include "support/databases.hpp"

#include <fmt/format.h>

#include <cstdlib>
#include <sstream>

namespace rowq::bench {

namespace {

// Returns the directory where the peers are installed, or null if they are not.
const char* folder() { return std::getenv("ROWQ_PEERS"); }

std::string run_script(const std::string& script, const std::string& arguments) {
    return output_of(fmt::format("node '{}/{}' {}", folder(), script, arguments));
}

void run_peer(
    const char* script, const std::string& url, std::size_t workers, Stopwatch& watch,
    const char* mode = "") {
    const auto& settings = watch.settings();
    std::istringstream output(run_script(
        script, fmt::format(
                    "{} {} {} {} {} {}", test::literal(url), workers, settings.jobs,
                    settings.duration.count(), settings.handler_time.count(), mode)));
    long long jobs = 0;
    double seconds = 0;
    output >> jobs >> seconds;
    watch.set(jobs, seconds);
}

} // namespace

bool has_peers() { return folder() != nullptr; }

void graphile_worker(const std::string& url, std::size_t workers, Stopwatch& watch) {
    run_peer("graphile_worker.mjs", url, workers, watch);
}

void pg_boss(const std::string& url, std::size_t workers, Stopwatch& watch) {
    run_peer("pg_boss.mjs", url, workers, watch);
}

void graphile_with_retries(const std::string& url, std::size_t workers, Stopwatch& watch) {
    run_peer("graphile_worker.mjs", url, workers, watch, "retries");
}

void graphile_with_failures(const std::string& url, std::size_t workers, Stopwatch& watch) {
    run_peer("graphile_worker.mjs", url, workers, watch, "failures");
}

void pg_boss_with_failures(const std::string& url, std::size_t workers, Stopwatch& watch) {
    run_peer("pg_boss.mjs", url, workers, watch, "failures");
}

void pg_boss_with_groups(const std::string& url, std::size_t workers, Stopwatch& watch) {
    run_peer("pg_boss_groups.mjs", url, workers, watch);
}

void pg_boss_with_results(const std::string& url, std::size_t workers, Stopwatch& watch) {
    run_peer("pg_boss.mjs", url, workers, watch, "results");
}

void pg_boss_chain(const std::string& url, std::size_t workers, Stopwatch& watch) {
    run_peer("pg_boss_chain.mjs", url, workers, watch);
}

void dbos_steps(const std::string& url, std::size_t workers, Stopwatch& watch) {
    run_peer("dbos_steps.mjs", url, workers, watch);
}

double graphile_pushes(
    const std::string& url, int callers, int batch, bool keyed, Seconds duration) {
    return std::stod(run_script(
        "graphile_pushes.mjs",
        fmt::format(
            "{} {} {} {} {}", test::literal(url), callers, batch, keyed, duration.count())));
}

SteadyLoadSummary graphile_steady_load(const std::string& url, Seconds duration) {
    std::istringstream output(run_script(
        "graphile_steady_load.mjs", fmt::format("{} {}", test::literal(url), duration.count())));
    SteadyLoadSummary summary;
    output >> summary.p50_wait >> summary.p99_wait >> summary.pushed_per_second;
    return summary;
}

std::vector<double> graphile_latency(const std::string& url, int jobs) {
    std::istringstream output(
        run_script("graphile_latency.mjs", test::literal(url) + " " + std::to_string(jobs)));
    std::vector<double> times;
    for (double time = 0; output >> time;) times.push_back(time);
    return times;
}

} // namespace rowq::bench
