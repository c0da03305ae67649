// Compares the throughput of one lease subscription with that of many subscriptions in one broker,
// each on its own queue of the same table.
//
//   subscriptions [--only DATABASE] [--rows N] [--rounds N]
//   Defaults: 100,000 rows, 3 rounds
//
// The cases are interleaved. With many queues, consecutive jobs of a queue lie far apart in the
// table. For fairness, priorities give the single subscription an equally scattered order.
#include "harness/options.hpp"
#include "harness/results.hpp"

#include <rowq/broker.hpp>

#include <fmt/format.h>

#include <array>
#include <stdexcept>
#include <string>
#include <vector>

using namespace rowq::bench;
using namespace rowq::test;

namespace {

constexpr std::array<std::size_t, 3> counts{1, 100, 1'000};

double rate(Server server, std::size_t subscriptions, long long rows) {
    const auto database = make_database(server);
    create_table(*database);
    insert_range(database->session(), 1, rows);
    database->session().run(
        "UPDATE jobs SET priority = id % 1000, queue = 'q' || (id % " +
        std::to_string(subscriptions) + ")");
    if (database->postgres()) database->session().run("VACUUM FULL ANALYZE jobs");
    Stopwatch watch({.jobs = rows, .duration = std::chrono::minutes(1)});
    const auto errors = std::make_shared<ErrorCounter>();
    rowq::Broker broker(url_of(*database), rowq::BrokerOptions().observer(errors));
    for (std::size_t i = 0; i < subscriptions; ++i)
        broker
            .subscribe(
                describe(ClaimStrategy::lease), "q" + std::to_string(i),
                [&](const std::string&) {
                    if (!watch.handle()) broker.request_stop();
                })
            .workers(8);
    broker.run();
    errors->require_none();
    return watch.jobs_per_second();
}

void measure(Server server, const Options& options) {
    std::array<std::vector<double>, counts.size()> rates;
    for (int round = 0; round < options.rounds; ++round)
        for (std::size_t i = 0; i < counts.size(); ++i)
            rates.at(i).push_back(rate(server, counts.at(i), options.rows));
    fmt::print("| {:<16} |", case_name(server, ClaimStrategy::lease));
    for (const auto& some : rates)
        fmt::print(" {:>13.0f} ({:.2f}) |", median(some), median(some) / median(rates.front()));
    fmt::print("\n");
}

} // namespace

int main(int argc, char** argv) try {
    const auto options = read_options({argv + 1, argv + argc}, {.workers = {8}, .rows = 100'000});
    if (!options) {
        fmt::print(stderr, "usage: subscriptions [--only DATABASE] [--rows N] [--rounds N]\n");
        return 2;
    }
    fmt::print(
        "Jobs per second for {} jobs in total, 8 workers per subscription, median of {} rounds. "
        "In parentheses: the ratio to one subscription.\n\n"
        "|                  |     1 subscription |   100 subscriptions | 1,000 subscriptions |\n"
        "| ---              |               ---: |                ---: |                ---: |\n",
        options->rows, options->rounds);
    for (const auto server : all_servers())
        if (!missing(server) && case_name(server, ClaimStrategy::lease).starts_with(options->only))
            measure(server, *options);
} catch (const std::exception& error) {
    fmt::print(stderr, "subscriptions: {}\n", error.what());
    return 1;
}
