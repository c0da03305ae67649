// Production-like workloads, each compared with a reference run without the adverse condition.
//
//   workloads [--only TEXT] [--rounds N]
//
// --only selects the cases whose name contains TEXT, such as W1, postgresql or W2/mysql/lease.
// Prints a Markdown table with the median and range of the rounds.
#include "options.hpp"
#include "results.hpp"

#include <rowq/broker.hpp>
#include <rowq/publisher.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <mutex>
#include <stdexcept>
#include <thread>

using namespace rowq::bench;
using namespace rowq::test;
using namespace std::chrono_literals;

namespace {

using SteadyClock = std::chrono::steady_clock;

struct Backlog {
    std::size_t workers = 8;
    long long jobs = 50'000;
    std::chrono::milliseconds job_length{0};
    int max_attempts = 0; // 0: no cap
    int retry_every = 0;  // 0: every job is on its first attempt
    int retry_attempt = 2;
};

// Returns jobs per second.
double work_off(TestDatabase& database, ClaimStrategy strategy, const Backlog& backlog) {
    insert_range(database.session(), 1, backlog.jobs);
    if (backlog.retry_every > 0)
        database.session().run(fmt::format(
            "UPDATE jobs SET attempt = {} WHERE id % {} = 0", backlog.retry_attempt,
            backlog.retry_every));
    database.session().run(database.of("VACUUM ANALYZE jobs", "ANALYZE", "ANALYZE TABLE jobs"));

    Stopwatch watch(backlog.jobs);
    const auto errors = std::make_shared<Errors>();
    rowq::Broker broker(url_of(database), rowq::BrokerOptions().observer(errors));
    auto subscription = broker.subscribe(describe(strategy), "q", [&](const std::string&) {
        std::this_thread::sleep_for(backlog.job_length);
        if (!watch.row()) broker.request_stop();
    });
    subscription.workers(backlog.workers);
    if (backlog.max_attempts > 0)
        subscription.max_attempts(backlog.max_attempts).dead_letter("failed");
    broker.run();
    if (errors->count > 0) throw std::runtime_error("the broker reported errors");
    return watch.rows_a_second();
}

double some_second_attempts(TestDatabase& database, ClaimStrategy strategy, bool adverse) {
    return work_off(database, strategy, {.max_attempts = 25, .retry_every = adverse ? 100 : 0});
}

double retries_at_startup(TestDatabase& database, ClaimStrategy strategy, bool adverse) {
    return work_off(
        database, strategy,
        {.workers = 64,
         .jobs = 7'000,
         .job_length = 20ms,
         .max_attempts = 5,
         .retry_every = adverse ? 10 : 0,
         .retry_attempt = 3});
}

double low_cap(TestDatabase& database, ClaimStrategy strategy, bool adverse) {
    return work_off(database, strategy, {.max_attempts = adverse ? 2 : 0});
}

// Pushes 1,000 jobs per second and returns the p99 wait of first attempts in milliseconds. The
// backoff is a tenth of the default, so that failing jobs reach all five attempts early in the run.
double steady_failures(TestDatabase& database, ClaimStrategy strategy, bool adverse) {
    constexpr std::size_t total = 5'000, per_push = 10;
    std::mutex mutex;
    std::vector<double> waits;
    rowq::Broker broker(
        url_of(database), rowq::BrokerOptions().observer(std::make_shared<Errors>()));
    const auto handler = [&](const std::string& pushed_at, const rowq::Delivery& delivery) {
        if (delivery.attempt() == 1) {
            const auto wait = SteadyClock::now().time_since_epoch() -
                              SteadyClock::duration(std::stoll(pushed_at));
            const std::lock_guard lock(mutex);
            waits.push_back(std::chrono::duration<double, std::milli>(wait).count());
            if (waits.size() == total) broker.request_stop();
        }
        std::this_thread::sleep_for(20ms);
        if (adverse && std::get<std::int64_t>(delivery.id()) % 20 == 0)
            throw std::runtime_error("always fails");
    };
    broker.subscribe(describe(strategy), "q", handler)
        .workers(64)
        .max_attempts(5)
        .dead_letter("failed")
        .backoff(100ms, 30s);
    rowq::Publisher<std::string> publisher(broker, describe(strategy), "q");
    const std::jthread producer([&] {
        auto next = SteadyClock::now() + 200ms;
        for (std::size_t pushed = 0; pushed < total; pushed += per_push) {
            std::this_thread::sleep_until(next += 10ms);
            const auto now = std::to_string(SteadyClock::now().time_since_epoch().count());
            publisher.push_many(std::vector<std::string>(per_push, now));
        }
    });
    broker.run();
    std::ranges::sort(waits);
    return waits[waits.size() * 99 / 100];
}

struct Workload {
    std::string_view name;
    ClaimStrategy strategy;
    std::string_view description;
    std::string_view target; // bound on the ratio of the adverse run to the reference run
    double (*measure)(TestDatabase&, ClaimStrategy, bool adverse);
};

constexpr Workload workloads[] = {
    {"W1", ClaimStrategy::lease, "1 % of jobs on attempt 2 (jobs/s)", ">= 0.85",
     some_second_attempts},
    {"W2", ClaimStrategy::lease, "10 % on attempt 3 of 5 at startup (jobs/s)", ">= 0.9",
     retries_at_startup},
    {"W2", ClaimStrategy::advisory, "10 % on attempt 3 of 5 at startup (jobs/s)", ">= 0.9",
     retries_at_startup},
    {"W3", ClaimStrategy::lease, "5 % always fail (p99 wait, ms)", "<= 3", steady_failures},
    {"W4", ClaimStrategy::lease, "max_attempts 2 (jobs/s)", ">= 0.8", low_cap}};

void report(const std::string& name, const Workload& workload, Server server, int rounds) {
    const auto measure = [&](bool adverse) {
        const auto database = make_database(server);
        create_table(*database);
        return workload.measure(*database, workload.strategy, adverse);
    };
    std::vector<double> reference, adverse, ratios;
    for (int round = 0; round < rounds; ++round) {
        reference.push_back(measure(false));
        adverse.push_back(measure(true));
        ratios.push_back(adverse.back() / reference.back());
    }
    fmt::print(
        "| {} | {} | {:.0f} | {:.0f} | {} | {} |\n", name, workload.description, median(reference),
        median(adverse), shown(ratios, 2), workload.target);
    std::fflush(stdout);
}

} // namespace

int main(int argc, char** argv) try {
    const auto options = read_options({argv + 1, argv + argc}, {.workers = {1}});
    if (!options) {
        fmt::print(stderr, "usage: workloads [--only TEXT] [--rounds N]\n");
        return 2;
    }
    fmt::print("{}. Median of {} rounds.\n\n", settings(), options->rounds);
    fmt::print(
        "| case | condition | without | with | ratio | target |\n|---|---|--:|--:|--:|--:|\n");
    for (const Workload& workload : workloads) {
        for (const Server server : all_servers()) {
            const auto name =
                fmt::format("{}/{}", workload.name, queue_of(server, workload.strategy));
            if (name.find(options->only) != std::string::npos && !missing(server))
                report(name, workload, server, options->rounds);
        }
    }
} catch (const std::exception& error) {
    fmt::print(stderr, "workloads: {}\n", error.what());
    return 1;
}
