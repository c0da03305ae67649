// F1 to F4: what fairness and limits cost a queue whose database is a network hop away.
#include "harness/peers.hpp"
#include "workloads/comparison.hpp"
#include "workloads/delaying_relay.hpp"
#include "workloads/workloads.hpp"

#include <rowq/admin.hpp>
#include <rowq/broker.hpp>
#include <rowq/control.hpp>
#include <rowq/publisher.hpp>
#include <rowq/standard_table.hpp>

#include <algorithm>
#include <optional>
#include <thread>
#include <vector>

namespace rowq::bench {

using namespace rowq::test;
using namespace std::chrono_literals;

namespace {

struct Feature {
    std::string_view name = {};
    long long keys = 1'000; // 0: a key per job
    long long delayed_keys = 0;
    bool fair = false;
    std::optional<Limit> limit = {};
    bool adds_tenants = false; // pushes the job of a new key every 100 ms
    bool has_peer = false;     // pg-boss's groupConcurrency
};

struct FeatureResult {
    double jobs_per_second = 0;
    double round_trips_per_job = 0;
    double new_tenant_wait = 0; // the median, in milliseconds
};

constexpr auto feature_job_time = 20ms;

void insert_keyed_jobs(
    TestDatabase& database, long long jobs, const std::string& key, const std::string& due = "") {
    const std::string text =
        database.postgres() || database.server() == Server::sqlite ? "text" : "char";
    database.session().run(fmt::format(
        "INSERT INTO jobs(payload, partition_key{}) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL "
        "SELECT i + 1 FROM n WHERE i < {}) SELECT 'work', CAST({} AS {}){} FROM n",
        due.empty() ? "" : ", retry_after", jobs, key, text,
        due.empty() ? "" : ", " + literal(due)));
}

FeatureResult run_feature(const WorkloadCase& run, const Feature& feature) {
    const Seconds warm_up = run.strategy == ClaimStrategy::lease ? 500ms : 1500ms;
    const auto jobs = static_cast<long long>(5'000 * (warm_up + run.options.duration).count());
    const auto database = make_database(run.server);
    Broker console(url_of(*database));
    const auto table =
        create_standard_table(console, {.name = "jobs", .claim = run.strategy, .key_index = true});
    migrate(console, {.table = "jobs"});
    if (feature.delayed_keys > 0)
        insert_keyed_jobs(*database, feature.delayed_keys, "i + 1000", far_future);
    insert_keyed_jobs(
        *database, jobs, feature.keys == 0 ? "i" : fmt::format("i % {}", feature.keys));
    analyze(*database);
    if (feature.limit) Admin(console, table).set_limit(*feature.limit);

    std::optional<DelayingRelay> relay;
    if (run.server != Server::sqlite) relay.emplace(*database, 2ms);
    const auto errors = std::make_shared<ErrorCounter>();
    Broker broker(relay ? relay->url() : url_of(*database), BrokerOptions().observer(errors));
    Stopwatch watch(
        {.jobs = jobs,
         .duration = run.options.duration,
         .warm_up = warm_up,
         .handler_time = feature_job_time});
    std::atomic<SteadyClock::time_point> tenant_started{};
    const auto handler = [&](const std::string& payload) {
        if (payload == "new") tenant_started = SteadyClock::now();
        if (!watch.handle()) broker.request_stop();
    };
    auto subscription = broker.subscribe(table, "default", handler).workers(64);
    if (feature.fair) subscription.fair();

    std::vector<double> waits;
    std::jthread tenants([&](const std::stop_token& stop) {
        Publisher<std::string> publisher(console, table, "default");
        std::this_thread::sleep_for(warm_up);
        for (int tenant = 0; feature.adds_tenants && !stop.stop_requested(); ++tenant) {
            tenant_started = SteadyClock::time_point{};
            publisher.push("new", {.partition_key = fmt::format("new {}", tenant)});
            const auto pushed = SteadyClock::now();
            do std::this_thread::sleep_for(100ms);
            while (tenant_started.load() == SteadyClock::time_point{} && !stop.stop_requested());
            if (!stop.stop_requested())
                waits.push_back(1e3 * Seconds(tenant_started.load() - pushed).count());
        }
    });
    broker.run();
    tenants = {};
    errors->require_none();
    const auto trips = static_cast<double>(relay ? relay->round_trips() : 0);
    return {
        watch.jobs_per_second(), trips / static_cast<double>(watch.done()),
        waits.empty() ? 1e3 * run.options.duration.count() : median(waits)};
}

double pg_boss_group_rate(const WorkloadCase& run) {
    const auto database = make_database(run.server);
    const DelayingRelay relay(*database, 2ms);
    Stopwatch watch(
        {.jobs = static_cast<long long>(5'000 * (1 + run.options.duration.count())),
         .duration = run.options.duration,
         .handler_time = feature_job_time});
    pg_boss_with_groups(relay.url(), 64, watch);
    return watch.jobs_per_second();
}

void compare_features(
    const WorkloadCase& run, const std::vector<Feature>& features, double target) {
    std::vector<Comparison> rates(features.size()), trips(features.size()), waits(features.size());
    Comparison peer;
    for (int round = 0; round < run.options.rounds; ++round) {
        const auto plain = run_feature(run, {.keys = 0});
        for (std::size_t i = 0; i < features.size(); ++i) {
            const auto result = run_feature(run, features[i]);
            rates[i].add_round(result.jobs_per_second, plain.jobs_per_second);
            if (features[i].has_peer && run.server == Server::postgres && has_peers())
                peer.add_round(result.jobs_per_second, pg_boss_group_rate(run));
            if (run.server != Server::sqlite)
                trips[i].add_round(
                    100 * result.round_trips_per_job, 100 * plain.round_trips_per_job);
            if (features[i].adds_tenants)
                waits[i].add_round(result.new_tenant_wait, 1e3 * Seconds(feature_job_time).count());
        }
    }
    for (std::size_t i = 0; i < features.size(); ++i) {
        rates[i].print(
            i == 0 ? run.name() : "", fmt::format("jobs/s, {}", features[i].name), "plain queue",
            {.at_least = target});
        trips[i].print("", "round trips per 100 jobs", "plain queue");
        waits[i].print("", "ms until a new key starts", "time of a job", {.at_most = 2});
    }
    peer.print("", "jobs/s, concurrency", "pg-boss");
}

} // namespace

void fair_keys(const WorkloadCase& run) {
    compare_features(
        run,
        {{.name = "10 keys", .keys = 10, .fair = true, .adds_tenants = true},
         {.name = "1,000 keys", .fair = true},
         {.name = "a key per job", .keys = 0, .fair = true}},
        0.85);
}

void fair_keys_beside_delayed_ones(const WorkloadCase& run) {
    compare_features(
        run, {{.name = "100 keys", .keys = 100, .delayed_keys = 50'000, .fair = true}}, 0.7);
}

void queue_limits(const WorkloadCase& run) {
    compare_features(
        run,
        {{.name = "concurrency", .limit = Limit{.queue = "default", .concurrency = 1'000}},
         {.name = "rate", .limit = Limit{.queue = "default", .rate = Rate{100'000, 1s}}}},
        0.85);
}

void key_limits(const WorkloadCase& run) {
    compare_features(
        run,
        {{.name = "concurrency",
          .limit = Limit{.queue = "default", .per_partition_key = true, .concurrency = 5},
          .has_peer = true},
         {.name = "rate",
          .limit = Limit{.queue = "default", .per_partition_key = true, .rate = Rate{100, 1s}}}},
        0.75);
}

} // namespace rowq::bench
