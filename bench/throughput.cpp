// Compares rowq's throughput with baseline loops that send the same statements, by database, claim
// strategy and worker count.
//
//   throughput [--only DATABASE[/STRATEGY]] [--workers N[,N..]] [--rows N] [--rounds N]
//              [--seconds N] [--compare all|headline] [--plot FILE]
//
//   throughput                                          all cases, 1 to 16 workers, 3 rounds
//   throughput --only postgresql/row_lock --workers 8   one case, in a few seconds
//
// Prints Markdown tables to stdout. On a busy machine, CPU time is more reliable than throughput.
// ROWQ_FSYNC=on makes commits durable, as in production; tools/servers also reads it when it starts
// PostgreSQL. Rounds are interleaved so that a machine slowdown affects all cases.
#include "harness/options.hpp"
#include "harness/results.hpp"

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

std::vector<CaseResults> selected_cases(const Options& options) {
    std::vector<CaseResults> cases;
    std::map<Server, std::optional<std::string>> reasons;
    for (const Consumer& consumer : all_consumers()) {
        const std::string name = case_name(consumer.server, consumer.strategy);
        if (!name.starts_with(options.only)) continue;
        if (options.headline_only && !in_headline(consumer)) continue;
        const auto [reason, first] = reasons.try_emplace(consumer.server, missing(consumer.server));
        if (first && reason->second) fmt::print(stderr, "skipped: {}\n", *reason->second);
        if (reason->second) continue;
        if (cases.empty() || cases.back().name != name) cases.push_back({name});
        cases.back().series.push_back({consumer});
    }
    return cases;
}

void measure(Series& series, std::size_t workers, const Options& options) {
    auto& [consumer, samples] = series;
    if (!consumer.uses_workers && workers != options.workers.front()) return;
    const long long rows =
        options.rows > 0 ? options.rows : default_rows(consumer.server, consumer.strategy);
    const auto database = database_with_jobs(consumer.server, consumer.is_peer() ? 0 : rows);
    samples[workers].push_back(measure_throughput(
        *database, consumer, workers, {.jobs = rows, .duration = options.duration}));
}

} // namespace

int main(int argc, char** argv) try {
    const auto options = read_options({argv + 1, argv + argc}, {.workers = {1, 2, 4, 8, 16}});
    if (!options) {
        fmt::print(
            stderr,
            "usage: throughput [--only DATABASE[/STRATEGY]] [--workers N[,N..]] [--rows N] [--rounds N] "
            "[--seconds N] [--compare all|headline] [--plot FILE]\n");
        return 2;
    }
    auto cases = selected_cases(*options);
    for (int round = 0; round < options->rounds; ++round)
        for (CaseResults& results : cases)
            for (const std::size_t workers : options->workers)
                for (Series& series : results.series) measure(series, workers, *options);

    fmt::print("{}\n", database_settings());
    fmt::print(
        "Jobs per second, median of {} rounds of up to {:g} s (lowest to highest). 'CPU us' is the CPU time per "
        "job in microseconds, as client + server. Baselines are named by round trips per job or "
        "by batch size.\n",
        options->rounds, options->duration.count());
    fmt::print("\n{}", headline_table(cases, options->workers));
    for (const CaseResults& results : cases)
        fmt::print("\n{}", throughput_table(results, options->workers));
    if (!options->plot.empty())
        std::ofstream(options->plot) << throughput_plot(cases, options->workers);
} catch (const std::exception& error) {
    fmt::print(stderr, "throughput: {}\n", error.what());
    return 1;
}
