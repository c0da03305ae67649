// How many instructions this process runs for a message, the client library's among them, counted by callgrind: the same on every machine.
//
//   instructions [--only DATABASE[/FORM]]
//
// What starting and stopping takes is left out: it is the same for N rows and for 2 N. Ends with 1 where a message takes more than it did when its limit
// was written down, and a tenth for processors that copy memory by other instructions: lower that when it takes less.
#include "options.hpp"
#include "shell.hpp"
#include "support/paths.hpp"
#include "ways.hpp"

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
    long long rows; // enough for claims and commits of their usual size
    long target;
    long at_most;
};

constexpr std::array limits{
    Limit{Server::postgres, ClaimStrategy::row_lock, 1'000, 20'000, 43'500},
    Limit{Server::postgres, ClaimStrategy::lease, 10'000, 8'000, 18'000},
    Limit{Server::postgres, ClaimStrategy::advisory, 1'000, 30'000, 54'500},
};

long long run(TestDatabase& database, ClaimStrategy strategy, long long rows) {
    insert_range(database.session(), 1, rows);
    const std::string output = output_of(fmt::format(
        "valgrind --tool=callgrind --callgrind-out-file=/dev/null {} {} {} 1 2>&1",
        helper_program("measured_worker"), literal(database.url()), to_string(strategy)));
    constexpr std::string_view label = "Collected : ";
    const auto place = output.find(label);
    if (place == std::string::npos)
        throw std::runtime_error("callgrind counted nothing:\n" + output);
    return std::stoll(output.substr(place + label.size()));
}

// The least of some runs: how threads happen to take turns decides how many rows share a claim or a commit.
long long instructions(TestDatabase& database, ClaimStrategy strategy, long long rows) {
    constexpr int runs = 4;
    long long least = LLONG_MAX;
    for (int i = 0; i < runs; ++i) least = std::min(least, run(database, strategy, rows));
    return least;
}

// False if it is too much.
bool measure(const Limit& limit) {
    const auto database = make_database(limit.server);
    create_table(*database);
    const auto few = instructions(*database, limit.strategy, limit.rows);
    const auto many = instructions(*database, limit.strategy, 2 * limit.rows);
    const auto a_row = (many - few) / limit.rows;
    fmt::print(
        "| {:<20} | {:>9} | {:>7} | {:>7} | {:<6} |\n", queue_of(limit.server, limit.strategy),
        a_row, limit.at_most, limit.target, a_row <= limit.target ? "holds" : "missed");
    return a_row <= limit.at_most;
}

} // namespace

int main(int argc, char** argv) try {
    const auto options = read_options({argv + 1, argv + argc}, {.workers = {1}});
    if (!options) {
        fmt::print(stderr, "usage: instructions [--only DATABASE[/FORM]]\n");
        return 2;
    }
    fmt::print("Instructions of rowq and of the client library for a message, with one worker.\n\n"
               "|                      | a message | at most |  target |        |\n"
               "| ---                  |      ---: |    ---: |    ---: | ---    |\n");
    bool all_hold = true;
    for (const Limit& limit : limits)
        if (queue_of(limit.server, limit.strategy).starts_with(options->only))
            all_hold = measure(limit) && all_hold;
    return all_hold ? 0 : 1;
} catch (const std::exception& error) {
    fmt::print(stderr, "instructions: {}\n", error.what());
    return 1;
}
