// Measures the throughput cost of rows that claims must skip, and the memory use of large jobs.
//
//   burdens [--only DATABASE[/STRATEGY]] [--workers N[,N..]] [--rows N] [--rounds N]
//   Defaults: 8 workers, 3 rounds
//
// Each round also measures a clean table for reference. Held jobs appear to rowq as claimed by
// another process. An extra SQLite case has the measured broker hold them itself.
#include "claim/file_lock/file_lock_claims.hpp"
#include "db/ofd_file_locks.hpp"
#include "options.hpp"
#include "results.hpp"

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
namespace claim = rowq::detail::claim;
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
                                ? claim::lock_number({"row:jobs\n", text})
                                : claim::lock_number({"key:accounts-", text});
        held->rows.push_back(held->holds.try_lock(number).value());
    }
    return held;
}

enum class Burden { none, held, own, delayed, large };
constexpr std::array all_burdens{
    Burden::none, Burden::held, Burden::own, Burden::delayed, Burden::large};

// Inserts `rows` due jobs. The rows to skip precede them in both claim order and id order.
Holder fill(TestDatabase& database, ClaimStrategy strategy, Burden burden, long long rows) {
    Session& session = database.session();
    const long long others = burden == Burden::held      ? held_rows
                             : burden == Burden::own     ? own_rows
                             : burden == Burden::delayed ? delayed_rows
                                                         : 0;
    insert_range(session, 1, others + rows);
    const std::string change = "UPDATE jobs SET ";
    const std::string whose = " WHERE id <= " + std::to_string(others);
    const std::string later = "'2100-01-01 00:00:00.000000'";
    if (burden == Burden::delayed)
        session.run(change + "priority = -1, retry_after = " + later + whose);
    if (burden == Burden::held && strategy == ClaimStrategy::lease)
        session.run(change + "locked_until = " + later + whose);
    if (burden == Burden::large)
        session.run(
            change + "payload = " +
            (database.postgres() ? "repeat('x', 1000000)" : "hex(zeroblob(500000))"));
    if (database.postgres()) session.run("VACUUM ANALYZE jobs");
    if (burden != Burden::held || strategy == ClaimStrategy::lease) return nullptr;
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

struct Measured {
    std::vector<double> rates = {};
    long megabytes = 0;
};

void measure(
    Measured& measured, const Way& way, std::size_t workers, Burden burden,
    const Options& options) {
    const bool own = burden == Burden::own;
    if (own && way.server != Server::sqlite) return;
    const long long rows = burden == Burden::large ? large_rows
                           : options.rows > 0      ? options.rows
                                                   : usual_rows(way.server, way.strategy);
    const auto database = make_database(way.server);
    create_table(*database);
    const Holder holder = fill(*database, way.strategy, burden, rows);
    static_cast<void>(peak_memory());
    measured.rates.push_back(
        speed_of(*database, own ? behind_own_rows(way) : way, workers, rows).rows_a_second);
    measured.megabytes = std::max(measured.megabytes, peak_memory());
}

struct Line {
    Way way;
    std::size_t workers;
    std::array<Measured, all_burdens.size()> measured = {}; // indexed by Burden
};

void print(const Line& line) {
    const auto rate = [&](Burden burden) {
        return median(line.measured.at(static_cast<std::size_t>(burden)).rates);
    };
    const auto beside = [&](Burden burden) {
        if (line.measured.at(static_cast<std::size_t>(burden)).rates.empty())
            return std::string("-");
        return fmt::format("{:.0f} ({:.3f})", rate(burden), rate(burden) / rate(Burden::none));
    };
    fmt::print(
        "| {:<30} | {:>11.0f} | {:>16} | {:>15} | {:>19} | {:>14} |\n",
        fmt::format("{}, {} workers", queue_of(line.way.server, line.way.strategy), line.workers),
        rate(Burden::none), beside(Burden::held), beside(Burden::own), beside(Burden::delayed),
        fmt::format("{:.0f}, {} MB", rate(Burden::large), line.measured.back().megabytes));
}

std::vector<Line> chosen(const Options& options) {
    std::vector<Line> lines;
    for (const Way& way : every_way()) {
        const bool known = way.server == Server::postgres || way.server == Server::sqlite;
        if (!known || way.name != "rowq" || missing(way.server) ||
            !queue_of(way.server, way.strategy).starts_with(options.only))
            continue;
        for (const std::size_t workers : options.workers) lines.push_back({way, workers});
    }
    return lines;
}

} // namespace

int main(int argc, char** argv) try {
    const auto options = read_options({argv + 1, argv + argc}, {.workers = {8}});
    if (!options) {
        fmt::print(
            stderr,
            "usage: burdens [--only DATABASE[/STRATEGY]] [--workers N[,N..]] [--rows N] [--rounds N]\n");
        return 2;
    }
    auto lines = chosen(*options);
    for (int round = 0; round < options->rounds; ++round)
        for (Line& line : lines)
            for (std::size_t i = 0; i < all_burdens.size(); ++i)
                measure(line.measured.at(i), line.way, line.workers, all_burdens.at(i), *options);
    fmt::print("{}\n", settings());
    fmt::print(
        "Jobs per second, median of {} rounds. In parentheses: the ratio to a clean table. Held "
        "jobs are claimed by another process, running jobs by the same broker. The last column "
        "includes peak memory.\n\n",
        options->rounds);
    fmt::print(
        "| {:<30} | clean table | 10,000 jobs held | 3,000 running   | 100,000 not yet due | 500 of 1 MB    |\n"
        "| ---                            |        ---: |             ---: |            ---: |                ---: |           ---: |\n",
        "");
    for (const Line& line : lines) print(line);
} catch (const std::exception& error) {
    fmt::print(stderr, "burdens: {}\n", error.what());
    return 1;
}
