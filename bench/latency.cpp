// Measures single-job latency on an idle queue: from push to handler, and from handler to commit.
//
//   latency [--rows N]
//   Defaults: 1,000 jobs per case, one every 2 ms
#include "harness/options.hpp"
#include "harness/peers.hpp"
#include "support/databases.hpp"
#include "support/job_table.hpp"

#include <rowq/broker.hpp>
#include <rowq/publisher.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <exception>
#include <memory>
#include <string>
#include <thread>
#include <vector>

using namespace rowq::test;
using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

namespace {

class Settled final : public rowq::Observer {
public:
    void on(const rowq::Event& event) noexcept override {
        if (event.type != rowq::Event::Type::settled) return;
        at = Clock::now();
        rows.fetch_add(1);
        rows.notify_all();
    }
    Clock::time_point at; // safe to read only after `rows` has been incremented
    std::atomic<int> rows{0};
};

struct Times {
    std::vector<double> to_handler, to_commit; // microseconds
};

// The source of a job: a publisher of the same broker, or another connection that sends NOTIFY.
enum class Source { same_broker, external };

Times measure(Server server, ClaimStrategy strategy, int rows, Source from) {
    const auto database = make_database(server);
    create_table(*database);
    const auto settled = std::make_shared<Settled>();
    rowq::Broker broker(database->url(), rowq::BrokerOptions().observer(settled));
    Clock::time_point called;
    const auto table = describe(strategy);
    broker.subscribe(table, "q", [&](const std::string&) { called = Clock::now(); }).workers(8);
    rowq::Publisher<std::string> publisher(broker, table, "q");
    broker.start();
    Times times;
    const auto microseconds = [](auto span) {
        return std::chrono::duration<double, std::micro>(span).count();
    };
    for (int row = 0; row < rows; ++row) {
        std::this_thread::sleep_for(2ms);
        const auto pushed = Clock::now();
        if (from == Source::same_broker)
            publisher.push("work");
        else
            database->session().run(
                "INSERT INTO jobs(id, retry_after, account, payload) VALUES (" +
                std::to_string(row + 1) +
                ", '2020-01-01', 'a', 'work'); SELECT pg_notify('jobs', 'q')");
        settled->rows.wait(row);
        times.to_handler.push_back(microseconds(called - pushed));
        times.to_commit.push_back(microseconds(settled->at - called));
    }
    broker.stop();
    return times;
}

std::string summary(std::vector<double> values) {
    std::sort(values.begin(), values.end());
    const auto at = [&](double part) {
        return std::to_string(std::lround(
            values.at(static_cast<std::size_t>(part * static_cast<double>(values.size() - 1)))));
    };
    return at(0.5) + ", " + at(0.99);
}

void show(Server server, std::string name, int rows, Source from = Source::same_broker) {
    if (missing(server)) return;
    if (from == Source::external) name = "ext: " + name;
    for (const auto strategy :
         {ClaimStrategy::row_lock, ClaimStrategy::lease, ClaimStrategy::advisory}) {
        const auto times = measure(server, strategy, rows, from);
        std::printf(
            "| %-25s | %20s | %20s |\n", (name + "/" + std::string(to_string(strategy))).c_str(),
            summary(times.to_handler).c_str(), summary(times.to_commit).c_str());
    }
}

} // namespace

int main(int argc, char** argv) try {
    const auto options =
        rowq::bench::read_options({argv + 1, argv + argc}, {.workers = {8}, .rows = 1'000});
    if (!options || !options->only.empty()) {
        std::fprintf(stderr, "usage: latency [--rows N]\n");
        return 2;
    }
    const auto rows = static_cast<int>(options->rows);
    std::printf(
        "Latency in microseconds (p50, p99) of %d jobs, each pushed to an empty queue. In the "
        "'ext' cases an external connection inserts the job and sends NOTIFY, as with "
        "graphile-worker. Their target is half of graphile-worker's latency.\n\n"
        "|                           |      push to handler |    handler to commit |\n"
        "| ---                       |                 ---: |                 ---: |\n",
        rows);
    show(Server::postgres, "postgresql", rows);
    show(Server::postgres, "postgresql", rows, Source::external);
    if (rowq::bench::has_peers() && !missing(Server::postgres)) {
        const auto times =
            rowq::bench::graphile_latency(make_database(Server::postgres)->url(), rows);
        std::printf("| %-25s | %20s | %20s |\n", "graphile-worker", summary(times).c_str(), "");
    }
    show(Server::mariadb, "mariadb", rows);
    show(Server::mysql, "mysql", rows);
    show(Server::sqlite, "sqlite", rows);
} catch (const std::exception& error) {
    std::fprintf(stderr, "latency: %s\n", error.what());
    return 1;
}
