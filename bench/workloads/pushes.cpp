// F5 to F7: what sharing a publisher and unique keys cost when the database is a network hop away.
#include "harness/peers.hpp"
#include "workloads/comparison.hpp"
#include "workloads/delaying_relay.hpp"
#include "workloads/workloads.hpp"

#include <rowq/publisher.hpp>
#include <rowq/standard_table.hpp>

#include <future>
#include <optional>
#include <vector>

namespace rowq::bench {

using namespace rowq::test;
using namespace std::chrono_literals;

namespace {

enum class PushBy : std::uint8_t { insert, publisher, unique_keys };

double push_rate(const WorkloadCase& run, PushBy method, int threads, int batch) {
    const auto database = make_database(run.server);
    std::optional<DelayingRelay> relay;
    if (run.server != Server::sqlite) relay.emplace(*database, 2ms);
    const auto url = relay ? relay->url() : url_of(*database);
    Broker broker(url);
    const auto table = create_standard_table(broker, {.name = "jobs", .key_index = true});
    Publisher<std::string> publisher(broker, table, "default");
    Stopwatch watch({.jobs = 100'000'000, .duration = run.options.duration, .warm_up = 500ms});
    std::atomic<long long> keys = 0;
    const auto push = [&] {
        const std::vector<std::string> plain(static_cast<std::size_t>(batch), "work");
        std::vector<NewJob<std::string>> keyed(plain.size(), {"work"});
        const auto own = method == PushBy::insert ? connect_through(*database, url) : nullptr;
        do {
            if (own) {
                own->run("INSERT INTO jobs (payload) VALUES ('work')");
            } else if (method == PushBy::publisher) {
                publisher.push_many(plain);
            } else {
                for (auto& job : keyed) job.options.unique_key = fmt::format("key-{}", keys++);
                publisher.push_many(keyed);
            }
        } while (watch.handle(batch));
    };
    std::vector<std::future<void>> pushers;
    for (int i = 0; i < threads; ++i) pushers.push_back(std::async(std::launch::async, push));
    for (auto& pusher : pushers) pusher.get();
    return watch.jobs_per_second();
}

void compare_pushes(const WorkloadCase& run, PushBy method, int threads, int batch, double target) {
    const bool keyed = method == PushBy::unique_keys;
    Comparison rates, peer;
    for (int round = 0; round < run.options.rounds; ++round) {
        const double rate = push_rate(run, method, threads, batch);
        rates.add_round(
            rate, push_rate(run, keyed ? PushBy::publisher : PushBy::insert, threads, batch));
        if (run.server != Server::postgres || !has_peers()) continue;
        const auto database = make_database(run.server);
        const DelayingRelay relay(*database, 2ms);
        peer.add_round(
            rate, graphile_pushes(relay.url(), threads, batch, keyed, run.options.duration));
    }
    rates.print(run.name(), "jobs/s", keyed ? "plain pushes" : "INSERT", {.at_least = target});
    peer.print("", "jobs/s", "graphile-worker", {.at_least = batch > 1 ? 1.0 : 0.0});
}

} // namespace

void shared_publisher(const WorkloadCase& run) {
    compare_pushes(run, PushBy::publisher, 16, 1, 0.9);
}

void unique_pushes(const WorkloadCase& run) {
    compare_pushes(run, PushBy::unique_keys, 16, 1, 0.7);
}

void unique_batches(const WorkloadCase& run) {
    compare_pushes(run, PushBy::unique_keys, 1, 500, 0.5);
}

} // namespace rowq::bench
