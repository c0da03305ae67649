// Session state that a handler changes affects neither rowq's statements nor the next job.
#if ROWQ_WITH_POSTGRES && ROWQ_WITH_MYSQL && ROWQ_WITH_SQLITE

#include "support/matrix.hpp"
#include "support/required.hpp"

#include <rowq/native/mysql.hpp>
#include <rowq/native/postgres.hpp>
#include <rowq/native/sqlite.hpp>

#include <atomic>
#include <cstdlib>
#include <string>
#include <vector>

namespace rowq::test { namespace {

class SessionState : public QueueTest {
protected:
    using Statements = std::vector<std::string>;
    enum class Via { run, native };

    void execute(Tx& tx, Via via, const std::string& sql) const {
        if (via == Via::run)
            tx.run(sql);
        else if (postgres())
            PQclear(PQexec(native::postgres(tx), sql.c_str()));
        else if (sqlite())
            sqlite3_exec(native::sqlite(tx), sql.c_str(), nullptr, nullptr, nullptr);
        else
            mysql_query(native::mysql(tx), sql.c_str());
    }

    // Runs three jobs that each apply `changes` and push a job; the second is retried once.
    // `probe` reads the changed state. If it is empty, the push is the handler's last statement.
    void expect_isolated(
        const Statements& changes, const std::string& probe, Via via = Via::run,
        const std::string& url = "") {
        insert_range(session(), 101, 103);
        const std::string payload = "C:\\new é";
        std::optional<std::string> initial;
        std::atomic<int> runs = 0;
        const auto read = [&](Tx& tx) {
            return probe.empty() ? "" : tx.run(probe)[0].get<std::string>(0);
        };
        Broker worker(url.empty() ? database().url() : url, options());
        Publisher<std::string> publisher(worker, jobs(), "next");
        worker
            .subscribe(
                jobs(), "q",
                [&](const std::string&, Tx& tx) {
                    if (!initial) initial = read(tx);
                    EXPECT_EQ(read(tx), initial);
                    for (const auto& change : changes) execute(tx, via, change);
                    const auto changed = read(tx);
                    EXPECT_TRUE(probe.empty() || changed != initial);
                    if (++runs == 2) return retry();
                    if (runs > 1) publisher.push(tx, payload);
                    EXPECT_EQ(read(tx), changed);
                    return ack();
                })
            .poll_interval(often);
        worker.start();
        const auto warnings = recorder->troubles();
        EXPECT_TRUE(eventually([&] {
            return recorder->settled(Outcome::Type::ack) >= 3 || recorder->troubles() != warnings;
        }));
        ASSERT_EQ(recorder->troubles().substr(warnings.size(), 500), "");
        publisher.push(payload);
        worker.stop();
        EXPECT_EQ(runs, 4);
        EXPECT_EQ(session().column("SELECT payload FROM jobs"), Statements(3, payload));
    }

    void expect_settings_isolated(Via via, const std::string& url = "") {
        if (postgres())
            expect_isolated(
                {"SET TIME ZONE 'Asia/Tokyo'", "SELECT set_config('search_path', 'nowhere', false)",
                 "SET NAMES 'LATIN1'", "SET LOCAL DateStyle = German", "SET app.tenant = 'a'",
                 "SET default_transaction_read_only = on", "SET work_mem = '7MB'", "DEALLOCATE ALL",
                 "SET SESSION AUTHORIZATION pg_monitor", "SET ROLE pg_read_all_stats"},
                "SELECT concat(current_user, session_user, current_setting('app.tenant', true), "
                "md5(string_agg(setting, ',' ORDER BY name))) FROM pg_settings",
                via, url);
        else if (sqlite())
            expect_isolated(
                {"ATTACH ':memory:' AS other", "PRAGMA case_sensitive_like = 1",
                 "PRAGMA count_changes = 1", "PRAGMA query_only = 1"},
                "SELECT ('a' LIKE 'A') || query_only FROM pragma_query_only", via);
        else
            expect_isolated(
                {"SET LOCAL sql_mode = 'TRADITIONAL', time_zone = '+09:00', autocommit = 0",
                 "SET NAMES latin1",
                 "SET @tenant = 'a', div_precision_increment = 9, timestamp = 9",
                 "SET completion_type = 2, sql_select_limit = 0",
                 "SET SESSION TRANSACTION READ ONLY", "USE information_schema"},
                "SELECT CONCAT_WS(',', @@sql_mode, @@time_zone, @@autocommit, HEX(@tenant), "
                "HEX(DATABASE()), @@character_set_client, @@div_precision_increment, "
                "YEAR(NOW()) = 1970) LIMIT 1",
                via);
    }

    // Runs `ending` in a job's first run, then a write that must not be committed.
    void expect_ended_by(const Statements& ending, Via via, bool fails_at_once = true) {
        SCOPED_TRACE(ending.front());
        session().run("CREATE TABLE IF NOT EXISTS written (n int)");
        add({.id = 101}); // must differ from the id that the handler's push generates
        std::atomic<int> runs = 0;
        auto worker = broker();
        Publisher<std::string> publisher(worker, jobs(), "next");
        worker
            .subscribe(
                jobs(), "q",
                [&](const std::string&, Tx& tx) {
                    if (++runs > 1) return;
                    tx.run(of("SET search_path = nowhere", "SELECT 1", "SET sql_select_limit = 0"));
                    for (const auto& sql : ending)
                        static_cast<void>(error_of([&] { execute(tx, via, sql); }));
                    const std::string table = postgres() ? "public.written" : "written";
                    const auto error =
                        error_of([&] { tx.run("INSERT INTO " + table + " VALUES (1)"); });
                    EXPECT_TRUE(error || !fails_at_once) << ending.front();
                    static_cast<void>(error_of([&] { publisher.push(tx, "pushed"); }));
                })
            .backoff(often, often)
            .poll_interval(often);
        worker.start();
        EXPECT_TRUE(eventually([&] { return count("queue = 'q'") == 0 || HasFailure(); }))
            << recorder->troubles();
        worker.stop();
        EXPECT_EQ(runs, 2);
        EXPECT_EQ(count(), 0);
        EXPECT_EQ(session().number("SELECT count(*) FROM written"), 0);
    }
};
ROWQ_CASES(SessionState, each_dialect_and_strategy());

TEST_P(SessionState, settings_end_with_the_job) { expect_settings_isolated(Via::run); }

TEST_P(SessionState, settings_made_through_the_native_handle_end_with_the_job) {
    expect_settings_isolated(Via::native);
}

TEST_P(SessionState, a_temporary_table_does_not_shadow_the_job_table) {
    expect_isolated(
        {"CREATE TEMPORARY TABLE scratch (n int)", "CREATE TEMPORARY TABLE jobs (id int)"}, "");
}

TEST_P(SessionState, statements_fail_after_the_handler_ends_the_transaction) {
    expect_ended_by({"ROLLBACK"}, Via::run);
    expect_ended_by({"COMMIT"}, Via::run);
    if (sqlite())
        return expect_ended_by({"INSERT OR ROLLBACK INTO jobs SELECT * FROM jobs"}, Via::native);
    expect_ended_by({"ROLLBACK AND CHAIN"}, Via::run);
    expect_ended_by({"COMMIT"}, Via::native);
    expect_ended_by({"COMMIT", "BEGIN"}, Via::native, false);
    if (postgres()) return;
    expect_ended_by({"START TRANSACTION"}, Via::run);
    expect_ended_by({"LOCK TABLES written WRITE"}, Via::run);
    expect_ended_by({"DROP TABLE missing"}, Via::native);
}

TEST_P(SessionState, a_handler_may_use_savepoints) {
    expect_isolated(
        {"SAVEPOINT a", "DELETE FROM jobs", "ROLLBACK TO SAVEPOINT a", "RELEASE SAVEPOINT a"}, "");
}

using SessionStateOnMysql = SessionState;
ROWQ_CASES(SessionStateOnMysql, cases_where([](const Case& c) {
               return (c.server == Server::mysql || c.server == Server::mariadb) &&
                      c.strategy == ClaimStrategy::row_lock;
           }));

TEST_P(SessionStateOnMysql, a_procedure_changes_it) {
    session().run("CREATE PROCEDURE p() BEGIN SET time_zone = '+09:00'; SELECT 1; END");
    expect_isolated({"CALL p()"}, "SELECT @@time_zone");
}

TEST_P(SessionStateOnMysql, a_function_changes_it) {
    session().run(
        "CREATE FUNCTION f() RETURNS int NO SQL BEGIN SET time_zone = '+09:00'; RETURN 1; END");
    expect_isolated({"SELECT f()"}, "SELECT @@time_zone");
}

TEST_P(SessionStateOnMysql, a_query_assigns_a_variable) {
    expect_isolated({"SELECT @tenant := 'a'"}, "SELECT COALESCE(@tenant, '')");
}

TEST_P(SessionStateOnMysql, the_role_is_restored) {
    const auto role = session().one("SELECT DATABASE()");
    session().run("CREATE ROLE " + role + "; GRANT " + role + " TO CURRENT_USER");
    expect_isolated({"SET ROLE " + role}, "SELECT COALESCE(CURRENT_ROLE(), '')");
    session().run("DROP ROLE " + role);
}

using SessionStateOnPostgres = SessionState;
ROWQ_CASES(SessionStateOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy != ClaimStrategy::advisory;
           }));

TEST_P(SessionStateOnPostgres, deferred_triggers_see_the_settings_of_the_handler) {
    session().run(
        "CREATE SCHEMA tenant; CREATE TABLE tenant.a (n int); CREATE TABLE tenant.log (who text);"
        "CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS "
        "$$BEGIN INSERT INTO log VALUES (current_setting('app.who')); RETURN NULL; END$$;"
        "CREATE CONSTRAINT TRIGGER audit AFTER INSERT ON tenant.a INITIALLY DEFERRED "
        "FOR EACH ROW EXECUTE FUNCTION audit()");
    expect_isolated(
        {"RESET ALL", "SET LOCAL search_path = tenant", "SET LOCAL app.who = 'ada'",
         "INSERT INTO a VALUES (1)"},
        "SHOW search_path");
    EXPECT_EQ(session().column("SELECT who FROM tenant.log"), Statements(3, "ada"));
}

using SessionStateOfRowLocks = SessionStateOnPostgres;
ROWQ_CASES(SessionStateOfRowLocks, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::row_lock;
           }));

// Above READ COMMITTED, the row lock strategy keeps the row's location in a custom setting.
TEST_P(SessionStateOfRowLocks, reset_all_does_not_break_a_serializable_ack) {
    add({.id = 1});
    auto worker = broker();
    worker.subscribe(
        jobs().isolation(Isolation::serializable), "q",
        [](const std::string&, Tx& tx) { tx.run("RESET ALL"); });
    worker.start();
    ASSERT_TRUE(eventually([&] { return count() == 0 || !recorder->troubles().empty(); }));
    EXPECT_EQ(recorder->troubles().substr(0, 500), "");
}

TEST_P(SessionStateOnPostgres, settings_end_with_the_job_behind_pgbouncer) {
    const char* const proxy = std::getenv("ROWQ_TEST_PGBOUNCER");
    ROWQ_SKIP_IF(missing_pgbouncer());
    expect_settings_isolated(
        Via::run, with_database(proxy, session().one("SELECT current_database()")));
}

}} // namespace rowq::test

#endif
