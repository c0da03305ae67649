// F8 to F10 and N1: what claims cost with order and kinds, behind finished jobs, and behind jobs that wait for a key.
#include "support/eventually.hpp"
#include "support/gate.hpp"
#include "support/old_snapshot.hpp"
#include "workloads/comparison.hpp"
#include "workloads/delaying_relay.hpp"
#include "workloads/workloads.hpp"

#include <rowq/broker.hpp>

#include <optional>
#include <span>
#include <thread>
#include <vector>

namespace rowq::bench {

using namespace rowq::test;
using namespace std::chrono_literals;

namespace {

struct OrderedResult {
    double jobs_per_second = 0;
    double trips_per_100_jobs = 0;
};

OrderedResult run_one_ordered_key(const WorkloadCase& run, long long batch) {
    const auto jobs = batch * static_cast<long long>(300 * run.options.duration.count() + 10);
    const auto database = database_with_jobs(run.server, jobs);
    database->session().run("UPDATE jobs SET account = 'one'");
    order_by_account(*database);
    database->session().run("CREATE INDEX jobs_strict ON jobs(queue, account, id)");
    analyze(*database);
    std::optional<DelayingRelay> relay;
    if (run.server != Server::sqlite) relay.emplace(*database, 2ms);
    const auto errors = std::make_shared<ErrorCounter>();
    Broker broker(relay ? relay->url() : url_of(*database), BrokerOptions().observer(errors));
    Stopwatch watch({.jobs = jobs, .duration = run.options.duration});
    std::vector<double> trips; // so far, at each call
    const auto handler = [&](std::span<const std::string> payloads) {
        trips.push_back(static_cast<double>(relay ? relay->round_trips() : 0));
        if (!watch.handle(std::ssize(payloads))) broker.request_stop();
    };
    broker.subscribe(describe(run.strategy, {.partition_key = true}), "q", handler)
        .order(Ordering::key)
        .batch(static_cast<std::size_t>(batch))
        .workers(64);
    broker.run();
    errors->require_none();
    return {
        watch.jobs_per_second(),
        100 * (trips.back() - trips.front()) / static_cast<double>(watch.done() - batch)};
}

double entries_per_claim(const WorkloadCase& run, long long finished) {
    const auto database = make_database(run.server);
    create_table(*database);
    OldSnapshot snapshot(*database, finished);
    const auto errors = std::make_shared<ErrorCounter>();
    std::atomic<long long> handled = 0;
    Broker broker(url_of(*database), BrokerOptions().observer(errors));
    broker
        .subscribe(
            describe(run.strategy).where(OldSnapshot::counting), "q",
            [&](const std::string&) { ++handled; })
        .workers(8);
    broker.start();
    constexpr long long warm_up_jobs = 12;
    const auto jobs = warm_up_jobs + 3 + static_cast<long long>(3 * run.options.duration.count());
    std::vector<double> entries;
    for (long long job = 1; job <= jobs; ++job) {
        std::this_thread::sleep_for(333ms);
        insert(database->session(), {.id = finished + job});
        broker.wake("jobs");
        if (!eventually([&] { return handled == job; }))
            throw std::runtime_error("a job did not run");
        if (job > warm_up_jobs) entries.push_back(static_cast<double>(snapshot.entries()));
    }
    errors->require_none();
    return median(entries);
}

// Another broker holds the first two jobs, and `waiting` more have their keys.
double rate_behind_held_keys(const WorkloadCase& run, long long waiting) {
    const Seconds warm_up = 4s;
    const auto jobs = static_cast<long long>(
        (run.server == Server::sqlite ? 100'000 : 15'000) *
        (warm_up + run.options.duration).count());
    const auto database = database_with_jobs(run.server, 2 + waiting + jobs);
    database->session().run(
        fmt::format("UPDATE jobs SET account = id % 2 WHERE id <= {}", 2 + waiting));
    analyze(*database);
    const auto errors = std::make_shared<ErrorCounter>();
    std::atomic<int> held = 0;
    Gate never;
    Broker holder(url_of(*database), BrokerOptions().observer(errors));
    const auto hold = [&](const std::string&, const Delivery& job) {
        ++held;
        never.wait_for_stop(job.stop_token());
    };
    holder.subscribe(describe(run.strategy), "q", hold).workers(2);
    holder.start();
    if (!eventually([&] { return held == 2; })) throw std::runtime_error("the keys are not held");

    Stopwatch watch({.jobs = jobs, .duration = run.options.duration, .warm_up = warm_up});
    Broker broker(url_of(*database), BrokerOptions().observer(errors));
    const auto handler = [&](const std::string&) {
        if (!watch.handle()) broker.request_stop();
    };
    broker.subscribe(describe(run.strategy), "q", handler).workers(8);
    broker.run();
    never.open();
    errors->require_none();
    return watch.jobs_per_second();
}

// With no kinds, one handler takes all jobs.
double rate_with_kinds(const WorkloadCase& run, int count) {
    const bool fast = run.strategy == ClaimStrategy::lease || run.server == Server::sqlite;
    const auto jobs =
        static_cast<long long>((fast ? 100'000 : 15'000) * run.options.duration.count());
    const auto database = database_with_jobs(run.server, jobs);
    database->session().run(fmt::format("UPDATE jobs SET account = id % {}", std::max(count, 1)));
    analyze(*database);
    const auto errors = std::make_shared<ErrorCounter>();
    Stopwatch watch({.jobs = jobs, .duration = run.options.duration});
    Broker broker(url_of(*database), BrokerOptions().observer(errors));
    const auto handler = [&](const std::string&) {
        if (!watch.handle()) broker.request_stop();
    };
    Kinds kinds;
    for (int i = 0; i < count; ++i) kinds.add(std::to_string(i), handler).max_attempts(5 + i);
    if (count == 0) kinds.otherwise(handler);
    broker.subscribe(describe(run.strategy).kind("account"), "q", kinds)
        .dead_letter("dead")
        .workers(8);
    broker.run();
    errors->require_none();
    return watch.jobs_per_second();
}

} // namespace

void ordered_batches(const WorkloadCase& run) {
    Comparison rates, trips;
    for (int round = 0; round < run.options.rounds; ++round) {
        const auto batches = run_one_ordered_key(run, 100);
        rates.add_round(batches.jobs_per_second, run_one_ordered_key(run, 1).jobs_per_second);
        if (run.server != Server::sqlite) trips.add_round(batches.trips_per_100_jobs, 100);
    }
    rates.print(run.name(), "jobs/s", "batch(1)");
    trips.print("", "round trips per 100 jobs", "jobs", {.at_most = 0.05});
}

void claims_behind_finished_jobs(const WorkloadCase& run) {
    for (const long long finished : {100'000, 1'000'000}) {
        Comparison entries;
        for (int round = 0; round < run.options.rounds; ++round)
            entries.add_round(entries_per_claim(run, finished), 2'000);
        entries.print(
            run.name(), fmt::format("entries, {} finished", finished), "the bound", {.at_most = 1});
    }
}

void claims_behind_held_keys(const WorkloadCase& run) {
    Comparison rates;
    for (int round = 0; round < run.options.rounds; ++round)
        rates.add_round(rate_behind_held_keys(run, 100'000), rate_behind_held_keys(run, 0));
    rates.print(run.name(), "jobs/s", "none waiting", {.at_least = 0.7});
}

void many_kinds(const WorkloadCase& run) {
    Comparison to_one, to_none;
    for (int round = 0; round < run.options.rounds; ++round) {
        const double rate = rate_with_kinds(run, 20);
        to_one.add_round(rate, rate_with_kinds(run, 1));
        to_none.add_round(rate, rate_with_kinds(run, 0));
    }
    to_one.print(run.name(), "jobs/s", "one kind", {.at_least = 0.95});
    to_none.print("", "jobs/s", "no routing");
}

} // namespace rowq::bench
