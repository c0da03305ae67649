// PostgreSQL behind PgBouncer in transaction pooling mode, where each transaction may use a
// different server session.
#include "support/matrix.hpp"
#include "support/postgres_database.hpp"
#include "support/required.hpp"

#include <atomic>
#include <cstdlib>
#include <string>
#include <vector>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

std::optional<std::string> missing_pgbouncer() {
    if (std::getenv("ROWQ_TEST_PGBOUNCER") != nullptr) return std::nullopt;
    return "no PgBouncer: set ROWQ_TEST_PGBOUNCER, or run under `tools/servers run --`";
}

class BehindPgbouncer : public QueueTest {
protected:
    void SetUp() override {
        ROWQ_SKIP_IF(missing_pgbouncer());
        QueueTest::SetUp();
    }
    [[nodiscard]] std::string proxied() {
        return with_database(
            std::getenv("ROWQ_TEST_PGBOUNCER"), session().one("SELECT current_database()"));
    }
};

class AdvisoryBehindPgbouncer : public BehindPgbouncer {};

ROWQ_CASES(BehindPgbouncer, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy != ClaimStrategy::advisory;
           }));
ROWQ_CASES(AdvisoryBehindPgbouncer, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::advisory;
           }));

TEST_P(BehindPgbouncer, jobs_run_once_and_settings_do_not_leak) {
    insert_range(session(), 1, 200);
    {
        Broker broker(proxied(), options());
        broker.subscribe(jobs(), "q", [](const std::string&) {}).workers(8).poll_interval(often);
        broker.start();
        ASSERT_TRUE(eventually_settled(Outcome::Kind::ack, 200)) << recorder->troubles();
        Publisher<std::string>(broker, jobs(), "q").push("more");
        ASSERT_TRUE(eventually_settled(Outcome::Kind::ack, 201)) << recorder->troubles();
    }
    EXPECT_EQ(count(), 0);
    EXPECT_EQ(recorder->count(Event::Kind::started), 201);
    // Open enough transactions to occupy every server session that rowq used.
    std::vector<std::unique_ptr<Session>> others;
    for (int i = 0; i < 12; ++i) {
        others.push_back(connect_to_postgres(proxied()));
        others.back()->run("BEGIN");
        EXPECT_EQ(others.back()->one("SHOW enable_sort"), "on");
        EXPECT_EQ(others.back()->one("SHOW plan_cache_mode"), "auto");
    }
}

TEST_P(BehindPgbouncer, an_attempt_fails_only_if_its_handler_replaced_the_transaction) {
    session().run("CREATE TABLE written (run int)");
    add({.id = 1});
    std::atomic<int> runs = 0;
    Broker broker(proxied(), options());
    const auto handler = [&](const std::string&, Tx& tx) {
        const int run = ++runs;
        tx.run("RESET ALL");
        tx.run("SAVEPOINT a");
        tx.run(run == 1 ? "ROLLBACK AND CHAIN" : "ROLLBACK TO SAVEPOINT a");
        tx.run("INSERT INTO written VALUES (" + std::to_string(run) + ")");
    };
    broker.subscribe(jobs(), "q", handler).backoff(often, often).poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually([&] { return count() == 0; })) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(runs, 2);
    EXPECT_EQ(session().one("SELECT string_agg(run::text, ',') FROM written"), "2");
}

TEST_P(BehindPgbouncer, broker_warns_and_falls_back_to_polling) {
    Broker broker(proxied(), options());
    broker.subscribe(jobs(), "q", [](const std::string&) {}).poll_interval(often);
    broker.start();
    const auto warnings = recorder->all(Event::Kind::warning);
    ASSERT_EQ(warnings.size(), 1);
    EXPECT_NE(warnings[0].text.find("found by polling"), std::string::npos) << warnings[0].text;
    add({.id = 1});
    EXPECT_TRUE(eventually_settled(Outcome::Kind::ack)) << recorder->troubles();
}

TEST_P(AdvisoryBehindPgbouncer, a_subscription_is_refused_before_it_claims) {
    Broker broker(proxied(), options());
    broker.subscribe(jobs(), "q", [](const std::string&) {});
    const auto error = start_error(broker);
    ASSERT_TRUE(error);
    EXPECT_EQ(error->code(), ErrorCode::invalid_config);
    EXPECT_NE(error->text().find("pool_mode"), std::string::npos) << error->text();
}

}} // namespace rowq::test
