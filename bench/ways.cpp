// Lists the benchmarked consumers and runs them with empty handlers.
#include "ways.hpp"

#include "peers.hpp"
#include "raw.hpp"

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

// Consumes jobs with rowq. The first `stuck` jobs each block an extra worker until the run ends.
template <ClaimStrategy strategy, std::size_t stuck = 0>
void rowq_loop(const std::string& url, std::size_t workers, Stopwatch& watch) {
    const auto errors = std::make_shared<Errors>();
    std::atomic<std::size_t> started{0};
    std::atomic<bool> over{false};
    rowq::Broker broker(url, rowq::BrokerOptions().observer(errors));
    const auto handler = [&](const std::string&) {
        if (stuck > 0 && started++ < stuck) return over.wait(false);
        if (watch.row()) return;
        broker.request_stop();
        over = true;
        over.notify_all();
    };
    broker.subscribe(describe(strategy), "q", handler).workers(workers + stuck);
    broker.run();
    if (errors->count > 0)
        throw std::runtime_error("the measurement is invalid because the broker reported errors");
}

} // namespace

std::string url_of(const TestDatabase& database) {
    const bool relaxed = database.server() == Server::sqlite && !sqlite_syncs();
    return database.url() + (relaxed ? "?synchronous=off" : "");
}

std::string queue_of(Server server, ClaimStrategy strategy) {
    const auto name = server == Server::postgres ? "postgresql" : to_string(server);
    return std::string(name).append("/").append(to_string(strategy));
}

long long usual_rows(Server server, ClaimStrategy strategy) noexcept {
    if (strategy != ClaimStrategy::lease) return 20'000;
    return server == Server::sqlite ? 100'000 : 50'000;
}

std::vector<Way> every_way() {
    std::vector<Way> ways;
#if ROWQ_WITH_POSTGRES
    constexpr auto pg = Server::postgres;
    ways.insert(
        ways.end(),
        {{pg, ClaimStrategy::row_lock, "rowq", true, rowq_loop<ClaimStrategy::row_lock>},
         {pg, ClaimStrategy::row_lock, "baseline, 4 trips", true, postgres_row_lock<4>},
         {pg, ClaimStrategy::row_lock, "baseline, 1 trip", true, postgres_row_lock<1>},
         {pg, ClaimStrategy::lease, "rowq", true, rowq_loop<ClaimStrategy::lease>},
         {pg, ClaimStrategy::lease, "baseline, batch 1", true, postgres_lease_one_by_one},
         {pg, ClaimStrategy::lease, "baseline, batch 500", false, postgres_lease_500_at_a_time},
         {pg, ClaimStrategy::advisory, "rowq", true, rowq_loop<ClaimStrategy::advisory>},
         {pg, ClaimStrategy::advisory, "baseline", true, postgres_advisory}});
    if (has_peers()) {
        const auto advisory = ways.end() - 2;
        ways.insert(
            advisory, {{pg, ClaimStrategy::lease, "graphile-worker", true, graphile_worker},
                       {pg, ClaimStrategy::lease, "pg-boss", true, pg_boss}});
    }
#endif
#if ROWQ_WITH_MYSQL
    for (const auto server : {Server::mariadb, Server::mysql}) {
        ways.insert(
            ways.end(),
            {{server, ClaimStrategy::row_lock, "rowq", true, rowq_loop<ClaimStrategy::row_lock>},
             {server, ClaimStrategy::row_lock, "baseline, 4 trips", true, mysql_row_lock<4>},
             {server, ClaimStrategy::row_lock, "baseline, 1 trip", true, mysql_row_lock<1>},
             {server, ClaimStrategy::lease, "rowq", true, rowq_loop<ClaimStrategy::lease>},
             {server, ClaimStrategy::lease, "baseline, batch 1", true, mysql_lease_one_by_one},
             {server, ClaimStrategy::lease, "baseline, batch 500", false,
              mysql_lease_500_at_a_time},
             {server, ClaimStrategy::advisory, "rowq", true, rowq_loop<ClaimStrategy::advisory>},
             {server, ClaimStrategy::advisory, "baseline", true, mysql_advisory}});
    }
#endif
#if ROWQ_WITH_SQLITE
    constexpr auto lite = Server::sqlite;
    const auto add = [&](ClaimStrategy strategy, auto run) {
        ways.push_back({lite, strategy, "rowq", true, run});
        ways.push_back({lite, strategy, "baseline, batch 1", false, sqlite_1_a_commit});
        ways.push_back({lite, strategy, "baseline, batch 8", false, sqlite_8_a_commit});
    };
    add(ClaimStrategy::row_lock, rowq_loop<ClaimStrategy::row_lock>);
    add(ClaimStrategy::lease, rowq_loop<ClaimStrategy::lease>);
    add(ClaimStrategy::advisory, rowq_loop<ClaimStrategy::advisory>);
#endif
    return ways;
}

Way behind_own_rows(Way way) noexcept {
    constexpr std::size_t stuck = own_rows;
    way.run = way.strategy == ClaimStrategy::row_lock ? rowq_loop<ClaimStrategy::row_lock, stuck>
              : way.strategy == ClaimStrategy::lease  ? rowq_loop<ClaimStrategy::lease, stuck>
                                                      : rowq_loop<ClaimStrategy::advisory, stuck>;
    return way;
}

std::string settings() {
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

Speed speed_of(TestDatabase& database, const Way& way, std::size_t workers, long long rows) {
    ProcessorTime processors(database);
    Stopwatch watch(rows);
    way.run(url_of(database), workers, watch);
    const Processor spent = processors.spent();
    const auto done = static_cast<double>(watch.done());
    return {watch.rows_a_second(), {spent.client / done, spent.server / done}};
}

} // namespace rowq::bench
