// W1, W2, W4 and W9: the throughput of a broker that starts on a backlog of due jobs.
#include "harness/peers.hpp"
#include "storage/sql/schema/recommended_indexes.hpp"
#include "workloads/comparison.hpp"
#include "workloads/workloads.hpp"

#include <rowq/admin.hpp>
#include <rowq/broker.hpp>
#include <rowq/control.hpp>

namespace rowq::bench {

using namespace rowq::test;

namespace {

struct Backlog {
    std::size_t workers = 8;
    long long jobs = 50'000;
    std::chrono::milliseconds handler_time{0};
    int max_attempts = 0; // 0: no cap
    int retry_every = 0;  // 0: every job is on its first attempt
    int retry_attempt = 2;
    int fail_every = 0; // every n-th job throws on its first attempt, which is recorded; 0: none
    bool keep_finished = false;
    bool has_status = false;
    long long first_id = 1;
    std::optional<bool> history = {}; // empty: there are no control tables
};

Stopwatch stopwatch_for(const WorkloadCase& run, const Backlog& backlog) {
    return Stopwatch(
        {.jobs = backlog.jobs,
         .duration = run.options.duration,
         .handler_time = backlog.handler_time});
}

// Writes InnoDB's dirty pages now, so that flushing them does not slow the next measurement.
void flush_innodb(TestDatabase& database) {
    if (database.server() == Server::mariadb || database.server() == Server::mysql)
        database.session().run("FLUSH TABLES jobs FOR EXPORT; UNLOCK TABLES");
}

Table<void> table_for(const WorkloadCase& run, const Backlog& backlog) {
    if (backlog.has_status) {
        const auto table = rowq::table("jobs")
                               .id("id", generated)
                               .payload("payload")
                               .status("status", {"pending", "processing", "done", "failed"});
        if (run.strategy == ClaimStrategy::lease) return table.locked_at("started_at");
        return run.strategy == ClaimStrategy::advisory ? table.lock_key("jobs-{id}") : table;
    }
    const auto table = describe(run.strategy, {.processed_at = backlog.keep_finished});
    return backlog.fail_every > 0 ? table.failed_at("failed_at").errors("errors") : table;
}

// Creates the table with its recommended index. The finished rows precede all due jobs.
std::unique_ptr<TestDatabase> database_for(
    const WorkloadCase& run, const Backlog& backlog, long long finished = 0) {
    auto database = database_with_jobs(run.server, 0);
    auto& session = database->session();
    drop_claim_index(*database);
    const std::string add = "ALTER TABLE jobs ADD COLUMN ";
    const auto time = database->of("timestamptz", "TEXT", "datetime(6)");
    if (backlog.fail_every > 0) {
        session.run(add + "failed_at " + time);
        session.run(add + "errors " + database->of("jsonb", "TEXT", "json"));
    }
    if (backlog.has_status) {
        session.run(add + "status varchar(16) NOT NULL DEFAULT 'pending'");
        session.run(add + "started_at " + time);
    }
    if (finished > 0)
        session.run(fmt::format(
            "INSERT INTO jobs(id, retry_after, {2}, payload) WITH RECURSIVE n(i) "
            "AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {0}) "
            "SELECT i, '{1}', '{1}', 'done', 'work' FROM n",
            finished, "2019-01-01 00:00:00.000000",
            backlog.has_status ? "started_at, status" : "processed_at, account"));
    const detail::TableSpec table(detail::Access::description(table_for(run, backlog)));
    session.run(detail::sql::claim_index_ddl(detail::sql::dialect_for(run.server), table));
    return database;
}

// Inserts the backlog, consumes it and returns jobs per second.
double consume_backlog(const WorkloadCase& run, const Backlog& backlog, TestDatabase& database) {
    insert_range(database.session(), backlog.first_id, backlog.first_id + backlog.jobs - 1);
    if (backlog.retry_every > 0)
        database.session().run(fmt::format(
            "UPDATE jobs SET attempt = {} WHERE id % {} = 0", backlog.retry_attempt,
            backlog.retry_every));
    analyze(database);
    if (backlog.keep_finished) flush_innodb(database);

    auto watch = stopwatch_for(run, backlog);
    const auto errors = std::make_shared<ErrorCounter>();
    Broker broker(url_of(database), BrokerOptions().observer(errors));
    if (backlog.history) {
        migrate(broker, {.table = "jobs"});
        Admin(broker, table_for(run, backlog)).set_history({.enabled = backlog.history});
    }
    const auto handler = [&](const std::string&, const Delivery& delivery) {
        if (!watch.handle()) broker.request_stop();
        if (backlog.fail_every > 0 && delivery.attempt() == 1 &&
            delivery.id().integer() % backlog.fail_every == 0)
            throw std::runtime_error("the mail server is unavailable");
    };
    auto subscription = backlog.has_status
                            ? broker.subscribe(table_for(run, backlog), handler)
                            : broker.subscribe(table_for(run, backlog), "q", handler);
    subscription.workers(backlog.workers);
    if (backlog.max_attempts > 0)
        subscription.max_attempts(backlog.max_attempts).dead_letter("failed");
    broker.run();
    errors->require_none();
    return watch.jobs_per_second();
}

double consume_backlog(const WorkloadCase& run, const Backlog& backlog) {
    return consume_backlog(run, backlog, *database_for(run, backlog));
}

bool compares_with_peers(const WorkloadCase& run) {
    return has_peers() && run.server == Server::postgres && run.strategy == ClaimStrategy::lease;
}

// Returns the jobs per second of one of the functions in peers.hpp.
double consume_with_peer(const WorkloadCase& run, const Backlog& backlog, decltype(pg_boss)* peer) {
    auto watch = stopwatch_for(run, backlog);
    peer(make_database(run.server)->url(), backlog.workers, watch);
    return watch.jobs_per_second();
}

Comparison compare_backlogs(const WorkloadCase& run, const Backlog& adverse, const Backlog& plain) {
    Comparison rates;
    for (int round = 0; round < run.options.rounds; ++round) {
        const double reference = consume_backlog(run, plain);
        rates.add_round(consume_backlog(run, adverse), reference);
    }
    return rates;
}

void compare_with_clean_table(const WorkloadCase& run, bool has_status) {
    const long long rows = run.options.rows > 0 ? run.options.rows : 1'000'000;
    Backlog backlog{.keep_finished = true, .has_status = has_status, .first_id = rows + 1};
    const auto large = database_for(run, backlog, rows);
    Comparison rates;
    for (int round = 0; round < run.options.rounds; ++round) {
        flush_innodb(*large);
        const double reference = consume_backlog(run, backlog);
        rates.add_round(consume_backlog(run, backlog, *large), reference);
        backlog.first_id += backlog.jobs; // this round's rows stay in the large table
    }
    rates.print(
        run.name(), fmt::format("jobs/s, {} {}", rows, has_status ? "by status" : "finished"),
        "clean table", {.at_least = 0.8});
}

} // namespace

void few_retries(const WorkloadCase& run) {
    compare_backlogs(run, {.max_attempts = 25, .retry_every = 100}, {.max_attempts = 25})
        .print(run.name(), "jobs/s", "no retries", {.at_least = 0.85});

    const Backlog failing{.max_attempts = 25, .fail_every = 100};
    Comparison rates, graphile, boss;
    for (int round = 0; round < run.options.rounds; ++round) {
        const double reference = consume_backlog(run, {.max_attempts = 25});
        const double rate = consume_backlog(run, failing);
        rates.add_round(rate, reference);
        if (!compares_with_peers(run)) continue;
        graphile.add_round(rate, consume_with_peer(run, failing, graphile_with_failures));
        boss.add_round(rate, consume_with_peer(run, failing, pg_boss_with_failures));
    }
    constexpr std::string_view figure = "jobs/s, failures recorded";
    rates.print(run.name(), figure, "no retries", {.at_least = 0.85});
    graphile.print(run.name(), figure, "graphile-worker");
    boss.print(run.name(), figure, "pg-boss");
}

void with_history(const WorkloadCase& run) {
    const Backlog by_default{.max_attempts = 25, .history = true};
    Comparison rates, graphile, boss;
    for (int round = 0; round < run.options.rounds; ++round) {
        const double reference = consume_backlog(run, {.max_attempts = 25, .history = false});
        const double rate = consume_backlog(run, by_default);
        rates.add_round(rate, reference);
        if (!compares_with_peers(run)) continue;
        graphile.add_round(rate, consume_with_peer(run, by_default, graphile_worker));
        boss.add_round(rate, consume_with_peer(run, by_default, pg_boss));
    }
    rates.print(run.name(), "jobs/s", "history off", {.at_least = 0.6});
    graphile.print(run.name(), "jobs/s", "graphile-worker");
    boss.print(run.name(), "jobs/s", "pg-boss");
}

void retries_at_startup(const WorkloadCase& run) {
    const Backlog plain{
        .workers = 64,
        .jobs = 7'000,
        .handler_time = std::chrono::milliseconds(20),
        .max_attempts = 5};
    Backlog retries = plain;
    retries.retry_every = 10;
    retries.retry_attempt = 3;
    Comparison rates, peer;
    for (int round = 0; round < run.options.rounds; ++round) {
        const double reference = consume_backlog(run, plain);
        const double rate = consume_backlog(run, retries);
        rates.add_round(rate, reference);
        if (compares_with_peers(run))
            peer.add_round(rate, consume_with_peer(run, retries, graphile_with_retries));
    }
    rates.print(run.name(), "jobs/s", "no retries", {.at_least = 0.9});
    peer.print(run.name(), "jobs/s", "graphile-worker");
}

void low_max_attempts(const WorkloadCase& run) {
    compare_backlogs(run, {.max_attempts = 2}, {})
        .print(run.name(), "jobs/s", "no max_attempts", {.at_least = 0.8});
}

void finished_rows(const WorkloadCase& run) {
    for (const bool has_status : {false, true}) compare_with_clean_table(run, has_status);
}

} // namespace rowq::bench
