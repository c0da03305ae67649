// What the CLI does when the database does not answer.
#include "cli/program_fixture.hpp"
#include "support/relay_to.hpp"

#include <optional>
#include <string>

namespace rowq::test { namespace {

using CliOutages = CliTest;

ROWQ_CASES(CliOutages, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(CliOutages, a_command_is_terminated_when_its_lease_expires) {
    const auto database = make_database(GetParam().server);
    RelayTo relay(*database);
    const auto db = " --db '" + relay.url() + "'";
    ASSERT_EQ(run("rowq init" + db + " && rowq push x" + db).status, 0);
    const auto worker = start(
        "exec " + work(
                      db + " --lease 2s --exec 'trap \"echo terminated >>log; exit\" TERM;"
                           " echo started >>log; sleep 600 & wait'"));
    ASSERT_TRUE(eventually_logs("started"));
    relay.hold_answers();
    EXPECT_TRUE(eventually_logs("terminated"));
}

TEST_P(CliOutages, a_push_that_may_have_committed_has_its_own_exit_status) {
    const auto database = make_database(GetParam().server);
    const auto db = " --db '" + database->url() + "'";
    ASSERT_EQ(run("rowq init" + db).status, 0);
    database->session().run(
        "CREATE FUNCTION disconnect() RETURNS trigger LANGUAGE plpgsql AS"
        " 'BEGIN PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(60); RETURN NULL; END';"
        "CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON rowq_jobs INITIALLY DEFERRED"
        " FOR EACH ROW EXECUTE FUNCTION disconnect()");
    const auto pushed = run("rowq push x" + db);
    EXPECT_EQ(pushed.status, 3) << pushed.err;
    EXPECT_NE(pushed.err.find("may have been committed"), std::string::npos) << pushed.err;
}

TEST_P(CliOutages, a_lease_that_expires_in_an_outage_uses_no_attempt_and_recovery_is_logged) {
    const auto database = make_database(GetParam().server);
    const auto db = " --db '" + database->url() + "'";
    const auto allow = "ALTER DATABASE \"" + database->session().one("SELECT current_database()") +
                       "\" ALLOW_CONNECTIONS ";
    ASSERT_EQ(run("rowq init" + db + " && rowq push x" + db).status, 0);
    folder.write(
        "job", "echo $ROWQ_ATTEMPT >>attempts; [ $(wc -l <attempts) = 2 ] || exec sleep 600");
    const auto worker =
        start("exec " + work(db + " --lease 2s --max-attempts 1 --exec 'sh job' 2>log"));
    ASSERT_TRUE(eventually_says("attempts", 1));
    session().run(allow + "false");
    EXPECT_TRUE(eventually([&] { // a connection may have been on its way
        terminate_sessions(database->session());
        return run("grep -q 'terminated before it finished' log").status == 0;
    }));
    session().run(allow + "true");
    const auto jobs_where = [&](const std::string& condition) {
        return database->session().number("SELECT count(*) FROM rowq_jobs WHERE " + condition);
    };
    EXPECT_TRUE(eventually([&] { return jobs_where("failed_at IS NULL") == 0; }));
    EXPECT_EQ(jobs_where("true"), 0);
    EXPECT_EQ(lines("attempts"), (std::vector<std::string>{"1", "1"}));
    EXPECT_TRUE(eventually_logs(" again, after "));
}

TEST_P(CliOutages, a_move_to_another_host_is_logged) {
    const auto database = make_database(GetParam().server);
    std::optional<RelayTo> first(*database);
    const RelayTo second(*database);
    ASSERT_EQ(run("rowq init --db '" + database->url() + "'").status, 0);
    const auto url = second.url_with(first->host_and_port() + "," + second.host_and_port());
    const auto worker = start("exec " + work("--db '" + url + "' --exec true 2>log"));
    ASSERT_TRUE(eventually(
        [&] { return database->session().number("SELECT count(*) FROM rowq_workers") > 0; }));
    first.reset();
    EXPECT_TRUE(eventually_logs("moved to host 2 of "));
}

// Each command's connection breaks while it reads the registration, so it has changed nothing.
TEST_P(CliOutages, a_broken_read_is_not_reported_as_a_possible_commit) {
    const auto database = make_database(GetParam().server);
    RelayTo relay(*database);
    const auto db = " --db '" + relay.url() + "'";
    ASSERT_EQ(run("rowq init" + db).status, 0);
    auto& locker = database->session();
    locker.run(
        "ALTER TABLE rowq_tables RENAME TO stored; CREATE VIEW rowq_tables AS SELECT stored.*"
        " FROM stored WHERE CAST(pg_advisory_xact_lock_shared(1) AS text) = ''");
    const auto waiters = [&] {
        return locker.number(
            "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()"
            " AND wait_event = 'advisory'");
    };
    for (const auto& command : {work("--drain --exec true"), std::string("rowq push x")}) {
        ASSERT_TRUE(eventually([&] { return waiters() == 0; }));
        locker.run("SELECT pg_advisory_lock(1)");
        const auto program = start(command + db);
        ASSERT_TRUE(eventually([&] { return waiters() > 0; }));
        relay.cut();
        locker.run("SELECT pg_advisory_unlock(1)");
        const auto ended = program->wait();
        EXPECT_EQ(ended.status, 1) << ended.err;
        EXPECT_EQ(ended.err.find("may have been committed"), std::string::npos) << ended.err;
    }
}

}} // namespace rowq::test
