// Tests normal use of the CLI on every database and claim strategy.
#include "cli/program_fixture.hpp"
#include "core/storage/db/url.hpp"

#include <algorithm>
#include <sstream>

namespace rowq::test { namespace {

ROWQ_CASES(CliTest, cross_section());

TEST_P(CliTest, work_runs_pushed_jobs) {
    const auto push =
        run("printf 'one\\ntwo\\n\\n' | rowq push --lines && rowq push '' && rowq push 'thr ee'");
    ASSERT_EQ(push.status, 0) << push.err;
    EXPECT_EQ(push.out, "1\n2\n3\n4\n");
    const auto ls = run("rowq ls --payload --json");
    EXPECT_NE(ls.out.find("\"payload\":\"thr ee\""), std::string::npos) << ls.out << ls.err;
    EXPECT_EQ(std::count(ls.out.begin(), ls.out.end(), '\n'), 4);
    const auto before = run("rowq stats --json");
    EXPECT_NE(before.out.find("\"due\":4"), std::string::npos) << before.out << before.err;

    const auto work = run(this->work("--drain --exec '(cat; echo) >>seen'"));
    EXPECT_EQ(work.status, 0) << work.err;
    EXPECT_NE(work.err.find("4 done, 0 dropped, 0 retried, 0 dead"), std::string::npos) << work.err;
    EXPECT_EQ(work.out, "");
    EXPECT_EQ(lines("seen"), (std::vector<std::string>{"one", "two", "", "thr ee"}));
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 0);
}

using CliExtensions = CliTest;

ROWQ_CASES(CliExtensions, cases_of(ClaimStrategy::lease));

TEST_P(CliExtensions, subscriptions_take_custom_sql_and_batch_wait) {
    std::ofstream(folder / "rowq.toml") << R"([[subscription]]
exec = "grep -o '.id.:[0-9]*' | tr -dc 0-9 >>seen"
batch = 10
batch_wait = "20ms"
[subscription.sql]
where = "id > 1"
claim = "SELECT id FROM {due_jobs} j ORDER BY id DESC LIMIT {limit}"
ack = "UPDATE rowq_jobs SET queue = 'archive' WHERE id = {id}"
)";
    const auto worked = run("seq 4 | rowq push --lines && rowq work --config rowq.toml --drain");
    EXPECT_EQ(lines("seen"), std::vector<std::string>{"432"}) << worked.err;
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs WHERE queue = 'archive'"), 3);
    const auto typo = run("echo 'akc = 1' >>rowq.toml; rowq work --config rowq.toml --drain");
    EXPECT_NE(typo.err.find("\"akc\" of subscription.sql"), std::string::npos) << typo.err;
    EXPECT_EQ(run("rowq work --exec true --batch-wait 1s --drain").status, 2);
}

TEST_P(CliExtensions, connection_options_apply_to_every_command) {
    std::string options = " --on-connect 'SELECT 1' ";
    const auto password = detail::db::parts_of(run("printenv ROWQ_DB").out).password;
    if (!password.empty())
        options += "--db \"$(printenv ROWQ_DB | sed s/" + password +
                   "/expired/)\" --password-command 'echo " + password + "' ";
    for (const std::string command :
         {"init", "migrate", "push x", "ls", "stats", "work --drain --exec true"}) {
        const auto good = run("rowq" + options + command);
        EXPECT_EQ(good.status, 0) << command << good.err;
        const auto bad = run("rowq " + command + options + "--on-connect nonsense");
        EXPECT_NE(bad.err.find("on-connect hook failed"), std::string::npos) << command << bad.err;
    }
    const auto failed = run("rowq ls --password-command 'echo secret; exit 3'");
    const char* const why = GetParam().server == Server::sqlite ? "no passwords" : "status 3";
    EXPECT_NE(failed.err.find(why), std::string::npos) << failed.err;
    EXPECT_EQ(failed.err.find("secret"), std::string::npos);
}

TEST_P(CliTest, commands_get_job_metadata_in_the_environment) {
    static_cast<void>(run("rowq push --queue g --header to=ada --header 'a b=c\"d' x"));
    const auto work = run(this->work(
        "--drain --queue g --exec 'echo \"$ROWQ_ID $ROWQ_ATTEMPT $ROWQ_QUEUE $ROWQ_HEADERS\" >seen'"));
    EXPECT_EQ(work.status, 0) << work.err;
    ASSERT_EQ(lines("seen").size(), 1U);
    const std::string line = lines("seen")[0];
    EXPECT_TRUE(line.starts_with("1 1 g {")) << line;
    EXPECT_NE(line.find("\"to\""), std::string::npos) << line;
    EXPECT_NE(line.find(R"(c\"d)"), std::string::npos) << line;
}

TEST_P(CliTest, batches_are_lines_of_json) {
    static_cast<void>(run("printf 'a \"b\"\\nc\\n' | rowq push --lines --queue g"));
    const auto work = run(
        this->work("--drain --queue g --batch 5 --exec 'echo $ROWQ_JOBS rows >>seen; cat >>seen'"));
    EXPECT_EQ(work.status, 0) << work.err;
    EXPECT_NE(work.err.find("2 done"), std::string::npos) << work.err;
    EXPECT_EQ(
        lines("seen"),
        (std::vector<std::string>{
            "2 rows", R"({"id":1,"attempt":1,"queue":"g","headers":{},"payload":"a \"b\""})",
            R"({"id":2,"attempt":1,"queue":"g","headers":{},"payload":"c"})"}));
}

TEST_P(CliTest, config_file_defines_routes_and_subscriptions) {
    folder.write(
        "rowq.toml", "[[route]]\nprefix = 'mail.'\ntable = 'rowq_jobs'\n"
                     "[[subscription]]\nroute = 'mail.welcome'\nexec = 'cat >>welcome'\n"
                     "[[subscription]]\nqueue = 'images'\nworkers = 2\nexec = 'cat >>images'\n"
                     "max_attempts = 3\ndead_letter = 'failed'\npoll_interval = '50ms'\n");
    static_cast<void>(run("rowq push --config rowq.toml --route mail.welcome ada"));
    static_cast<void>(run("rowq push --queue images moon"));
    const auto work = run("rowq work --config rowq.toml --drain");
    EXPECT_EQ(work.status, 0) << work.err;
    EXPECT_NE(work.err.find("2 done"), std::string::npos) << work.err;
    EXPECT_EQ(lines("welcome"), (std::vector<std::string>{"ada"}));
    EXPECT_EQ(lines("images"), (std::vector<std::string>{"moon"}));
}

using CliStrictOrder = CliTest;
ROWQ_CASES(CliStrictOrder, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(CliStrictOrder, comes_from_options_and_from_the_file) {
    session().run("CREATE TABLE t (id INTEGER PRIMARY KEY, k TEXT NOT NULL, p INTEGER, body TEXT)");
    const auto order = [&](const std::string& toml, const std::string& options) {
        session().run("INSERT INTO t VALUES (1, 'default', 9, 'a'), (2, 'default', 0, 'b')");
        std::ofstream(folder / "t.toml")
            << "[[table]]\nname = 't'\nid = 'id'\npriority = 'p'\npayload = 'body'\n"
            << toml;
        const auto ended = run("rowq work --config t.toml --drain " + options);
        return ended.status == 0 ? ended.out : ended.err;
    };
    const std::string exec = "--table t --exec cat ";
    EXPECT_EQ(order("queue = 'k'", exec + "--order queue-relaxed"), "ba");
    EXPECT_EQ(order("queue = 'k'", exec + "--order queue"), "ab");
    EXPECT_EQ(order("queue = 'k'\norder = 'queue-skip-dead'", exec + "--all-queues"), "ab");
    EXPECT_EQ(order("partition_key = 'k'", exec + "--order key"), "ab");
    const std::string by_key = "partition_key = 'k'\n[[subscription]]\ntable = 't'\nexec = 'cat'\n";
    EXPECT_EQ(order(by_key + "order = 'key'", ""), "ab");
    EXPECT_NE(order(by_key + "order = 'x'", "").find("must be none"), std::string::npos);
}

TEST_P(CliTest, all_queues_keeps_each_queue_in_order) {
    for (const char* group : {"a", "b"})
        static_cast<void>(
            run(std::string("printf '1\\n2\\n3\\n' | rowq push --lines --queue ") + group));
    const auto work = run(this->work(
        "--drain --all-queues --order queue --workers 4 --exec 'read n; echo $n >>seen.$ROWQ_QUEUE'"));
    if (GetParam().strategy == ClaimStrategy::advisory) {
        EXPECT_EQ(work.status, 2);
        EXPECT_NE(
            work.err.find("--order: a lock key and order by queue exclude each other"),
            std::string::npos)
            << work.err;
        return;
    }
    EXPECT_EQ(work.status, 0) << work.err;
    for (const char* group : {"seen.a", "seen.b"})
        EXPECT_EQ(lines(group), (std::vector<std::string>{"1", "2", "3"})) << group;
    EXPECT_EQ(run(this->work("--all-queues --queue a --exec true")).status, 2);
}

TEST_P(CliTest, exit_codes_are_outcomes) {
    static_cast<void>(run("printf '0\\n65\\n75\\n3\\nkill\\n' | rowq push --lines"));
    const auto work = run(this->work(
        "--drain --max-attempts 1 --dead-letter failed --exec 'read code; echo $code >>seen; "
        "if [ $code = kill ]; then kill -9 $$; fi; exit $code'"));
    EXPECT_EQ(work.status, 0) << work.err;
    EXPECT_NE(work.err.find("1 done, 0 dropped, 0 retried, 4 dead"), std::string::npos) << work.err;
    EXPECT_NE(work.err.find("exit status 3"), std::string::npos) << work.err;
    EXPECT_NE(work.err.find("killed by signal 9"), std::string::npos) << work.err;
    EXPECT_EQ(lines("seen").size(), 5U);
    EXPECT_EQ(
        session().column("SELECT payload FROM rowq_jobs WHERE queue = 'failed' ORDER BY id"),
        (std::vector<std::string>{"65", "75", "3", "kill"}));
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 4);
    static_cast<void>(run("rowq push alive"));
    const auto dead = run("rowq ls --queue failed --json --payload");
    EXPECT_EQ(std::count(dead.out.begin(), dead.out.end(), '\n'), 4) << dead.out << dead.err;
    EXPECT_EQ(dead.out.find("alive"), std::string::npos) << dead.out;
    EXPECT_NE(
        dead.out.find(R"("payload":"kill","queue":"failed","state":"due")"), std::string::npos)
        << dead.out;
}

TEST_P(CliTest, events_are_json_lines_whatever_the_commands_write) {
    static_cast<void>(run("rowq push --quiet x"));
    const auto work = run(this->work("--drain --json --exec 'echo noise'"));
    EXPECT_EQ(work.status, 0) << work.err;
    std::istringstream out(work.out);
    for (std::string line; std::getline(out, line);)
        EXPECT_TRUE(line.starts_with("{") && line.ends_with("}")) << line;
    EXPECT_NE(work.out.find("\"event\":\"settled\""), std::string::npos) << work.out;
    EXPECT_NE(work.err.find("noise"), std::string::npos) << work.err;
}

TEST_P(CliTest, a_stop_lets_commands_finish_and_leaves_the_rest) {
    static_cast<void>(run("printf '1\\n2\\n3\\n' | rowq push --quiet --lines"));
    const auto worker = start(
        "exec " +
        work(
            "--verbose --exec 'echo $ROWQ_ID >>seen; until [ -e go ]; do sleep 0.01; done' 2>log"));
    ASSERT_TRUE(eventually_says("seen", 1));
    worker->signal(SIGTERM);
    ASSERT_TRUE(eventually_logs("stopping"));
    std::ofstream(folder / "go") << "go";
    const auto ended = worker->wait();
    EXPECT_EQ(ended.status, 0) << ended.err;
    EXPECT_EQ(lines("seen").size(), 1U);
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 2);
    EXPECT_EQ(session().number("SELECT max(attempt) FROM rowq_jobs"), 1);
}

TEST_P(CliTest, commands_that_outlast_the_grace_period_are_ended_and_their_rows_return) {
    static_cast<void>(run("rowq push --quiet x"));
    const auto worker =
        start("exec " + work("--grace 100ms --exec 'echo $$ >>seen; exec sleep 1000'"));
    ASSERT_TRUE(eventually_says("seen", 1));
    worker->signal(SIGTERM);
    const auto ended = worker->wait();
    EXPECT_EQ(ended.status, 0) << ended.err;
    EXPECT_NE(kill(static_cast<pid_t>(std::stol(lines("seen")[0])), 0), 0) << "it still runs";
    EXPECT_NE(ended.err.find("interrupted by shutdown"), std::string::npos)
        << "its row went back first: " << ended.err;
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 1);
}

TEST_P(CliTest, a_time_out_ends_a_command_and_all_it_started) {
    static_cast<void>(run("rowq push --quiet x"));
    const auto work = run(this->work(
        "--drain --timeout 2s --max-attempts 1 --dead-letter failed --exec 'sleep 1000 & echo $! >seen; "
        "trap : TERM; wait'"));
    EXPECT_EQ(work.status, 0) << work.err;
    EXPECT_NE(work.err.find("timed out after 2000 ms"), std::string::npos) << work.err;
    ASSERT_EQ(lines("seen").size(), 1U);
    expect_eventually_gone("seen");
}

TEST_P(CliTest, commands_end_with_a_killed_worker) {
    static_cast<void>(run("rowq push --quiet x"));
    const auto worker =
        start("exec " + work("--exec 'sleep 1000 & echo $! >>seen; echo $$ >>seen; wait'"));
    ASSERT_TRUE(eventually_says("seen", 2));
    worker->signal(SIGKILL);
    EXPECT_EQ(worker->wait().status, 128 + SIGKILL);
    expect_eventually_gone("seen");
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 1);
}

// coreutils' timeout makes a process group of its own.
TEST_P(CliTest, commands_that_made_process_groups_end_like_all_others) {
    static_cast<void>(run("rowq push --quiet x"));
    const std::string command = "timeout 1000 sh -c \"echo \\$\\$ >>seen; sleep 1000\"; true";
    const auto limited = run(this->work(
        "--drain --timeout 2s --max-attempts 1 --dead-letter failed --exec '" + command + "'"));
    EXPECT_NE(limited.err.find("timed out after 2000 ms"), std::string::npos) << limited.err;
    static_cast<void>(run("rowq push --quiet x"));
    const auto worker = start("exec " + work("--exec '" + command + "'"));
    ASSERT_TRUE(eventually_says("seen", 2));
    worker->signal(SIGKILL);
    EXPECT_EQ(worker->wait().status, 128 + SIGKILL);
    expect_eventually_gone("seen");
}

TEST_P(CliTest, a_standard_error_that_cannot_be_written_stops_nothing) {
    static_cast<void>(run("printf '1\\n2\\n' | rowq push --quiet --lines"));
    EXPECT_EQ(run(work("--drain --exec 'echo drop >$ROWQ_OUTCOME' 2>/dev/full")).status, 0);
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 0);
    EXPECT_EQ(run(work("--drain --exec true 2>&-")).status, 0);
    EXPECT_EQ(run("rowq ls --db nonsense 2>&-").status, 1);
    EXPECT_EQ(run("rowq ls --colour 2>/dev/full").status, 2);
}

TEST_P(CliTest, control_characters_in_names_are_not_printed) {
    static_cast<void>(run("rowq push --quiet --queue \"$(printf 'a\\nforged\\033[2J')\" x"));
    for (const std::string command : {"rowq ls", "rowq stats"}) {
        const auto ended = run(command);
        EXPECT_EQ(std::count(ended.out.begin(), ended.out.end(), '\n'), 2) << ended.out;
        EXPECT_EQ(ended.out.find('\033'), std::string::npos) << ended.out;
    }
}

TEST_P(CliTest, init_trigger_wakes_workers_on_plain_inserts) {
    const std::string init = "exec rowq init --with trigger --claim " + strategy_option();
    if (GetParam().server != Server::postgres) {
        const auto refused = run(init);
        EXPECT_EQ(refused.status, 2);
        EXPECT_NE(refused.err.find("PostgreSQL's NOTIFY"), std::string::npos) << refused.err;
        return;
    }
    std::vector<std::unique_ptr<Program>> all;
    for (int i = 0; i < 8; ++i) all.push_back(start(init));
    for (const auto& each : all) {
        const auto ended = each->wait();
        EXPECT_EQ(ended.status, 0) << ended.err;
    }
    const auto work =
        start("exec rowq work --poll-interval 1h" + key() + "--exec 'cat >>seen; echo >>seen'");
    // A worker listens before it sends a heartbeat.
    ASSERT_TRUE(
        eventually([&] { return session().number("SELECT count(*) FROM rowq_workers") > 0; }));
    session().run(
        "INSERT INTO rowq_jobs(queue, payload) SELECT 'other' || i, '' FROM generate_series(1, 200) AS i;"
        "INSERT INTO rowq_jobs(queue, payload) VALUES (repeat('x', 9000), ''), ('default', 'plain')");
    EXPECT_TRUE(eventually([&] { return lines("seen") == std::vector<std::string>{"plain"}; }));
}

TEST_P(CliTest, init_is_idempotent_and_safe_to_run_concurrently) {
    session().run("DROP TABLE rowq_jobs");
    std::vector<std::unique_ptr<Program>> all;
    for (int i = 0; i < 8; ++i) all.push_back(start("exec rowq init --claim " + strategy_option()));
    for (const auto& each : all) {
        const auto ended = each->wait();
        EXPECT_EQ(ended.status, 0) << ended.err;
    }
    EXPECT_EQ(run("rowq push x").status, 0);
    const auto print = run("rowq init --print --claim " + strategy_option());
    EXPECT_EQ(print.status, 0) << print.err;
    EXPECT_TRUE(print.out.starts_with(
        GetParam().server == Server::postgres ? "DO " : "CREATE TABLE IF NOT EXISTS"))
        << print.out;
}

TEST_P(CliTest, large_payloads_reach_commands_whether_they_read_them_or_not) {
    static_cast<void>(
        run("head -c 3000000 /dev/zero | tr '\\0' x | rowq push --quiet; rowq push --quiet y"));
    static_cast<void>(run(work("--drain --exec 'wc -c >>seen'")));
    EXPECT_EQ(lines("seen"), (std::vector<std::string>{"3000000", "1"}));
    static_cast<void>(run("head -c 3000000 /dev/zero | tr '\\0' x | rowq push --quiet"));
    EXPECT_EQ(run(work("--drain --exec true")).status, 0);
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 0);
}

using OtherProcesses = CliTest;
ROWQ_CASES(OtherProcesses, cases_where([](const Case& c) {
               return c.server == Server::postgres || c.server == Server::sqlite;
           }));

TEST_P(OtherProcesses, are_notified_of_a_push_without_polling) {
    const auto worker =
        start("exec rowq work --poll-interval 1h" + key() + "--verbose --exec 'echo >>seen' 2>log");
    ASSERT_TRUE(eventually_logs("idle"));
    for (std::size_t i = 1; i <= 3; ++i) {
        static_cast<void>(run("rowq push --quiet x"));
        ASSERT_TRUE(eventually_says("seen", i));
    }
}

using FirstProcess = CliTest;
ROWQ_CASES(FirstProcess, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

// The worker runs as PID 1, as in a container: it inherits orphans and has no default signal
// actions.
TEST_P(FirstProcess, reaps_orphans_and_heeds_every_signal) {
    const bool may = run("unshare --pid --fork --mount-proc true").status == 0;
    ROWQ_SKIP_IF(
        may ? std::nullopt : std::optional<std::string>("the user may not make a namespace"));
    static_cast<void>(run("rowq push --quiet x"));
    const auto worker = start(
        "exec unshare --pid --fork --mount-proc --kill-child " +
        work("--grace 1h --exec '(sleep 0.1 & echo $! >orphan); "
             "while kill -0 $(cat orphan); do sleep 0.05; done; echo >>seen; exec sleep 1000'"));
    ASSERT_TRUE(eventually_says("seen", 1)) << "a process that nobody reaps";
    const std::string of_it = " -P " + std::to_string(worker->pid());
    EXPECT_EQ(run("pkill -TERM" + of_it).status, 0);
    // A second signal ends the worker without waiting for the grace period.
    EXPECT_EQ(run("pkill -INT" + of_it).status, 0);
    static_cast<void>(worker->wait());
}

}} // namespace rowq::test
