// Measures the throughput cost of rows that claims must skip, and the memory use of large jobs.
//
//   skipped_rows [--only DATABASE[/STRATEGY]] [--workers N[,N..]] [--rows N] [--rounds N]
//                [--seconds N]
//   Defaults: 8 workers, 3 rounds
//
// Each round also measures a clean table for reference. Held jobs appear to rowq as claimed by
// another process. An extra SQLite case has the measured broker hold them itself.
#include "foundation/base/stable_hash.hpp"
#include "harness/options.hpp"
#include "harness/results.hpp"
#include "storage/db/ofd_file_locks.hpp"

#include <fmt/format.h>
#include <malloc.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

using namespace rowq::bench;
using namespace rowq::test;
namespace db = rowq::detail::db;

namespace {

constexpr long long held_rows = 10'000;
constexpr long long delayed_rows = 100'000;
constexpr long long large_rows = 500;

// Keeps the first jobs locked until it is destroyed.
using Holder = std::shared_ptr<void>;

Holder hold_in_postgres(TestDatabase& database, ClaimStrategy strategy) {
    std::shared_ptr<Session> session = database.connect();
    const std::string first = " FROM jobs WHERE id <= " + std::to_string(held_rows);
    if (strategy == ClaimStrategy::row_lock)
        session->run("BEGIN; SELECT id" + first + " FOR UPDATE");
    else
        session->run(
            "SELECT pg_advisory_lock(hashtextextended('accounts-' || account, 0))" + first);
    return session;
}

Holder hold_in_sqlite(const TestDatabase& database, ClaimStrategy strategy) {
    struct Held {
        explicit Held(const std::string& path) : holds(path) {}
        db::OfdFileLocks holds;
        std::vector<db::FileLock> rows;
    };
    const auto held = std::make_shared<Held>(database.url().substr(database.url().find(':') + 1));
    for (long long id = 1; id <= held_rows; ++id) {
        const std::string text = std::to_string(id);
        const auto number = strategy == ClaimStrategy::row_lock
                                ? rowq::detail::stable_hash({"row:jobs\n", text})
                                : rowq::detail::stable_hash({"key:accounts-", text});
        held->rows.push_back(held->holds.try_lock(number).value());
    }
    return held;
}

enum class Scenario { none, held, running, delayed, large };
constexpr std::array all_scenarios{
    Scenario::none, Scenario::held, Scenario::running, Scenario::delayed, Scenario::large};

// Inserts `rows` due jobs. The rows to skip precede them in both claim order and id order.
Holder fill(TestDatabase& database, ClaimStrategy strategy, Scenario scenario, long long rows) {
    Session& session = database.session();
    const long long others = scenario == Scenario::held      ? held_rows
                             : scenario == Scenario::running ? stuck_jobs
                             : scenario == Scenario::delayed ? delayed_rows
                                                             : 0;
    insert_range(session, 1, others + rows);
    const std::string change = "UPDATE jobs SET ";
    const std::string where = " WHERE id <= " + std::to_string(others);
    const std::string later = "'2100-01-01 00:00:00.000000'";
    if (scenario == Scenario::delayed)
        session.run(change + "priority = -1, retry_after = " + later + where);
    if (scenario == Scenario::held && strategy == ClaimStrategy::lease)
        session.run(change + "locked_until = " + later + where);
    if (scenario == Scenario::large)
        session.run(
            change + "payload = " +
            (database.postgres() ? "repeat('x', 1000000)" : "hex(zeroblob(500000))"));
    if (database.postgres()) session.run("VACUUM ANALYZE jobs");
    if (scenario != Scenario::held || strategy == ClaimStrategy::lease) return nullptr;
    return database.postgres() ? hold_in_postgres(database, strategy)
                               : hold_in_sqlite(database, strategy);
}

// Returns the peak resident memory of this process since the last call, in MB.
long peak_memory() {
    std::ifstream status("/proc/self/status");
    long kilobytes = 0;
    for (std::string word; status >> word;)
        if (word == "VmHWM:") status >> kilobytes;
    malloc_trim(0);
    std::ofstream("/proc/self/clear_refs") << 5;
    return kilobytes / 1000;
}

struct ScenarioResults {
    std::vector<double> rates = {};
    long megabytes = 0;
};

void measure(
    ScenarioResults& results, const Consumer& consumer, std::size_t workers, Scenario scenario,
    const Options& options) {
    const bool running = scenario == Scenario::running;
    if (running && consumer.server != Server::sqlite) return;
    const long long rows = scenario == Scenario::large ? large_rows
                           : options.rows > 0          ? options.rows
                                              : default_rows(consumer.server, consumer.strategy);
    const auto database = make_database(consumer.server);
    create_table(*database);
    const Holder holder = fill(*database, consumer.strategy, scenario, rows);
    static_cast<void>(peak_memory());
    results.rates.push_back(measure_throughput(
                                *database, running ? with_stuck_jobs(consumer) : consumer, workers,
                                {.jobs = rows, .duration = options.duration})
                                .jobs_per_second);
    results.megabytes = std::max(results.megabytes, peak_memory());
}

struct ReportRow {
    Consumer consumer;
    std::size_t workers;
    std::array<ScenarioResults, all_scenarios.size()> results = {}; // indexed by Scenario
};

void print(const ReportRow& row) {
    const auto rate = [&](Scenario scenario) {
        return median(row.results.at(static_cast<std::size_t>(scenario)).rates);
    };
    const auto with_ratio = [&](Scenario scenario) {
        if (row.results.at(static_cast<std::size_t>(scenario)).rates.empty())
            return std::string("-");
        return fmt::format(
            "{:.0f} ({:.3f})", rate(scenario), rate(scenario) / rate(Scenario::none));
    };
    fmt::print(
        "| {:<30} | {:>11.0f} | {:>16} | {:>15} | {:>19} | {:>14} |\n",
        fmt::format(
            "{}, {} workers", case_name(row.consumer.server, row.consumer.strategy), row.workers),
        rate(Scenario::none), with_ratio(Scenario::held), with_ratio(Scenario::running),
        with_ratio(Scenario::delayed),
        fmt::format("{:.0f}, {} MB", rate(Scenario::large), row.results.back().megabytes));
}

std::vector<ReportRow> selected_cases(const Options& options) {
    std::vector<ReportRow> report;
    for (const Consumer& consumer : all_consumers()) {
        const bool known = consumer.server == Server::postgres || consumer.server == Server::sqlite;
        if (!known || consumer.name != "rowq" || missing(consumer.server) ||
            !case_name(consumer.server, consumer.strategy).starts_with(options.only))
            continue;
        for (const std::size_t workers : options.workers) report.push_back({consumer, workers});
    }
    return report;
}

} // namespace

int main(int argc, char** argv) try {
    const auto options = read_options({argv + 1, argv + argc}, {.workers = {8}});
    if (!options) {
        fmt::print(
            stderr,
            "usage: skipped_rows [--only DATABASE[/STRATEGY]] [--workers N[,N..]] [--rows N] [--rounds N] "
            "[--seconds N]\n");
        return 2;
    }
    auto report = selected_cases(*options);
    for (int round = 0; round < options->rounds; ++round)
        for (ReportRow& row : report)
            for (std::size_t i = 0; i < all_scenarios.size(); ++i)
                measure(
                    row.results.at(i), row.consumer, row.workers, all_scenarios.at(i), *options);
    fmt::print("{}\n", database_settings());
    fmt::print(
        "Jobs per second, median of {} rounds. In parentheses: the ratio to a clean table. Held "
        "jobs are claimed by another process, running jobs by the same broker. The last column "
        "includes peak memory.\n\n",
        options->rounds);
    fmt::print(
        "| {:<30} | clean table | 10,000 jobs held | 3,000 running   | 100,000 not yet due | 500 of 1 MB    |\n"
        "| ---                            |        ---: |             ---: |            ---: |                ---: |           ---: |\n",
        "");
    for (const ReportRow& row : report) print(row);
} catch (const std::exception& error) {
    fmt::print(stderr, "skipped_rows: {}\n", error.what());
    return 1;
}
