// The on-connect hook and the password callback.
#include "core/storage/db/url.hpp"
#include "support/matrix.hpp"
#include "support/required.hpp"

#include <atomic>
#include <cstdlib>
#include <stdexcept>

namespace rowq::test { namespace {

using OnConnectState = QueueTest;

ROWQ_CASES(OnConnectState, each_dialect_and_strategy());

TEST_P(OnConnectState, survives_session_resets_and_reconnects) {
    if (postgres())
        session().run(
            "CREATE SCHEMA hidden; ALTER TABLE jobs SET SCHEMA hidden; SET search_path = hidden");
    std::atomic<int> calls = 0;
    const auto hook = [&](NewConnection& connection) {
        ++calls;
        connection.run("CREATE TEMPORARY TABLE settings AS SELECT 7 AS n");
        if (postgres()) connection.run("SET search_path = hidden");
        connection.run(
            of("SET TIME ZONE 'Asia/Tokyo'", "PRAGMA recursive_triggers = 1",
               "SET time_zone = '+09:00'"));
        connection.run(
            of("SELECT set_config('app.tenant', $1, false)", "ATTACH ':memory:' AS $1",
               "SET @tenant = $1"),
            "ada");
    };
    const auto handler = [&](const std::string&, const Delivery& delivery, Tx& tx) {
        const auto seen = tx.run(of(
            "SELECT current_setting('app.tenant') FROM settings WHERE current_setting('TimeZone') = 'UTC'",
            "SELECT name FROM settings, pragma_database_list, pragma_recursive_triggers WHERE seq > 1 AND recursive_triggers",
            "SELECT @tenant FROM settings WHERE @@time_zone = '+00:00'"));
        EXPECT_EQ(seen[0].get<std::string>(0), "ada");
        tx.run(
            of("SET app.tenant = 'bob'", "PRAGMA recursive_triggers = 0", "SET @tenant = 'bob'"));
        return delivery.attempt() == 1 ? retry() : ack();
    };
    insert_range(session(), 1, 10);
    Broker broker(database().url(), options().on_connect(hook));
    broker.subscribe(jobs(), "q", handler).poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 10)) << recorder->troubles();
    EXPECT_LT(calls, 10) << "a reset keeps the connection";

    terminate_sessions(session());
    Broker second(database().url(), options().on_connect(hook)); // shares SQLite's writer
    session().run(of("ALTER TABLE jobs ALTER id RESTART 11", "SELECT 1", "SELECT 1"));
    Publisher<std::string>(second, jobs(), "q").push("again");
    EXPECT_TRUE(eventually([&] { return count() == 0; })) << recorder->troubles();
}

using OnConnectFailures = QueueTest;

ROWQ_CASES(OnConnectFailures, cases_of(ClaimStrategy::lease));

TEST_P(OnConnectFailures, fail_the_connection_until_the_hook_succeeds) {
    for (const char* statement : {"SELECT * FROM nowhere", "BEGIN", ""}) {
        std::atomic<bool> broken = true;
        Broker broker(database().url(), options().on_connect([&](NewConnection& connection) {
            if (broken && *statement == 0) throw std::runtime_error("not today");
            if (broken) connection.run(statement);
        }));
        broker.subscribe(jobs(), "q", [](const std::string&) {});
        const auto error = start_error(broker).value();
        EXPECT_EQ(error.code(), ErrorCode::connect);
        EXPECT_NE(error.text().find("on-connect hook failed"), std::string::npos) << error.what();
        broken = false;
        EXPECT_TRUE(eventually([&] { return !start_error(broker); }));
    }
}

using OnConnectOnPostgres = QueueTest;

ROWQ_CASES(OnConnectOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(OnConnectOnPostgres, sets_the_role_of_all_sessions_including_the_listener) {
    insert_range(session(), 1, 3);
    session().run("GRANT ALL ON jobs TO pg_monitor");
    Broker broker(database().url(), options().on_connect([](NewConnection& connection) {
        connection.run("SET ROLE pg_monitor");
        connection.run("SET application_name = 'hooked'");
    }));
    broker.subscribe(jobs(), "q", [](const std::string&, Tx& tx) {
        EXPECT_EQ(tx.run("SHOW role")[0].get<std::string>(0), "pg_monitor");
        tx.run("RESET ROLE");
    });
    broker.start();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 3)) << recorder->troubles();
    EXPECT_TRUE(eventually([&] {
        const std::string named =
            "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND application_name = ";
        return session().number(named + "'hooked'") >= 2 && session().number(named + "'rowq'") == 0;
    }));
}

TEST_P(OnConnectOnPostgres, is_refused_behind_a_transaction_pooler) {
    const char* const pooler = std::getenv("ROWQ_TEST_PGBOUNCER");
    ROWQ_SKIP_IF(missing_pgbouncer());
    Broker broker(
        with_database(pooler, session().one("SELECT current_database()")),
        options().on_connect([](NewConnection&) { ADD_FAILURE(); }));
    broker.subscribe(jobs(), "q", [](const std::string&) {});
    EXPECT_EQ(start_error(broker).value().code(), ErrorCode::invalid_config);
}

using PasswordCallbacks = QueueTest;

ROWQ_CASES(PasswordCallbacks, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(PasswordCallbacks, serve_each_connection_and_stay_out_of_errors) {
    std::string url = database().url();
    if (postgres()) {
        ROWQ_SKIP_IF(missing_tcp());
        url = with_database(
            std::getenv("ROWQ_TEST_POSTGRES_TCP"), session().one("SELECT current_database()"));
    }
    const std::string password = detail::db::parts_of(url).password;
    for (const char* wrong : {"for user", ""}) { // the server's message contains the first
        Broker refused(url, options().password([&] { return wrong; }));
        refused.subscribe(jobs(), "q", [](const std::string&) {});
        const auto error = start_error(refused).value();
        EXPECT_EQ(error.code(), ErrorCode::connect);
        EXPECT_EQ((error.what() + error.server_text()).find("for user"), std::string::npos);
    }
    url.replace(url.find(password), password.size(), "expired");
    std::atomic<bool> available = true;
    Broker broker(url, options().password([&] {
        if (!available) throw std::runtime_error("the vault is sealed");
        return password;
    }));
    broker.subscribe(jobs(), "q", [](const std::string&) {}).poll_interval(often);
    broker.start();
    available = false;
    EXPECT_TRUE(eventually([&] {
        terminate_sessions(session());
        return !recorder->errors(ErrorCode::connect).empty();
    }));
    available = true;
    add({.id = 1});
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
}

}} // namespace rowq::test
