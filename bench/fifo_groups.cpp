// Measures how long jobs in many FIFO groups wait for a handler, with and without one stuck group.
// Then compares the throughput of FIFO groups with that of unordered jobs.
//
//   fifo_groups [--only DATABASE[/STRATEGY]] [--rows N] [--workers N] [--rounds N] [--seconds N]
//   Defaults: 6,000 jobs at 200 per second, 8 workers, 3 rounds
#include "harness/options.hpp"
#include "harness/results.hpp"

#include <rowq/broker.hpp>
#include <rowq/publisher.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

using namespace rowq::bench;
using namespace rowq::test;
using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

namespace {

constexpr std::size_t groups = 1'000;
constexpr auto interval = 5ms;

// Collects push-to-handler latencies in milliseconds, for all FIFO groups but the first.
class Waits {
public:
    void add(Clock::duration wait) {
        const std::lock_guard lock(mutex_);
        waits_.push_back(std::chrono::duration<double, std::milli>(wait).count());
    }
    [[nodiscard]] std::string summary() {
        const std::lock_guard lock(mutex_);
        if (waits_.empty()) throw std::runtime_error("no latencies were recorded; increase --rows");
        std::sort(waits_.begin(), waits_.end());
        const auto at = [&](double part) {
            return waits_.at(
                static_cast<std::size_t>(part * static_cast<double>(waits_.size() - 1)));
        };
        return fmt::format("{:6.1f} {:7.1f} {:7.1f}", at(0.5), at(0.99), at(1));
    }

private:
    std::mutex mutex_;
    std::vector<double> waits_;
};

std::string measure(Server server, ClaimStrategy strategy, const Options& options, bool stuck) {
    const auto database = make_database(server);
    create_table(*database);
    if (strategy == ClaimStrategy::lease)
        database->session().run("CREATE INDEX jobs_in_flight ON jobs(queue, locked_until)");
    const auto errors = std::make_shared<ErrorCounter>();
    rowq::Broker broker(
        server == Server::sqlite ? url_of(*database) : database->url(),
        rowq::BrokerOptions().observer(errors));
    const auto table = describe(strategy, {.fifo = true});
    Waits waits;
    std::atomic<bool> over = false;
    broker
        .subscribe(
            table, rowq::all_queues,
            [&](const std::string& pushed, const rowq::Delivery& delivery) {
                if (delivery.queue() != "g0")
                    return waits.add(
                        Clock::now().time_since_epoch() - Clock::duration(std::stoll(pushed)));
                if (stuck) over.wait(false);
            })
        .workers(options.workers.front());
    std::vector<rowq::Publisher<std::string>> publishers;
    for (std::size_t i = 0; i < groups; ++i)
        publishers.emplace_back(broker, table, "g" + std::to_string(i));
    broker.start();
    auto next = Clock::now();
    for (long long row = 0; row < options.rows; ++row) {
        publishers.at(static_cast<std::size_t>(row) % groups)
            .push(std::to_string(Clock::now().time_since_epoch().count()));
        std::this_thread::sleep_until(next += interval);
    }
    over = true;
    over.notify_all();
    broker.stop();
    errors->require_none();
    return waits.summary();
}

constexpr long long backlog_jobs = 20'000;

// Returns jobs per second.
double rate(Server server, ClaimStrategy strategy, const Options& options, bool in_order) {
    const std::size_t workers = options.workers.front();
    const auto database = make_database(server);
    create_table(*database);
    auto& session = database->session();
    insert_range(session, 1, backlog_jobs);
    session.run(fmt::format(
        "UPDATE jobs SET queue = {}",
        database->of("'g' || (id % 1000)", "'g' || (id % 1000)", "concat('g', id % 1000)")));
    if (strategy == ClaimStrategy::lease && in_order)
        session.run("CREATE INDEX jobs_in_flight ON jobs(queue, locked_until)");
    if (!in_order) session.run("CREATE INDEX jobs_all ON jobs(priority, retry_after, id)");
    analyze(*database);
    Stopwatch watch({.jobs = backlog_jobs, .duration = options.duration});
    const auto errors = std::make_shared<ErrorCounter>();
    rowq::Broker broker(url_of(*database), rowq::BrokerOptions().observer(errors));
    const auto handler = [&](const std::string&) {
        if (!watch.handle()) broker.request_stop();
    };
    if (in_order)
        broker.subscribe(describe(strategy, {.fifo = true}), rowq::all_queues, handler)
            .workers(workers);
    else
        broker.subscribe(describe(strategy, {.queue = false}), handler).workers(workers);
    broker.run();
    errors->require_none();
    return watch.jobs_per_second();
}

template <class Show>
void for_each_case(const Options& options, Show show) {
    for (const auto server : all_servers()) {
        for (const auto strategy : {ClaimStrategy::row_lock, ClaimStrategy::lease}) {
            const std::string name = case_name(server, strategy);
            if (missing(server) || !name.starts_with(options.only)) continue;
            show(server, strategy, name);
            std::fflush(stdout);
        }
    }
}

void show_rates(const Options& options) {
    fmt::print(
        "\nJobs per second for {} jobs, median of {} rounds. In parentheses: the ratio to "
        "unordered jobs.\n\n"
        "| {:<20} | {:>13} | {:>20} |\n"
        "| ---                  |          ---: |                 ---: |\n",
        backlog_jobs, options.rounds, "", "unordered", "FIFO groups");
    for_each_case(options, [&](Server server, ClaimStrategy strategy, const std::string& name) {
        std::vector<double> free, ordered, ratios;
        for (int round = 0; round < options.rounds; ++round) {
            free.push_back(rate(server, strategy, options, false));
            ordered.push_back(rate(server, strategy, options, true));
            ratios.push_back(ordered.back() / free.back());
        }
        fmt::print(
            "| {:<20} | {:>13.0f} | {:>13.0f} ({:.2f}) |\n", name, median(free), median(ordered),
            median(ratios));
    });
}

} // namespace

int main(int argc, char** argv) try {
    const auto options = read_options({argv + 1, argv + argc}, {.workers = {8}, .rows = 6'000});
    if (!options) {
        fmt::print(
            stderr,
            "usage: fifo_groups [--only DATABASE[/STRATEGY]] [--rows N] [--workers N] [--rounds N] [--seconds N]\n");
        return 2;
    }
    fmt::print(
        "Push-to-handler latency in milliseconds: p50, p99 and maximum. {} jobs in {} FIFO "
        "groups, one every {} ms, {} workers; "
        "the stuck handler's group is excluded.\n\n"
        "| {:<20} | {:>22} | {:>22} |\n"
        "| ---                  |                   ---: |                   ---: |\n",
        options->rows, groups, interval.count(), options->workers.front(), "", "no group stuck",
        "one group stuck");
    for_each_case(*options, [&](Server server, ClaimStrategy strategy, const std::string& name) {
        const auto none_stuck = measure(server, strategy, *options, false);
        fmt::print(
            "| {:<20} | {:>22} | {:>22} |\n", name, none_stuck,
            measure(server, strategy, *options, true));
    });
    show_rates(*options);
} catch (const std::exception& error) {
    fmt::print(stderr, "fifo_groups: {}\n", error.what());
    return 1;
}
