// Runs the Node.js scripts in bench/peers. Each script creates and fills its own tables.
#include "peers.hpp"

#include "shell.hpp"
#include "support/databases.hpp"

#include <cstdlib>
#include <sstream>

namespace rowq::bench {

namespace {

// Returns the directory where the peers are installed, or null if they are not.
const char* folder() { return std::getenv("ROWQ_PEERS"); }

std::string answer_of(const std::string& script, const std::string& arguments) {
    return output_of(std::string("node ") + folder() + "/" + script + " " + arguments);
}

void run(const char* script, const std::string& url, std::size_t workers, Stopwatch& watch) {
    std::istringstream output(answer_of(
        script,
        test::literal(url) + " " + std::to_string(workers) + " " + std::to_string(watch.rows())));
    long long jobs = 0;
    double seconds = 0;
    output >> jobs >> seconds;
    watch.set(jobs, seconds);
}

} // namespace

bool has_peers() { return folder() != nullptr; }

void graphile_worker(const std::string& url, std::size_t workers, Stopwatch& watch) {
    run("graphile_worker.mjs", url, workers, watch);
}

void pg_boss(const std::string& url, std::size_t workers, Stopwatch& watch) {
    run("pg_boss.mjs", url, workers, watch);
}

std::vector<double> graphile_latency(const std::string& url, int jobs) {
    std::istringstream output(
        answer_of("graphile_latency.mjs", test::literal(url) + " " + std::to_string(jobs)));
    std::vector<double> times;
    for (double time = 0; output >> time;) times.push_back(time);
    return times;
}

} // namespace rowq::bench
