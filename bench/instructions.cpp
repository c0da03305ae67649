// Counts CPU instructions per job with callgrind, including those of the client library. Unlike
// timings, the counts barely depend on the machine.
//
//   instructions [--only DATABASE[/STRATEGY]]
//
// Subtracting a run of N jobs from a run of 2N jobs cancels out startup and shutdown. Exits with
// status 1 if a count exceeds its limit. Each limit is the last release's count plus 3 %. Lower it
// when the count improves, and explain a rise in PROFILES.md.
#include "harness/consumers.hpp"
#include "harness/options.hpp"
#include "harness/shell.hpp"
#include "support/paths.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <climits>
#include <exception>
#include <string>

using namespace rowq::bench;
using namespace rowq::test;

namespace {

struct Limit {
    Server server;
    ClaimStrategy strategy;
    long long rows; // enough jobs for claim and commit batches to reach their usual size
    long max_instructions;
};

constexpr std::array limits{
    Limit{Server::postgres, ClaimStrategy::row_lock, 1'000, 51'000},
    Limit{Server::postgres, ClaimStrategy::lease, 10'000, 21'600},
    Limit{Server::postgres, ClaimStrategy::advisory, 1'000, 61'000},
};

long long run(TestDatabase& database, ClaimStrategy strategy, long long rows) {
    insert_range(database.session(), 1, rows);
    const std::string output = output_of(fmt::format(
        "valgrind --tool=callgrind --callgrind-out-file=/dev/null {} {} {} 1 2>&1",
        helper_program("measured_worker"), literal(database.url()), to_string(strategy)));
    constexpr std::string_view label = "Collected : ";
    const auto place = output.find(label);
    if (place == std::string::npos)
        throw std::runtime_error(
            "callgrind printed no instruction count; check that valgrind is installed:\n" + output);
    return std::stoll(output.substr(place + label.size()));
}

// Returns the minimum of several runs, because thread scheduling affects batch sizes.
long long instructions(TestDatabase& database, ClaimStrategy strategy, long long rows) {
    constexpr int runs = 4;
    long long least = LLONG_MAX;
    for (int i = 0; i < runs; ++i) least = std::min(least, run(database, strategy, rows));
    return least;
}

// Prints one result line. Returns false if the count exceeds the limit.
bool measure(const Limit& limit) {
    const auto database = make_database(limit.server);
    create_table(*database);
    const auto few = instructions(*database, limit.strategy, limit.rows);
    const auto many = instructions(*database, limit.strategy, 2 * limit.rows);
    const auto per_job = (many - few) / limit.rows;
    fmt::print(
        "| {:<20} | {:>9} | {:>7} |\n", case_name(limit.server, limit.strategy), per_job,
        limit.max_instructions);
    return per_job <= limit.max_instructions;
}

} // namespace

int main(int argc, char** argv) try {
    const auto options = read_options({argv + 1, argv + argc}, {.workers = {1}});
    if (!options) {
        fmt::print(stderr, "usage: instructions [--only DATABASE[/STRATEGY]]\n");
        return 2;
    }
    fmt::print("CPU instructions per job in rowq and the client library, with one worker.\n\n"
               "|                      |   per job |   limit |\n"
               "| ---                  |      ---: |    ---: |\n");
    bool within_limits = true;
    for (const Limit& limit : limits)
        if (case_name(limit.server, limit.strategy).starts_with(options->only))
            within_limits = measure(limit) && within_limits;
    return within_limits ? 0 : 1;
} catch (const std::exception& error) {
    fmt::print(stderr, "instructions: {}\n", error.what());
    return 1;
}
