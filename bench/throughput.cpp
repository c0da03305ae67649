// Compares rowq's throughput with baseline loops that send the same statements, by database, claim
// strategy and worker count.
//
//   throughput [--only DATABASE[/STRATEGY]] [--workers N[,N..]] [--rows N] [--rounds N]
//              [--plot FILE]
//
//   throughput                                          all cases, 1 to 16 workers, 3 rounds
//   throughput --only postgresql/row_lock --workers 8   one case, in a few seconds
//
// Prints Markdown tables to stdout. On a busy machine, CPU time is more reliable than throughput.
// ROWQ_FSYNC=on makes commits durable, as in production; tools/servers also reads it when it starts
// PostgreSQL. Rounds are interleaved so that a machine slowdown affects all cases.
#include "options.hpp"
#include "results.hpp"

#include <fmt/format.h>

#include <fstream>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

using namespace rowq::bench;
using namespace rowq::test;

namespace {

std::vector<Queue> chosen(const Options& options) {
    std::vector<Queue> queues;
    std::map<Server, std::optional<std::string>> reasons;
    for (const Way& way : every_way()) {
        const std::string name = queue_of(way.server, way.strategy);
        if (!name.starts_with(options.only)) continue;
        const auto [reason, first] = reasons.try_emplace(way.server, missing(way.server));
        if (first && reason->second) fmt::print(stderr, "skipped: {}\n", *reason->second);
        if (reason->second) continue;
        if (queues.empty() || queues.back().name != name) queues.push_back({name});
        queues.back().ways.push_back({way});
    }
    return queues;
}

void measure(Measured& measured, std::size_t workers, const Options& options) {
    auto& [way, speeds] = measured;
    if (!way.by_workers && workers != options.workers.front()) return;
    const long long rows = options.rows > 0 ? options.rows : usual_rows(way.server, way.strategy);
    const auto database = make_database(way.server);
    create_table(*database);
    insert_range(database->session(), 1, rows);
    database->session().run(database->of("VACUUM ANALYZE jobs", "ANALYZE", "ANALYZE TABLE jobs"));
    speeds[workers].push_back(speed_of(*database, way, workers, rows));
}

} // namespace

int main(int argc, char** argv) try {
    const auto options = read_options({argv + 1, argv + argc}, {.workers = {1, 2, 4, 8, 16}});
    if (!options) {
        fmt::print(
            stderr,
            "usage: throughput [--only DATABASE[/STRATEGY]] [--workers N[,N..]] [--rows N] [--rounds N] [--plot FILE]\n");
        return 2;
    }
    auto queues = chosen(*options);
    for (int round = 0; round < options->rounds; ++round)
        for (Queue& queue : queues)
            for (const std::size_t workers : options->workers)
                for (Measured& way : queue.ways) measure(way, workers, *options);

    fmt::print("{}\n", settings());
    fmt::print(
        "Jobs per second, median of {} rounds (lowest to highest). 'CPU us' is the CPU time per "
        "job in microseconds, as client + server. Baselines are named by round trips per job or "
        "by batch size.\n",
        options->rounds);
    for (const Queue& queue : queues) fmt::print("\n{}", table_of(queue, options->workers));
    fmt::print("\n{}", targets_of(queues, options->workers));
    if (!options->plot.empty()) std::ofstream(options->plot) << plot_of(queues, options->workers);
} catch (const std::exception& error) {
    fmt::print(stderr, "throughput: {}\n", error.what());
    return 1;
}
