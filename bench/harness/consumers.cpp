// Lists the benchmarked consumers and runs them.
#include "harness/consumers.hpp"

#include "baselines/baselines.hpp"
#include "harness/peers.hpp"

#include <rowq/broker.hpp>

#include <fmt/format.h>

#include <atomic>
#include <cstdlib>
#include <memory>
#include <stdexcept>
#include <utility>

namespace rowq::bench {

using namespace rowq::test;

namespace {

// Returns whether SQLite should fsync. The servers get this setting when they start.
bool sqlite_syncs() {
    const char* fsync = std::getenv("ROWQ_FSYNC");
    return fsync != nullptr && std::string_view(fsync) == "on";
}

template <ClaimStrategy strategy>
void run_rowq(const std::string& url, std::size_t workers, Stopwatch& watch) {
    const auto errors = std::make_shared<ErrorCounter>();
    rowq::Broker broker(url, rowq::BrokerOptions().observer(errors));
    const auto handler = [&](const std::string&) {
        if (!watch.handle()) broker.request_stop();
    };
    broker.subscribe(describe(strategy), "q", handler).workers(workers);
    broker.run();
    errors->require_none();
}

} // namespace

std::string url_of(const TestDatabase& database) {
    const bool relaxed = database.server() == Server::sqlite && !sqlite_syncs();
    return database.url() + (relaxed ? "?synchronous=off" : "");
}

std::string case_name(Server server, ClaimStrategy strategy) {
    const auto name = server == Server::postgres ? "postgresql" : to_string(server);
    return std::string(name).append("/").append(to_string(strategy));
}

long long default_rows(Server server, ClaimStrategy strategy) noexcept {
    if (strategy != ClaimStrategy::lease) return 20'000;
    return server == Server::sqlite ? 100'000 : 50'000;
}

std::vector<Consumer> all_consumers() {
    std::vector<Consumer> consumers;
#if ROWQ_WITH_POSTGRES
    constexpr auto pg = Server::postgres;
    consumers.insert(
        consumers.end(),
        {{pg, ClaimStrategy::row_lock, "rowq", true, run_rowq<ClaimStrategy::row_lock>},
         {pg, ClaimStrategy::row_lock, "baseline, 4 trips", true, postgres_row_lock<4>},
         {pg, ClaimStrategy::row_lock, "baseline, 1 trip", true, postgres_row_lock<1>},
         {pg, ClaimStrategy::lease, "rowq", true, run_rowq<ClaimStrategy::lease>},
         {pg, ClaimStrategy::lease, "baseline, batch 1", true, postgres_lease_batch_1},
         {pg, ClaimStrategy::lease, "baseline, batch 500", false, postgres_lease_batch_500},
         {pg, ClaimStrategy::advisory, "rowq", true, run_rowq<ClaimStrategy::advisory>},
         {pg, ClaimStrategy::advisory, "baseline", true, postgres_advisory}});
    if (has_peers()) {
        const auto advisory = consumers.end() - 2;
        consumers.insert(
            advisory, {{pg, ClaimStrategy::lease, "graphile-worker", true, graphile_worker},
                       {pg, ClaimStrategy::lease, "pg-boss", true, pg_boss}});
    }
#endif
#if ROWQ_WITH_MYSQL
    for (const auto server : {Server::mariadb, Server::mysql}) {
        consumers.insert(
            consumers.end(),
            {{server, ClaimStrategy::row_lock, "rowq", true, run_rowq<ClaimStrategy::row_lock>},
             {server, ClaimStrategy::row_lock, "baseline, 4 trips", true, mysql_row_lock<4>},
             {server, ClaimStrategy::row_lock, "baseline, 1 trip", true, mysql_row_lock<1>},
             {server, ClaimStrategy::lease, "rowq", true, run_rowq<ClaimStrategy::lease>},
             {server, ClaimStrategy::lease, "baseline, batch 1", true, mysql_lease_batch_1},
             {server, ClaimStrategy::lease, "baseline, batch 500", false, mysql_lease_batch_500},
             {server, ClaimStrategy::advisory, "rowq", true, run_rowq<ClaimStrategy::advisory>},
             {server, ClaimStrategy::advisory, "baseline", true, mysql_advisory}});
    }
#endif
#if ROWQ_WITH_SQLITE
    constexpr auto lite = Server::sqlite;
    const auto add = [&](ClaimStrategy strategy, auto run) {
        consumers.push_back({lite, strategy, "rowq", true, run});
        consumers.push_back({lite, strategy, "baseline, batch 1", false, sqlite_batch_1});
        consumers.push_back({lite, strategy, "baseline, batch 8", false, sqlite_batch_8});
    };
    add(ClaimStrategy::row_lock, run_rowq<ClaimStrategy::row_lock>);
    add(ClaimStrategy::lease, run_rowq<ClaimStrategy::lease>);
    add(ClaimStrategy::advisory, run_rowq<ClaimStrategy::advisory>);
#endif
    return consumers;
}

std::string database_settings() {
    std::string text;
    if (!missing(Server::postgres)) {
        const auto database = make_database(Server::postgres);
        text = "PostgreSQL " + database->session().one("SHOW server_version") + ", fsync " +
               database->session().one("SHOW fsync") + "; ";
    }
    for (const auto& [server, name] :
         {std::pair(Server::mariadb, "MariaDB"), std::pair(Server::mysql, "MySQL")}) {
        if (missing(server)) continue;
        const auto database = make_database(server);
        text += fmt::format(
            "{} {}, innodb_flush_log_at_trx_commit {}; ", name,
            database->session().one("SELECT @@version"),
            database->session().one("SELECT @@innodb_flush_log_at_trx_commit"));
    }
    if (missing(Server::sqlite)) return text;
    return text + "SQLite " +
           make_database(Server::sqlite)->session().one("SELECT sqlite_version()") +
           ", write-ahead log, synchronous " + (sqlite_syncs() ? "full" : "off");
}

Throughput measure_throughput(
    TestDatabase& database, const Consumer& consumer, std::size_t workers,
    const Stopwatch::Settings& settings) {
    CpuTimer cpu_timer(database);
    Stopwatch watch(settings);
    consumer.run(url_of(database), workers, watch);
    const CpuTime elapsed = cpu_timer.elapsed();
    const auto done = static_cast<double>(watch.done());
    return {watch.jobs_per_second(), {elapsed.client / done, elapsed.server / done}};
}

void analyze(TestDatabase& database) {
    database.session().run(database.of("VACUUM ANALYZE jobs", "ANALYZE", "ANALYZE TABLE jobs"));
}

std::unique_ptr<TestDatabase> database_with_jobs(Server server, long long jobs) {
    auto database = make_database(server);
    create_table(*database);
    if (jobs > 0) {
        insert_range(database->session(), 1, jobs);
        analyze(*database);
    }
    return database;
}

} // namespace rowq::bench
