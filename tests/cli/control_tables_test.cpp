// Migrations of the control tables, and the registration of claim settings.
#include "cli/program_fixture.hpp"
#include "features/control/sql/control_tables.hpp"

#include <rowq/control.hpp>

#include <cstdlib>

namespace rowq::test { namespace {

class ControlTables : public CliTest {
protected:
    // Expects the exit status, and `text` in the output. Returns standard error.
    std::string check(
        const std::string& command, int status = 0, const std::string& text = "") const {
        const auto ended = run(command);
        EXPECT_EQ(ended.status, status) << command << "\n" << ended.err;
        EXPECT_NE((ended.out + ended.err).find(text), std::string::npos) << command << "\n"
                                                                         << ended.out << ended.err;
        return ended.err;
    }
    [[nodiscard]] int successes_of_concurrent(const std::vector<std::string>& commands) const {
        std::vector<std::unique_ptr<Program>> all;
        for (const auto& command : commands) all.push_back(start(command));
        int successes = 0;
        for (const auto& each : all) successes += each->wait().status == 0 ? 1 : 0;
        return successes;
    }
    void drop_control_tables() {
        for (const auto table : detail::sql::control_tables)
            session().run("DROP TABLE " + std::string(table));
    }
    [[nodiscard]] std::string url() const { return run("printf %s \"$ROWQ_DB\"").out; }
    [[nodiscard]] static std::string of(
        const char* postgres, const char* sqlite, const char* mysql) {
        return test::of(GetParam().server, postgres, sqlite, mysql);
    }

    const std::string drain = "rowq work --drain --poll-interval 20ms --exec true ";
};
ROWQ_CASES(ControlTables, cases_of(ClaimStrategy::row_lock));

TEST_P(ControlTables, conflicting_workers_are_refused_until_the_hint_is_followed) {
    const std::string keyed = drain + R"(--lock-key "it's ?1 \\ é-{id}")";
    const auto error = check(keyed, 1, "registered with the row-lock strategy");
    check("rowq init --claim advisory", 1, "registered settings (--claim row-lock for a command)");
    check("rowq register --claim advisory", 1, "--replace");
    const auto hint = error.find("rowq register");
    ASSERT_NE(hint, std::string::npos);
    check(error.substr(hint, error.find("--replace") - hint) + "--replace");
    check("rowq register --show --json", 0, R"("lock_key":"it's ?1 \\ é-{id}")");
    check(keyed);
    check("rowq push x && " + drain, 0, "1 done");
    check(drain + "--lock-key '{id}'", 1, "--replace");

    folder.write("t.toml", "[[table]]\nname = 'rowq_jobs'\nid = 'id'\npayload = 'payload'\n");
    check(drain + "--config t.toml", 1, "--claim row-lock --replace");
    check("rowq register --config t.toml --replace && " + drain + "--config t.toml");
    check("rowq register --delete && " + keyed, 0, "is not registered");
}

TEST_P(ControlTables, a_broker_checks_every_spelling_of_the_table) {
    const auto name = session().one(
        of("SELECT 'public.rowq_jobs'", "SELECT 'main.ROWQ_Jobs'",
           "SELECT CONCAT(DATABASE(), '.rowq_jobs')"));
    const auto keyed = rowq::table(name).id("id").payload("payload").lock_key("k-{id}");
    Broker broker(url(), BrokerOptions().observer(std::make_shared<Recorder>()));
    broker.subscribe(keyed, [](const std::string&) {});
    const auto error = error_of([&] { broker.start(); });
    ASSERT_TRUE(error);
    EXPECT_EQ(error->code(), ErrorCode::invalid_config) << error->what();
    EXPECT_THROW(register_table(broker, keyed), Error);
    register_table(broker, keyed, {.replace = true});
    EXPECT_EQ(
        find_registration(broker, "rowq_jobs"), (Registration{ClaimStrategy::advisory, "k-{id}"}));
    broker.start();
    EXPECT_TRUE(migrate(broker).applied.empty());
    EXPECT_TRUE(unregister_table(broker, "rowq_jobs"));
    EXPECT_FALSE(unregister_table(broker, name));
}

TEST_P(ControlTables, one_of_several_conflicting_inits_replaces_a_dropped_table) {
    session().run("DROP TABLE rowq_jobs");
    const std::string init = "rowq init --claim advisory --lock-key ";
    EXPECT_EQ(successes_of_concurrent({init + "a", init + "b", init + "c", init + "d"}), 1);
    check("rowq register --show", 0, "advisory");
}

TEST_P(ControlTables, printed_sql_does_what_init_does) {
    drop_control_tables();
    for (const std::string order : {"queue-relaxed", "queue-skip-dead"}) {
        session().run("DROP TABLE rowq_jobs");
        const auto script = run("rowq init --print --order " + order).out;
        session().run(script + script);
        check("rowq register --show", 0, "order " + order);
        EXPECT_EQ(check(drain + "--all-queues && " + drain).find("INDEX"), std::string::npos);
    }
    check("rowq migrate --json", 0, R"("applied":[])");
}

TEST_P(ControlTables, migrations_run_concurrently_while_a_job_is_in_flight) {
    drop_control_tables();
    check("rowq register --claim row-lock", 1, "rowq migrate");
    const auto worker = start("rowq push x && exec " + work("--exec 'echo >>seen; sleep 1000'"));
    ASSERT_TRUE(eventually_says("seen", 1));
    EXPECT_EQ(successes_of_concurrent(std::vector<std::string>(6, "rowq migrate")), 6);
    check("rowq register --claim row-lock");
}

TEST_P(ControlTables, a_migration_resumes_where_it_was_interrupted) {
    Broker broker(url());
    const auto statements = migration_sql(broker);
    for (std::size_t done = 0; done < statements.size(); done += 4) {
        drop_control_tables();
        for (std::size_t i = 0; i < done; ++i) session().run(statements[i]);
        const auto result = migrate(broker);
        EXPECT_EQ(session().number("SELECT count(*) FROM rowq_migrations"), result.version);
    }
    session().run("DROP TABLE rowq_tables");
    check("rowq migrate && rowq register --claim row-lock");
}

TEST_P(ControlTables, a_migration_gives_up_after_the_lock_timeout) {
    session().run("DELETE FROM rowq_migrations");
    session().run(
        of("BEGIN; LOCK TABLE rowq_migrations", "BEGIN IMMEDIATE",
           "LOCK TABLES rowq_migrations WRITE"));
    check("timeout 9 rowq migrate --lock-timeout 50ms", 1, "lock timeout of 50 ms");
    session().run(of("COMMIT", "COMMIT", "UNLOCK TABLES"));
    check("rowq migrate", 0, "now at version");
}

TEST_P(ControlTables, workers_carry_on_through_a_migration_that_adds) {
    folder.write(
        "rowq.toml",
        "[[limit]]\nconcurrency = 2\n[[schedule]]\nname = 's'\nevery = '1s'\npayload = 'tick'\n"
        "[[subscription]]\nexec = 'rowq step a -- echo $(cat) >>seen'\n");
    const auto expect_a_job_to_run = [&](const std::string& key) {
        check("rowq push x --wait --unique-window 1h --unique-key " + key);
    };
    const auto worker = start("exec rowq work --config rowq.toml 2>log");
    expect_a_job_to_run("before");

    session().run("CREATE TABLE rowq_future (id integer PRIMARY KEY)");
    for (const auto table : detail::sql::control_tables)
        session().run("ALTER TABLE " + std::string(table) + " ADD future integer");
    session().run("INSERT INTO rowq_migrations (schema_version, compatible_since) VALUES (999, 1)");

    expect_a_job_to_run("after");
    EXPECT_TRUE(eventually_says("seen", lines("seen").size() + 2)) << "the schedule goes on";
    worker->signal(SIGTERM);
    EXPECT_EQ(worker->wait().status, 0);
    check("rowq migrate", 0, "999, which is newer");
    const auto restarted = start("exec rowq work --config rowq.toml");
    expect_a_job_to_run("restarted");
}

TEST_P(ControlTables, of_a_newer_version_are_refused_if_they_say_so) {
    session().run(
        "INSERT INTO rowq_migrations (schema_version, compatible_since) VALUES (999, 999)");
    for (const auto& command : {drain, std::string("rowq migrate"), std::string("rowq uninstall")})
        check(command, 1, "upgrade rowq");
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "error control_tables", run("rowq doctor").out);
}

TEST_P(ControlTables, a_registration_with_an_unknown_setting_is_refused) {
    session().run("UPDATE rowq_tables SET job_order = 'future'");
    check(drain, 1, "upgrade rowq");
    check("rowq register --delete && " + drain);
}

TEST_P(ControlTables, uninstall_drops_only_the_tables_of_rowq) {
    const auto own_tables = [&] {
        return session().number(of(
            "SELECT (SELECT count(*) FROM pg_class WHERE relname LIKE 'rowq%') + count(*) FROM pg_proc WHERE proname LIKE 'rowq%'",
            "SELECT count(*) FROM sqlite_master WHERE name LIKE 'rowq%'",
            "SELECT count(*) FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name LIKE 'rowq%'"));
    };
    check(
        "rowq init --table mail" + of(" --with trigger", "", "") +
        " && rowq push --table mail x && rowq push x");
    const auto before = own_tables();
    const auto worker = start("exec rowq work --table mail --queue idle --exec true");
    ASSERT_TRUE(
        eventually([&] { return session().number("SELECT count(*) FROM rowq_workers") == 1; }));
    check("rowq uninstall --discard-jobs", 1, "stop the workers");
    worker->signal(SIGTERM);
    EXPECT_EQ(worker->wait().status, 0);
    check("rowq uninstall --dry-run --json", 0, R"("kept":["mail"],"losing_jobs":["rowq_jobs"])");
    check("rowq uninstall", 1, "--discard-jobs");
    EXPECT_EQ(own_tables(), before);

    check("rowq uninstall --table mail --discard-jobs", 0, "kept mail");
    EXPECT_EQ(own_tables(), 0);
    check("rowq push --table mail y && " + drain + "--table mail", 0, "2 done");
    session().run("CREATE TABLE rowq_jobs (id integer PRIMARY KEY)");
    check("rowq uninstall", 0, "rowq has no tables");
}

TEST_P(ControlTables, uninstall_does_not_drop_a_push_that_commits_while_it_waits) {
    const auto pusher = another_session();
    pusher->run("BEGIN; INSERT INTO rowq_jobs (payload) VALUES ('x')");
    const auto uninstall = start("exec rowq uninstall");
    if (GetParam().server != Server::sqlite) { // SQLite does not show who waits
        const auto waiting = of(
            "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'",
            "",
            "SELECT count(*) FROM information_schema.processlist WHERE db = DATABASE() AND state LIKE 'Waiting for table%'");
        ASSERT_TRUE(eventually([&] { return session().number(waiting) > 0; }));
    }
    pusher->run("COMMIT");
    const auto ended = uninstall->wait();
    EXPECT_NE(ended.err.find("--discard-jobs"), std::string::npos) << ended.out << ended.err;
    check(drain, 0, "1 done");
}

using UninstallOnPostgres = ControlTables;
ROWQ_CASES(UninstallOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(UninstallOnPostgres, drops_all_tables_or_none) {
    session().run("CREATE VIEW report AS SELECT * FROM rowq_history");
    check("rowq uninstall", 1, "rowq_history");
    check("rowq push x && " + drain, 0, "1 done");
}

TEST_P(UninstallOnPostgres, does_not_take_hidden_jobs_for_none) {
    check("rowq push x");
    const auto owner = session().one("SELECT current_database()") + "_owner";
    session().run("CREATE ROLE " + owner);
    for (const auto& table :
         session().column("SELECT tablename FROM pg_tables WHERE tablename LIKE 'rowq%'"))
        session().run("ALTER TABLE " + table + " OWNER TO " + owner);
    session().run("ALTER TABLE rowq_jobs ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY");
    check("rowq --db \"$ROWQ_DB&options=-crole%3D" + owner + "\" uninstall", 1, "--discard-jobs");
    session().run("DROP OWNED BY " + owner + "; DROP ROLE " + owner);
}

TEST_P(ControlTables, a_fifo_worker_and_a_plain_one_do_not_share_a_job) {
    const auto worker = start(
        "seq 2 | rowq push --lines && exec " +
        work("--order queue --exec 'echo $ROWQ_ID >>seen; sleep 1000' 2>log"));
    ASSERT_TRUE(eventually_says("seen", 1));
    EXPECT_TRUE(eventually_logs("registered without FIFO"));
    const auto plain = start("exec " + work("--exec 'echo $ROWQ_ID >>seen'"));
    ASSERT_TRUE(eventually_says("seen", 2));
    EXPECT_EQ(lines("seen"), (std::vector<std::string>{"1", "2"}));
}

using ControlTablesOnPostgres = ControlTables;
ROWQ_CASES(ControlTablesOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(ControlTablesOnPostgres, are_in_the_schema_of_the_job_table) {
    session().run("CREATE SCHEMA first");
    check("rowq init --table first.other --claim advisory");
    const std::string show = "PGOPTIONS=-csearch_path=first,public rowq register --show";
    check(show, 0, "lease");
    check(show + " --table other", 0, "advisory");
}

TEST_P(ControlTablesOnPostgres, work_through_pgbouncer) {
    const char* proxy = std::getenv("ROWQ_TEST_PGBOUNCER");
    ROWQ_SKIP_IF(missing_pgbouncer());
    drop_control_tables();
    const auto db =
        "--db '" + with_database(proxy, session().one("SELECT current_database()")) + "'";
    EXPECT_EQ(successes_of_concurrent(std::vector(4, "rowq init --order queue " + db)), 4);
    check(drain + db);
}

using ControlTablePrivileges = ControlTables;
ROWQ_CASES(ControlTablePrivileges, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(ControlTablePrivileges, are_needed_to_work_but_not_to_push) {
    const bool postgres = GetParam().server == Server::postgres;
    const auto name = session().one(postgres ? "SELECT current_database()" : "SELECT DATABASE()");
    const auto user = "u" + name.substr(name.size() - std::min<std::size_t>(name.size(), 30));
    session().run("CREATE USER " + user + (postgres ? "" : " IDENTIFIED BY 'p'"));
    session().run("GRANT ALL ON rowq_jobs TO " + user);
    session().run(
        (postgres ? "GRANT CREATE ON SCHEMA public TO " : "GRANT ALL ON mine TO ") + user);
    const auto as_user =
        postgres ? "PGOPTIONS=-crole=" + user + " "
                 : "ROWQ_DB='mysql://" + user + ":p" + url().substr(url().find('@')) + "' ";
    check(as_user + "rowq push x");
    check(as_user + drain, 1, "GRANT SELECT");
    check(as_user + "rowq migrate", 1, "rowq migrate --print");
    check(as_user + "rowq init --table mine", 0, "cannot register");
    check(as_user + "rowq init --table mine --order queue", 1, "control tables");
    session().run("GRANT SELECT ON rowq_pauses TO " + user);
    check(as_user + drain, 1, "only some of rowq's control tables");
    const auto report = run(as_user + "rowq doctor").out;
    for (const auto control_table : detail::sql::control_tables) {
        const std::string table(control_table);
        EXPECT_PRED_FORMAT2(testing::IsSubstring, table, report);
        session().run("GRANT SELECT ON " + table + " TO " + user);
    }
    check(as_user + "rowq migrate", 0, "already");
    session().run((postgres ? "DROP OWNED BY " + user + "; " : "") + "DROP USER " + user);
}

using InitFifo = ControlTables;
ROWQ_CASES(InitFifo, without_advisory(cross_section()));

TEST_P(InitFifo, indexes_an_existing_table) {
    const auto settings = " --order queue --claim " + strategy_option();
    check("rowq init" + settings, 1, "--order queue --replace");
    check("rowq register --replace" + settings + " && rowq init" + settings);
    const auto log = check(drain + "--all-queues && " + drain);
    EXPECT_EQ(log.find("INDEX"), std::string::npos) << log;
    check(drain + "--order queue-relaxed", 1, "--order queue-relaxed --replace");
}

TEST_P(InitFifo, makes_plain_workers_keep_strict_order) {
    session().run("DROP TABLE rowq_jobs");
    check("rowq init --order queue --claim " + strategy_option() + " && seq 3 | rowq push --lines");
    const auto log =
        check(work("--drain --workers 3 --exec 'echo $ROWQ_ID >>seen; [ $(wc -l <seen) -gt 2 ]'"));
    EXPECT_EQ(log.find("INDEX"), std::string::npos) << log;
    EXPECT_EQ(lines("seen"), (std::vector<std::string>{"1", "1", "1", "2", "3"}));
}

}} // namespace rowq::test
