// Pushing jobs inside a SOCI, libpqxx or SQLiteCpp transaction, and steps on a libpqxx connection.
#if ROWQ_WITH_PQXX && ROWQ_WITH_SQLITECPP && ROWQ_WITH_SOCI

#include "core/storage/db/mysql/url.hpp"
#include "core/storage/db/url.hpp"
#include "support/matrix.hpp"

#include <rowq/bridges/pqxx.hpp>
#include <rowq/bridges/soci.hpp>
#include <rowq/bridges/sqlitecpp.hpp>
#include <rowq/json.hpp>
#include <rowq/rowq.hpp>
#include <rowq/workflow.hpp>

#include <SQLiteCpp/SQLiteCpp.h>
#include <pqxx/pqxx>

#include <string>
#include <vector>

namespace rowq::test { namespace {

class Bridges : public QueueTest {
protected:
    // Other clients reject rowq's own option.
    [[nodiscard]] std::string url() {
        return detail::db::without_option(database().url(), "pool_mode");
    }
    [[nodiscard]] std::string file() { return url().substr(url().find(':') + 1); }
    void expect_committed() {
        EXPECT_EQ(session().column("SELECT payload FROM jobs"), std::vector<std::string>{"kept"});
    }
};

ROWQ_CASES(Bridges, cases_of(ClaimStrategy::lease));

TEST_P(Bridges, push_joins_a_soci_transaction) {
    std::string options = postgres() ? url() : "db=" + file() + " timeout=60";
    if (mysql()) {
        const detail::db::MysqlUrl address(url());
        options = "db=" + address.database + " user=" + address.user +
                  " password=" + address.password + " unix_socket=" + address.socket;
    }
    soci::session own(of("postgresql", "sqlite3", "mysql"), options);
    Broker broker = this->broker();
    Publisher<std::string> publisher(broker, jobs(), "q");
    {
        soci::transaction transaction(own);
        publisher.push(own, "kept");
        EXPECT_EQ(count(), 0);
        transaction.commit();
    }
    {
        const soci::transaction transaction(own);
        publisher.push(own, "given up");
    }
    expect_committed();
}

using BridgesOfOneDatabase = Bridges;
ROWQ_CASES(BridgesOfOneDatabase, cases_where([](const Case& c) {
               return (c.server == Server::postgres || c.server == Server::sqlite) &&
                      c.strategy == ClaimStrategy::lease;
           }));

TEST_P(BridgesOfOneDatabase, push_joins_a_libpqxx_or_sqlitecpp_transaction) {
    Broker broker = this->broker();
    Publisher<std::string> publisher(broker, jobs(), "q");
    if (postgres()) {
        pqxx::connection own(url());
        pqxx::work kept(own);
        {
            pqxx::subtransaction within(kept);
            publisher.push(within, "given up");
        }
        publisher.push(kept, "kept");
        EXPECT_EQ(count(), 0);
        kept.commit();
    } else {
        SQLite::Database own(file(), SQLite::OPEN_READWRITE, 60'000);
        SQLite::Transaction kept(own);
        publisher.push(own, "kept");
        EXPECT_EQ(count(), 0);
        kept.commit();
    }
    expect_committed();
}

using BridgesOfPostgres = Bridges;
ROWQ_CASES(BridgesOfPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres;
           }));

TEST_P(BridgesOfPostgres, a_libpqxx_transaction_that_has_ended_is_refused) {
    Broker broker = this->broker();
    const Publisher<std::string> publisher(broker, jobs(), "q");
    const auto expect_refusal = [&](auto& ended) {
        const auto error = error_of([&] { publisher.push(ended, "escaped"); });
        ASSERT_TRUE(error);
        EXPECT_EQ(error->code(), ErrorCode::invalid_config);
    };
    pqxx::connection own(url());
    pqxx::work aborted(own);
    aborted.abort();
    expect_refusal(aborted);
    pqxx::work kept(own);
    publisher.push(kept, "kept");
    expect_refusal(aborted);
    pqxx::subtransaction within(kept);
    publisher.push(within, "given up");
    within.abort();
    expect_refusal(within);
    kept.commit();
    expect_refusal(kept);
    expect_committed();
}

TEST_P(BridgesOfPostgres, a_step_commits_on_a_libpqxx_connection) {
    session().run("CREATE TABLE ledger (entry text)");
    pqxx::connection own(url());
    int attempts = 0;
    Broker broker = this->broker();
    const auto table = create_standard_table(broker, {.name = "flows", .claim = strategy()});
    const auto handler = [&](const std::string& job, const Delivery& delivery) {
        std::optional<pqxx::work> outer;
        if (job == "inside a transaction") outer.emplace(own);
        delivery.set_result(Workflow(delivery).step("debit", own, [&](pqxx::work& transaction) {
            transaction.exec("INSERT INTO ledger VALUES ('debit')");
            return ++attempts > 1 ? attempts : throw std::runtime_error("busy");
        }));
    };
    broker.subscribe(table, "q", handler).workers(1).poll_interval(often).backoff(often, often);
    const auto results = WorkflowClient(broker, table);
    const auto ids =
        Publisher<std::string>(broker, table, "q")
            .push_many({"fine", "inside a transaction"}, {.keep_result = default_keep_result})
            .ids;
    broker.start();
    EXPECT_EQ(results.result(ids.at(0), soon).get<int>(), 2);
    EXPECT_PRED_FORMAT2(
        testing::IsSubstring, "open transaction", results.result(ids.at(1), soon).error);
    EXPECT_EQ(session().number("SELECT count(*) FROM ledger"), 1);
}

}} // namespace rowq::test

#endif
