// Measures what idle schedules cost a process, and how fast it enqueues when all are due at once.
//
//   schedules [--only DATABASE] [--rows N] [--seconds N]
//   Defaults: 10,000 schedules, 10 s
//
// The broker has no subscription, so it sends only the queries for the schedules and its failover
// probe. They are counted as round trips through a relay, which SQLite does not have.
#include "harness/options.hpp"
#include "harness/results.hpp"
#include "support/eventually.hpp"
#include "support/relay_to.hpp"

#include <rowq/admin.hpp>
#include <rowq/broker.hpp>
#include <rowq/control.hpp>

#include <fmt/format.h>

#include <optional>
#include <stdexcept>
#include <thread>

using namespace rowq::bench;
using namespace rowq::test;
using namespace std::chrono_literals;

namespace {

using Seconds = std::chrono::duration<double>;

constexpr std::chrono::milliseconds interval = std::chrono::days(366);

rowq::Schedule idle_schedule() { return {.name = "s", .every = interval, .queue = "q"}; }

// Adds one schedule, and copies it with SQL.
void add_schedules(TestDatabase& database, long long count) {
    rowq::Broker client(url_of(database));
    rowq::migrate(client, {.table = "jobs"});
    rowq::Admin(client, describe(ClaimStrategy::lease)).add_schedule(idle_schedule());
    insert_range(database.session(), 2, count);
    database.session().run(
        "INSERT INTO rowq_schedules (table_name, name, revision, next_ms, definition, payload)"
        " SELECT table_name, account, revision, next_ms, definition, s.payload"
        " FROM rowq_schedules s, jobs; DELETE FROM jobs");
}

rowq::Broker start_scheduling(const std::string& url) {
    rowq::Broker broker(url);
    broker.schedule(describe(ClaimStrategy::lease), idle_schedule());
    broker.start();
    return broker;
}

std::string idle_queries(const TestDatabase& database, Seconds duration) {
    if (database.server() == Server::sqlite) return "-";
    const RelayTo relay(database);
    const auto broker = start_scheduling(relay.url());
    std::this_thread::sleep_for(2500ms); // until the statements are prepared, and between polls
    const int before = relay.round_trips();
    std::this_thread::sleep_for(duration);
    return fmt::format("{:.2f}", (relay.round_trips() - before) / duration.count());
}

double runs_per_second(TestDatabase& database, long long count) {
    auto& session = database.session();
    session.run(fmt::format("UPDATE rowq_schedules SET next_ms = next_ms - {}", interval.count()));
    const auto start = std::chrono::steady_clock::now();
    const auto broker = start_scheduling(url_of(database));
    const auto all_ran = [&] { return session.number("SELECT count(*) FROM jobs") == count; };
    if (!eventually(5min, all_ran, 100ms)) throw std::runtime_error("the schedules did not run");
    return static_cast<double>(count) / Seconds(std::chrono::steady_clock::now() - start).count();
}

} // namespace

int main(int argc, char** argv) try {
    const auto options =
        read_options({argv + 1, argv + argc}, {.workers = {1}, .rows = 10'000, .duration = 10s});
    if (!options) {
        fmt::print(stderr, "usage: schedules [--only DATABASE] [--rows N] [--seconds N]\n");
        return 2;
    }
    fmt::print(
        "One process with {} schedules. The queries include the failover probe that every broker "
        "sends, 0.33 times a second.\n\n"
        "|                  | queries a second while idle | runs a second when all are due |\n"
        "| ---              |                        ---: |                           ---: |\n",
        options->rows);
    for (const auto server : all_servers()) {
        const auto name = case_name(server, ClaimStrategy::lease);
        if (missing(server) || !name.starts_with(options->only)) continue;
        const auto database = make_database(server);
        create_table(*database);
        add_schedules(*database, options->rows);
        const auto queries = idle_queries(*database, options->duration);
        fmt::print(
            "| {:<16} | {:>27} | {:>30.0f} |\n", name, queries,
            runs_per_second(*database, options->rows));
    }
} catch (const std::exception& error) {
    fmt::print(stderr, "schedules: {}\n", error.what());
    return 1;
}
