// Measures how much of a saturated limit four brokers use, and what limits cost a queue without one.
//
//   limits [--only DATABASE[/STRATEGY]] [--workers N] [--rows N] [--rounds N] [--seconds N]
//   Defaults: 8 workers per broker, the case's usual rows, 3 rounds of 2 s
//
// The brokers share nothing but the database, like separate processes.
#include "harness/options.hpp"
#include "harness/results.hpp"

#include <rowq/admin.hpp>
#include <rowq/broker.hpp>
#include <rowq/control.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <list>
#include <string>
#include <thread>
#include <vector>

using namespace rowq::bench;
using namespace rowq::test;
using namespace std::chrono_literals;

namespace {

constexpr int brokers = 4;
constexpr auto job_time = 100ms;
constexpr std::int64_t slots = 10;
constexpr std::int64_t keys = 5;

rowq::Table<void> table_for(ClaimStrategy strategy, bool keyed) {
    const Roles roles{.partition_key = keyed};
    return strategy == ClaimStrategy::advisory
               ? describe(ClaimStrategy::row_lock, roles).lock_key("job-{id}")
               : describe(strategy, roles);
}

void set_limit(const TestDatabase& database, ClaimStrategy strategy, const rowq::Limit& limit) {
    rowq::Broker console(url_of(database));
    rowq::migrate(console, {.table = "jobs"});
    rowq::Admin(console, table_for(strategy, true)).set_limit(limit);
}

// Returns the share of the limit that was used: of its slots' time, or of its rate.
double saturation(
    Server server, ClaimStrategy strategy, const rowq::Limit& limit, const Options& options) {
    const double seconds = options.duration.count();
    const auto database =
        database_with_jobs(server, 10'000 + static_cast<long long>(seconds * 500));
    if (limit.per_partition_key) {
        database->session().run(fmt::format(
            "UPDATE jobs SET account = CAST(id % {} AS char(20));"
            "CREATE INDEX jobs_by_key ON jobs (queue, account, priority, retry_after, id)",
            keys));
        analyze(*database);
    }
    set_limit(*database, strategy, limit);

    std::atomic<long long> jobs = 0;
    std::atomic<SteadyClock::time_point> from = SteadyClock::time_point::max();
    std::atomic<SteadyClock::duration::rep> busy = 0; // handler time within the measured span
    const auto span = std::chrono::duration_cast<SteadyClock::duration>(options.duration);
    const auto handler = [&](const std::string&) {
        const auto begun = SteadyClock::now();
        if (limit.concurrency) std::this_thread::sleep_for(job_time);
        const auto start = from.load();
        const auto ended = SteadyClock::now();
        if (ended < start || begun > start + span) return;
        ++jobs;
        busy += (std::min(ended, start + span) - std::max(begun, start)).count();
    };
    const auto errors = std::make_shared<ErrorCounter>();
    std::list<rowq::Broker> all;
    for (int i = 0; i < brokers; ++i) {
        auto& broker = all.emplace_back(url_of(*database), rowq::BrokerOptions().observer(errors));
        broker.subscribe(table_for(strategy, limit.per_partition_key), "q", handler)
            .workers(options.workers.front());
        broker.start();
    }
    from = SteadyClock::now() + 1s; // after the burst and the first connections
    std::this_thread::sleep_until(from.load() + span);
    all.clear();
    errors->require_none();
    if (limit.rate)
        return static_cast<double>(jobs) / seconds / static_cast<double>(limit.rate->jobs);
    return Seconds(SteadyClock::duration(busy)).count() / seconds / slots;
}

// Returns the jobs per second of a queue without a limit. If `beside_limit`, the control tables
// exist and another queue has a limit.
double unlimited_rate(
    Server server, ClaimStrategy strategy, bool beside_limit, const Options& options) {
    const long long rows = options.rows > 0 ? options.rows : default_rows(server, strategy);
    const auto database = database_with_jobs(server, rows);
    if (beside_limit) set_limit(*database, strategy, {.queue = "other", .concurrency = 1});
    Stopwatch watch({.jobs = rows, .duration = options.duration});
    const auto errors = std::make_shared<ErrorCounter>();
    rowq::Broker broker(
        url_of(*database), rowq::BrokerOptions().observer(errors).use_control_tables(beside_limit));
    const auto handler = [&](const std::string&) {
        if (!watch.handle()) broker.request_stop();
    };
    broker.subscribe(describe(strategy), "q", handler).workers(options.workers.front());
    broker.run();
    errors->require_none();
    return watch.jobs_per_second();
}

constexpr auto row_format = "| {:<20} | {:>11} | {:>14} | {:>7} | {:>7} | {:>22} |\n";

void measure(Server server, ClaimStrategy strategy, const Options& options) {
    const auto used = [&](const rowq::Limit& limit) {
        return fmt::format("{:.1f} %", 100 * saturation(server, strategy, limit, options));
    };
    std::vector<double> ratios;
    for (int round = 0; round < options.rounds; ++round) {
        const double without = unlimited_rate(server, strategy, false, options);
        ratios.push_back(unlimited_rate(server, strategy, true, options) / without);
    }
    fmt::print(
        row_format, case_name(server, strategy), used({.queue = "q", .concurrency = slots}),
        used({.queue = "q", .per_partition_key = true, .concurrency = slots / keys}),
        used({.queue = "q", .rate = rowq::Rate{50, 1s}}),
        used({.queue = "q", .rate = rowq::Rate{300, 1s}}), median_and_range(ratios, 2));
    std::fflush(stdout);
}

} // namespace

int main(int argc, char** argv) try {
    const auto options = read_options({argv + 1, argv + argc}, {.workers = {8}});
    if (!options) {
        fmt::print(
            stderr, "usage: limits [--only DATABASE[/STRATEGY]] [--workers N] [--rows N] "
                    "[--rounds N] [--seconds N]\n");
        return 2;
    }
    fmt::print(
        "The share of a saturated limit that {} brokers with {} workers each use in {:g} s. Under "
        "concurrency limits, jobs take {} ms. The last column is the throughput of a queue without "
        "a limit, beside one that has a limit, relative to a broker that reads no control tables: "
        "the median (lowest to highest) of {} rounds.\n\n",
        brokers, options->workers.front(), options->duration.count(), job_time.count(),
        options->rounds);
    fmt::print(row_format, "", "10 at once", "5 keys, 2 each", "50/s", "300/s", "no limit");
    fmt::print(row_format, "---", "---:", "---:", "---:", "---:", "---:");
    for (const auto server : all_servers()) {
        for (const auto strategy :
             {ClaimStrategy::row_lock, ClaimStrategy::lease, ClaimStrategy::advisory}) {
            if (!missing(server) && case_name(server, strategy).starts_with(options->only))
                measure(server, strategy, *options);
        }
    }
} catch (const std::exception& error) {
    fmt::print(stderr, "limits: {}\n", error.what());
    return 1;
}
