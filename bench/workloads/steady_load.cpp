// W3, W5 and W6: how long jobs wait, from the push call to the handler, at a constant arrival rate.
#include "harness/peers.hpp"
#include "workloads/comparison.hpp"
#include "workloads/workloads.hpp"

#include <rowq/broker.hpp>
#include <rowq/publisher.hpp>

#include <algorithm>

namespace rowq::bench {

using namespace rowq::test;
using namespace std::chrono_literals;

namespace {

// The defaults are those of W5.
struct SteadyLoad {
    Seconds duration;
    Seconds warm_up = 1s; // precedes `duration`; its waits are discarded
    std::size_t batch_size = 200;
    std::chrono::milliseconds interval = 20ms;
    std::size_t workers = 8;
    std::chrono::milliseconds handler_time = 0ms;
    int max_attempts = 0;       // 0: no cap
    std::size_t fail_every = 0; // 0: no job fails
    bool hold_snapshot = false;
};

struct SteadyLoadResult {
    std::vector<double> waits; // of first attempts, in milliseconds and in push order
    double pushed_per_second = 0;
    std::size_t max_backlog = 0; // jobs that were pushed but not started
};

SteadyLoadResult run_steady_load(const WorkloadCase& run, const SteadyLoad& load) {
    const auto database = database_with_jobs(run.server, 0);
    if (load.hold_snapshot)
        database->session().run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1");
    const auto jobs_in = [&](Seconds time) {
        return static_cast<std::size_t>(time / load.interval) * load.batch_size;
    };
    const std::size_t total = jobs_in(load.warm_up + load.duration);
    std::vector<SteadyClock::time_point> started_at(total, SteadyClock::time_point::max());
    std::atomic<std::size_t> started{0};

    const auto errors = std::make_shared<ErrorCounter>();
    Broker broker(url_of(*database), BrokerOptions().observer(errors));
    const auto handler = [&](const std::string& payload, const Delivery& delivery) {
        const std::size_t job = std::stoul(payload);
        if (delivery.attempt() == 1) {
            started_at[job] = SteadyClock::now();
            ++started;
        }
        std::this_thread::sleep_for(load.handler_time);
        if (load.fail_every > 0 && job % load.fail_every == 0)
            throw std::runtime_error("always fails");
    };
    auto subscription = broker.subscribe(describe(run.strategy), "q", handler);
    subscription.workers(load.workers);
    if (load.max_attempts > 0) subscription.max_attempts(load.max_attempts).dead_letter("failed");
    if (load.duration < 1min) subscription.backoff(100ms, 30s);
    Publisher<std::string> publisher(broker, describe(run.strategy), "q");
    broker.start();

    SteadyLoadResult result;
    std::vector<SteadyClock::time_point> pushed_at; // one per batch
    std::vector<std::string> batch(load.batch_size);
    const auto start = SteadyClock::now();
    auto next = start;
    for (std::size_t pushed = 0; pushed < total;) {
        for (auto& payload : batch) payload = std::to_string(pushed++);
        std::this_thread::sleep_until(next += load.interval);
        pushed_at.push_back(SteadyClock::now());
        publisher.push_many(batch);
        result.max_backlog = std::max(result.max_backlog, pushed - started);
    }
    result.pushed_per_second =
        static_cast<double>(total) / Seconds(pushed_at.back() - start).count();

    // A job that has not started by the deadline counts as having waited until then.
    const auto deadline = SteadyClock::now() + 10s;
    while (started < total && SteadyClock::now() < deadline) std::this_thread::sleep_for(10ms);
    broker.stop();
    errors->require_none();
    for (std::size_t job = jobs_in(load.warm_up); job < total; ++job) {
        const Seconds wait = std::min(started_at[job], deadline) - pushed_at[job / load.batch_size];
        result.waits.push_back(wait / 1ms);
    }
    return result;
}

} // namespace

void steady_failures(const WorkloadCase& run) {
    const SteadyLoad plain{
        .duration = run.options.duration,
        .warm_up = 0s,
        .batch_size = 10,
        .interval = 10ms,
        .workers = 64,
        .handler_time = 20ms,
        .max_attempts = 5};
    SteadyLoad failing = plain;
    failing.fail_every = 20;
    Comparison p99;
    for (int round = 0; round < run.options.rounds; ++round) {
        const double reference = quantile(run_steady_load(run, plain).waits, 0.99);
        p99.add_round(quantile(run_steady_load(run, failing).waits, 0.99), reference);
    }
    p99.print(run.name(), "p99 wait, ms", "no failures", {.at_most = 3});
}

void steady_batches(const WorkloadCase& run) {
    Comparison p50, p99, pushed, without_peer;
    for (int round = 0; round < run.options.rounds; ++round) {
        const auto result = run_steady_load(run, {.duration = run.options.duration});
        if (!has_peers()) {
            without_peer.add_round(quantile(result.waits, 0.99), median(result.waits));
            continue;
        }
        const auto peer =
            graphile_steady_load(make_database(run.server)->url(), run.options.duration);
        p99.add_round(quantile(result.waits, 0.99), peer.p99_wait);
        p50.add_round(median(result.waits), peer.p50_wait);
        pushed.add_round(result.pushed_per_second, peer.pushed_per_second);
    }
    p99.print(run.name(), "p99 wait, ms", "graphile-worker", {.at_most = 0.5});
    p50.print(run.name(), "p50 wait, ms", "graphile-worker");
    pushed.print(run.name(), "jobs pushed per second", "graphile-worker");
    without_peer.print(run.name(), "p99 wait, ms", "p50 wait");
}

void open_snapshot(const WorkloadCase& run) {
    Comparison p50, final_p50, p99, backlog, pushed;
    for (int round = 0; round < run.options.rounds; ++round) {
        const auto plain = run_steady_load(run, {.duration = run.options.duration / 10});
        const auto result =
            run_steady_load(run, {.duration = run.options.duration, .hold_snapshot = true});
        const auto& waits = result.waits;
        p50.add_round(median(waits), median(plain.waits));
        final_p50.add_round(
            median({waits.end() - std::ssize(waits) / 10, waits.end()}), median(plain.waits));
        p99.add_round(quantile(waits, 0.99), quantile(plain.waits, 0.99));
        backlog.add_round(static_cast<double>(result.max_backlog), 10'000);
        pushed.add_round(result.pushed_per_second, plain.pushed_per_second);
    }
    p50.print(run.name(), "p50 wait, ms", "no snapshot", {.at_most = 3});
    final_p50.print(run.name(), "p50 in the last tenth, ms", "no snapshot", {.at_most = 3});
    backlog.print(run.name(), "largest backlog, jobs", "1 s of arrivals", {.at_most = 1});
    p99.print(run.name(), "p99 wait, ms", "no snapshot");
    pushed.print(run.name(), "jobs pushed per second", "no snapshot");
}

} // namespace rowq::bench
