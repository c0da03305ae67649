// Measures how long a tenant with one job waits behind another tenant's backlog, and what taking
// turns costs in throughput.
//
//   fairness [--only DATABASE[/STRATEGY]] [--rows N] [--workers N] [--rounds N] [--seconds N]
//   Defaults: a backlog of 100,000 jobs, 4 workers, 20 new tenants
#include "harness/options.hpp"
#include "harness/results.hpp"

#include <rowq/broker.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <semaphore>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

using namespace rowq::bench;
using namespace rowq::test;
using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

namespace {

constexpr auto job_time = 20ms;

rowq::Table<void> tenants(ClaimStrategy strategy) {
    const Roles roles{.partition_key = true};
    return strategy == ClaimStrategy::advisory
               ? describe(ClaimStrategy::row_lock, roles).lock_key("job-{id}")
               : describe(strategy, roles);
}

std::unique_ptr<TestDatabase> with_backlog(Server server, long long rows, int keys) {
    auto database = make_database(server);
    create_table(*database);
    auto& session = database->session();
    session.run(fmt::format(
        "INSERT INTO jobs (id, retry_after, account, payload) WITH RECURSIVE n(i) AS (SELECT 0 "
        "UNION ALL SELECT i + 1 FROM n WHERE i < 999) SELECT a.i * 1000 + b.i + 1, "
        "'2020-01-01 00:00:00.000000', CAST(b.i % {} AS char(20)), 'old' FROM n AS a, n AS b "
        "WHERE a.i * 1000 + b.i < {} ORDER BY 1",
        keys, rows));
    session.run("CREATE INDEX jobs_by_key ON jobs (queue, account, priority, retry_after, id)");
    session.run(database->of("ANALYZE jobs", "ANALYZE jobs", "ANALYZE TABLE jobs"));
    return database;
}

std::string broker_url(const TestDatabase& database) {
    return database.server() == Server::sqlite ? url_of(database) : database.url();
}

// Returns the median and maximum wait in job times. The new jobs are inserted by another session,
// which does not notify the broker.
std::string new_tenant_waits(Server server, ClaimStrategy strategy, const Options& options) {
    const auto database = with_backlog(server, options.rows, 1);
    const auto errors = std::make_shared<ErrorCounter>();
    std::atomic<Clock::time_point> started_at;
    std::binary_semaphore started(0);
    rowq::Broker broker(broker_url(*database), rowq::BrokerOptions().observer(errors));
    const auto handler = [&](const std::string& payload) {
        if (payload == "new") {
            started_at = Clock::now();
            started.release();
        }
        std::this_thread::sleep_for(job_time);
    };
    broker.subscribe(tenants(strategy), "q", handler).workers(options.workers.front()).fair();
    broker.start();
    std::vector<double> waits;
    for (int round = 1; round <= options.rounds; ++round) {
        std::this_thread::sleep_for(5 * job_time + round * 7ms % job_time);
        insert(database->session(), {.id = options.rows + round, .payload = "new"});
        const auto pushed_at = Clock::now();
        if (!started.try_acquire_for(60s)) throw std::runtime_error("a new tenant's job never ran");
        waits.push_back(std::chrono::duration<double>(started_at.load() - pushed_at) / job_time);
    }
    broker.stop();
    errors->require_none();
    return fmt::format("{:.2f} ({:.2f})", median(waits), std::ranges::max(waits));
}

// Returns the empty jobs per second, until the time is up or the backlog is gone.
double jobs_per_second(
    Server server, ClaimStrategy strategy, const Options& options, int keys, bool fair) {
    const auto database = with_backlog(server, options.rows, keys);
    const auto errors = std::make_shared<ErrorCounter>();
    std::atomic<long long> jobs = 0;
    rowq::Broker broker(broker_url(*database), rowq::BrokerOptions().observer(errors));
    auto subscription =
        broker.subscribe(tenants(strategy), "q", [&](const std::string&) { ++jobs; });
    subscription.workers(options.workers.front()).order(rowq::Ordering::none);
    if (fair) subscription.fair();
    broker.start();
    const long long before = jobs;
    const auto begun = Clock::now();
    const auto elapsed = [&] {
        return std::chrono::duration<double>(Clock::now() - begun).count();
    };
    while (jobs < options.rows && elapsed() < options.duration.count())
        std::this_thread::sleep_for(2ms);
    const double rate = static_cast<double>(jobs - before) / elapsed();
    broker.stop();
    errors->require_none();
    return rate;
}

} // namespace

int main(int argc, char** argv) try {
    const auto options =
        read_options({argv + 1, argv + argc}, {.workers = {4}, .rows = 100'000, .rounds = 20});
    if (!options || options->rows > 1'000'000) {
        fmt::print(
            stderr,
            "usage: fairness [--only DATABASE[/STRATEGY]] [--rows N] [--workers N] [--rounds N] [--seconds N]\n"
            "--rows is at most 1000000\n");
        return 2;
    }
    constexpr auto row = "| {:<20} | {:>12} | {:>10} | {:>14} | {:>15} |\n";
    fmt::print(
        "A backlog of {} jobs, and {} workers. The wait is that of a new tenant behind one with the "
        "whole backlog, in job times of {} ms: the median (maximum) of {}. The other columns are "
        "empty jobs per second.\n\n",
        options->rows, options->workers.front(), job_time.count(), options->rounds);
    fmt::print(row, "", "wait", "not fair", "fair, 10 keys", "fair, 1000 keys");
    fmt::print(row, "---", "---:", "---:", "---:", "---:");
    for (const auto server : all_servers()) {
        for (const auto strategy :
             {ClaimStrategy::row_lock, ClaimStrategy::lease, ClaimStrategy::advisory}) {
            const std::string name = case_name(server, strategy);
            if (missing(server) || !name.starts_with(options->only)) continue;
            const auto rate = [&](int keys, bool fair) {
                return fmt::format(
                    "{:.0f}", jobs_per_second(server, strategy, *options, keys, fair));
            };
            fmt::print(
                row, name, new_tenant_waits(server, strategy, *options), rate(10, false),
                rate(10, true), rate(1'000, true));
            std::fflush(stdout);
        }
    }
} catch (const std::exception& error) {
    fmt::print(stderr, "fairness: {}\n", error.what());
    return 1;
}
