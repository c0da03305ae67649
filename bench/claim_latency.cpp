// Measures how other rows in the table affect the latency of a single-job claim on PostgreSQL.
//
//   claim_latency [--rows N]
//   Defaults: 10,000,000 rows in the large tables, which takes some minutes
//
// Each job is settled before the next claim. Only the claims are timed.
#include "harness/options.hpp"
#include "harness/results.hpp"
#include "support/claiming.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

using namespace rowq::bench;
using namespace rowq::test;

namespace {

constexpr long long due_rows = 5'000;
// Sample many connections, because a backend responds more slowly if it shares this process's CPU.
constexpr int connections = 20;
constexpr int claims = 50; // per connection
constexpr rowq::test::Roles roles{.processed_at = true};

// A session that holds the locks or the snapshot that a scenario needs.
using Holder = std::unique_ptr<Session>;

void fill(Session& session, long long first, long long last, const std::string& done = "NULL") {
    session.run(fmt::format(
        "INSERT INTO jobs(id, retry_after, account, payload, processed_at) "
        "SELECT i, '2020-01-01', i, 'work', {} FROM generate_series({}, {}) i",
        done, first, last));
}

Holder nothing(TestDatabase&, long long) { return nullptr; }

Holder running_rows(TestDatabase& database, long long) {
    fill(database.session(), 1, 10'000);
    auto holder = database.connect();
    holder->run("BEGIN; SELECT id FROM jobs FOR UPDATE;"
                "SELECT pg_advisory_lock(hashtextextended('accounts-' || account, 0)) FROM jobs");
    return holder;
}

// Creates dead tuples that cannot be vacuumed, because an open snapshot can still see them.
Holder dead_rows(TestDatabase& database, long long) {
    fill(database.session(), 1, 100'000);
    auto holder = database.connect();
    holder->run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM jobs");
    database.session().run("DELETE FROM jobs");
    return holder;
}

Holder finished_rows(TestDatabase& database, long long many) {
    fill(database.session(), 1, many, "now()");
    return nullptr;
}

Holder many_rows(TestDatabase& database, long long many) {
    fill(database.session(), 1, many);
    return nullptr;
}

struct Table {
    std::string_view name;
    Holder (*prepare)(TestDatabase&, long long many);
};
constexpr std::array tables{
    Table{"5,000 due", nothing}, Table{"behind 10,000 running", running_rows},
    Table{"100,000 dead tuples", dead_rows}, Table{"many finished", finished_rows},
    Table{"many due", many_rows}};

struct Filled {
    std::unique_ptr<TestDatabase> database;
    Holder holder;
};

Filled fill(const Table& table, long long many) {
    Filled filled{make_database(Server::postgres), nullptr};
    create_table(*filled.database);
    auto& session = filled.database->session();
    session.run(
        "DROP INDEX jobs_claim; ALTER TABLE jobs SET (autovacuum_enabled = false);"
        "CREATE INDEX jobs_claim ON jobs(queue, priority, retry_after, id) WHERE processed_at IS NULL");
    filled.holder = table.prepare(*filled.database, many);
    const long long before = std::max(many, 100'000LL);
    fill(session, before + 1, before + due_rows);
    session.run("ANALYZE jobs");
    return filled;
}

double microseconds_of_claim(Claiming& claiming) {
    const auto begun = std::chrono::steady_clock::now();
    auto held = claiming.next();
    const auto time = std::chrono::steady_clock::now() - begun;
    if (!held) throw std::runtime_error("a claim returned no job although jobs are due");
    claiming.settle(std::move(held));
    return std::chrono::duration<double, std::micro>(time).count();
}

// Returns the median claim time in each table, alternating claims between the two.
std::pair<double, double> measure(const Filled& one, const Filled& other, ClaimStrategy strategy) {
    std::pair<std::vector<double>, std::vector<double>> times;
    for (int i = 0; i < connections; ++i) {
        Claiming in_one(*one.database, describe(strategy, roles));
        Claiming in_other(*other.database, describe(strategy, roles));
        for (int claim = 0; claim < claims; ++claim) {
            times.first.push_back(microseconds_of_claim(in_one));
            times.second.push_back(microseconds_of_claim(in_other));
        }
    }
    return {median(times.first), median(times.second)};
}

} // namespace

int main(int argc, char** argv) try {
    const auto options =
        read_options({argv + 1, argv + argc}, {.workers = {1}, .rows = 10'000'000});
    if (!options) {
        fmt::print(stderr, "usage: claim_latency [--rows N]\n");
        return 2;
    }
    fmt::print(
        "Claim latency on PostgreSQL in microseconds, median of {} single-job claims. In "
        "parentheses: the ratio to interleaved claims on a table with only {} jobs. The target is"
        " at most 1.5, or 1.2 with many due. 'Many' means {} rows.\n\n"
        "| {:<22} | {:>16} | {:>16} | {:>16} |\n"
        "| ---                    |             ---: |             ---: |             ---: |\n",
        connections * claims, tables.front().name, options->rows, "", "row_lock", "lease",
        "advisory");
    for (const Table& table : tables) {
        const Filled disturbed = fill(table, options->rows);
        const Filled undisturbed = fill(tables.front(), options->rows);
        fmt::print("| {:<22} |", table.name);
        for (const auto strategy :
             {ClaimStrategy::row_lock, ClaimStrategy::lease, ClaimStrategy::advisory}) {
            const auto [time, usual] = measure(disturbed, undisturbed, strategy);
            fmt::print(" {:>9.0f} ({:.2f}) |", time, time / usual);
        }
        fmt::print("\n");
        std::fflush(stdout);
    }
} catch (const std::exception& error) {
    fmt::print(stderr, "claim_latency: {}\n", error.what());
    return 1;
}
