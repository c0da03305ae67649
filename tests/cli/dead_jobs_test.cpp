// Tests how the CLI records, shows, redrives and purges failed jobs.
#include "cli/program_fixture.hpp"

#include <nlohmann/json.hpp>

#include <sstream>

namespace rowq::test { namespace {

class DeadJobs : public CliTest {
protected:
    std::string output(const std::string& command) const {
        const auto ended = run(command);
        EXPECT_EQ(ended.status, 0) << command << ": " << ended.err;
        return ended.out;
    }
    [[nodiscard]] nlohmann::json object(const std::string& command) const {
        return nlohmann::json::parse(output(command + " --json"));
    }
    // Returns "id:state:attempt " for each job that the command prints.
    [[nodiscard]] std::string listed(const std::string& command) const {
        std::istringstream printed(output(command + " --json"));
        std::string text;
        for (std::string line; std::getline(printed, line);) {
            auto job = nlohmann::json::parse(line);
            text +=
                job["id"].dump() + ":" + job.value("state", "") + ":" + job["attempt"].dump() + " ";
        }
        return text;
    }
};
ROWQ_CASES(DeadJobs, cases_of(ClaimStrategy::lease));

TEST_P(DeadJobs, are_grouped_by_a_cause_that_is_deep_in_long_output) {
    folder.write("job.sh", R"(exec >&2; seq 2000; echo "java.io.IOException: no /srv/$ROWQ_ID.pdf"
        seq -f '    at A.b(A.java:%g)' 500; exit 1)");
    output("seq 3 | rowq push --lines --kind a; rowq push x");
    output(work("--drain --max-attempts 1 --exec 'sh job.sh' 2>log"));
    for (const std::string command : {"rowq errors", "rowq ls"})
        EXPECT_NE(
            output(command).find("  java.io.IOException: no /srv/4.pdf\n"), std::string::npos);
    EXPECT_NE(output("rowq stats").find("(none)"), std::string::npos);
    const auto group = object("rowq errors --kind a");
    EXPECT_EQ(group.at("dead"), 3);
    const auto filter = " --fingerprint " + group.value("fingerprint", "");
    EXPECT_EQ(output("rowq redrive --limit 1" + filter), "1 moved\n");
    EXPECT_EQ(output("rowq delete" + filter), "2 deleted\n");
    EXPECT_EQ(listed("rowq ls"), "1:due:1 4:dead:1 ");
    EXPECT_EQ(run("rowq delete --fingerprint 12").status, 2);
}

TEST_P(DeadJobs, of_a_group_with_several_messages_are_chosen_by_message) {
    output(R"(printf "StripeError: '%s' for cus_00%s\n" card_declined 1001 rate_limit 1002 \
        card_declined 1003 expired 1004 | rowq push --lines)");
    output(work("--drain --max-attempts 1 --exec 'cat >&2; exit 1' 2>log"));
    const auto group = object("rowq errors").value("fingerprint", "");
    for (const std::string command : {"delete", "redrive"}) {
        const auto refused = run("rowq " + command + " --fingerprint " + group);
        EXPECT_EQ(refused.status, 2);
        EXPECT_NE(refused.err.find("2  StripeError: 'card_declined'"), std::string::npos);
        EXPECT_NE(refused.err.find("1  StripeError: 'rate_limit'"), std::string::npos);
    }
    std::string chosen;
    const auto variants = object("rowq errors --fingerprint " + group).at("variants");
    for (const auto& variant : variants) {
        if (variant.value("summary", "").find("rate_limit") == std::string::npos)
            chosen += (chosen.empty() ? "" : ",") + variant.value("fingerprint", "");
    }
    EXPECT_EQ(output("rowq delete --dry-run --all --fingerprint " + group), "4 would be deleted\n");
    EXPECT_EQ(output("rowq delete --fingerprint " + chosen), "3 deleted\n");
    EXPECT_EQ(listed("rowq ls"), "2:dead:1 ");
}

TEST_P(DeadJobs, with_long_codes_are_variants_too) {
    output("printf 'TwilioError: %s\\n' 21211 20429 21211 | rowq push --lines");
    output(work("--drain --max-attempts 1 --exec 'cat >&2; exit 1' 2>log"));
    const auto group = object("rowq errors").value("fingerprint", "");
    const auto first = object("rowq errors --fingerprint " + group).at("variants").at(0);
    EXPECT_EQ(output("rowq delete --fingerprint " + first.value("fingerprint", "")), "2 deleted\n");
}

TEST_P(DeadJobs, are_not_erased_in_silence_while_a_copy_of_the_text_remains) {
    output("rowq push ada@example.org; rowq push bob; rowq push --result carl; rowq push dora");
    output(work(R"(--drain --max-attempts 1 --exec 'case $ROWQ_ID in
        2) rowq step friend -- echo ADA@example.org >/dev/null; exit 1 ;;
        3) echo ada@example.org ;; *) exit 1 ;; esac' 2>log)"));
    output("rowq signal 4 friend ada@example.org; rowq event joined:ada@example.org;"
           "rowq schedule add greeting --every 1h ada@example.org");
    const auto ended = run("rowq erase --search ada@example.org");
    EXPECT_EQ(ended.status, 1);
    for (const char* line :
         {"job 1 erased", "job 2 skipped", "job 3 skipped", "job 4 skipped",
          "event joined:ada@example.org", "schedule greeting"})
        EXPECT_NE(ended.out.find(line), std::string::npos) << line << " in " << ended.out;
}

TEST_P(DeadJobs, are_listed_shown_and_redriven_without_options) {
    output("rowq push --queue mail x");
    const auto ended = run(work(
        R"(--queue mail --drain --backoff 0s..0s --max-attempts 2 --exec 'printf "a\0\377\033\302\233b\n" >&2; exit 75')"));
    EXPECT_NE(ended.err.find("\377\033"), std::string::npos) << ended.err;
    EXPECT_EQ(listed("rowq ls --state dead"), "1:dead:2 ");
    EXPECT_EQ(listed("rowq ls --queue other"), "");
    EXPECT_EQ(object("rowq ls").at("last_error"), "exit status 75: a????b");
    EXPECT_EQ(object("rowq stats").at("dead"), 1);
    session().run("UPDATE rowq_jobs SET payload = 'x\033[2J'");
    EXPECT_NE(output("rowq show 1").find("x?[2J"), std::string::npos);
    for (const std::string id : {"2", "1x"})
        EXPECT_NE(run("rowq show " + id).err.find("no job"), std::string::npos);
    EXPECT_EQ(output("rowq redrive --queue other; rowq redrive --all"), "0 moved\n1 moved\n");
    EXPECT_EQ(listed("rowq show 1"), "1:due:1 ");
    const auto job = object("rowq show 1");
    EXPECT_EQ(job.at("errors").size(), 2U);
    EXPECT_EQ(job.at("columns").at("queue"), "mail");
}

TEST_P(DeadJobs, init_keeps_done_jobs_if_asked) {
    EXPECT_EQ(run("rowq init --with done-jobs").status, 1)
        << "the table exists without processed_at";
    output("rowq init --table kept --with done-jobs; rowq push --table kept x");
    const auto ended = run(work("--table kept --drain --exec true"));
    EXPECT_EQ(ended.err.find("INDEX"), std::string::npos) << ended.err;
    EXPECT_EQ(listed("rowq ls --table kept"), "1:done:1 ");
    EXPECT_EQ(output("rowq delete --table kept --older-than 0s"), "1 deleted\n");
}

TEST_P(DeadJobs, a_table_from_an_earlier_init_still_works) {
    session().run("CREATE TABLE earlier AS SELECT id, queue, priority, retry_after, attempt, "
                  "locked_until, headers, payload, created_at FROM rowq_jobs");
    session().run(
        GetParam().server == Server::postgres ? "ALTER TABLE earlier ADD PRIMARY KEY (id)"
                                              : "CREATE UNIQUE INDEX earlier_id ON earlier (id)");
    output("rowq --table earlier stats && rowq --table earlier init");
    output(work("--table earlier --drain --exec true"));
}

TEST_P(DeadJobs, commands_respect_the_roles_of_an_existing_table) {
    session().run("CREATE TABLE tasks (id integer PRIMARY KEY, status varchar(9), started bigint,"
                  " tries integer, mine integer, queue varchar(9), due bigint,"
                  " made bigint DEFAULT 1000, payload text)");
    session().run(
        "INSERT INTO tasks (id, status, started, tries, mine) VALUES"
        " (1, 'new', NULL, 0, 1), (2, 'busy', 4000000000, 1, 1), (3, 'busy', 5, 1, 1),"
        " (4, 'ok', NULL, 1, 1), (5, 'ok', 4000000000, 1, 1), (6, 'bad', 4000000000, 2, 1),"
        " (7, 'bad', 5, 2, 1), (8, 'paused', 5, 0, 1), (9, 'bad', 5, 2, 0),"
        " (10, 'ok', 5, 1, 0)");
    folder.write("tasks.toml", R"([[table]]
name = "tasks"
id = "id"
queue = "queue"
null_queue = "default"
status = { column = "status", pending = "new", running = "busy", done = "ok", dead = "bad" }
locked_at = { column = "started", format = "epoch_seconds" }
due_at = { column = "due", format = "epoch_milliseconds" }
created_at = { column = "made", format = "epoch_seconds" }
attempt = { column = "tries", from = 0 }
where = "mine = 1"
order_by = "id"
payload = "payload"
)");
    const std::string tasks = "rowq --config tasks.toml --table tasks ";
    EXPECT_EQ(
        listed(tasks + "ls --queue default"),
        "1:due:1 2:running:1 3:due:2 4:done:1 5:done:1 6:dead:2 7:dead:2 8:other:1 ");
    auto stats = object(tasks + "stats");
    EXPECT_GT(stats.at("oldest_due_seconds"), 1e9);
    for (const char* key : {"oldest_due_seconds", "paused", "workers"}) stats.erase(key);
    EXPECT_EQ(
        stats.dump(),
        R"({"cancelled":0,"dead":2,"deferred":0,"done":2,"due":2,"expired":0,"queue":"default","retrying":0,"running":1,"scheduled":0,"waiting":0})");
    EXPECT_EQ(output(tasks + "delete --older-than 1h"), "1 deleted\n");
    EXPECT_EQ(output(tasks + "delete --older-than 1h --state dead"), "1 deleted\n");
    EXPECT_EQ(output(tasks + "redrive --queue default"), "1 moved\n");
    EXPECT_EQ(listed(tasks + "ls"), "1:due:1 2:running:1 3:due:2 5:done:1 6:due:1 8:other:1 ");
    EXPECT_EQ(run(tasks + "show 9").status, 1);
    session().run("ALTER TABLE tasks DROP COLUMN made");
    for (const char* command : {"ls", "stats", "show 1", "redrive --all", "delete --older-than 1h"})
        EXPECT_NE(
            run(tasks + command).err.find("\"made\" for the role created_at"), std::string::npos);
}

using RecordedStderr = DeadJobs;
ROWQ_CASES(RecordedStderr, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(RecordedStderr, is_the_tail_and_does_not_wait_for_background_processes) {
    output("rowq push x");
    folder.write(
        "job.sh", "(until [ -e go ] || [ ! -e job.sh ]; do sleep 0.02; done; echo late >&2) &\n"
                  "head -c 10000000 /dev/zero >&2; echo end >&2; exit 3");
    const auto worker = start("exec " + work("--max-attempts 1 --exec 'sh job.sh' 2>log"));
    ASSERT_TRUE(eventually([&] { return listed("rowq ls") == "1:dead:1 "; }));
    const auto message = object("rowq show 1").value("last_error", "");
    EXPECT_TRUE(message.starts_with("exit status 3: ?") && message.ends_with("?end")) << message;
    folder.write("go", "");
    EXPECT_TRUE(eventually_logs("late"));
    EXPECT_EQ(run("tr -dc '\\0' <log | wc -c").out, "10000000\n");
}

TEST_P(RecordedStderr, that_nobody_reads_does_not_prevent_the_timeout) {
    output("rowq push x; mkfifo unread");
    const auto worker = start(
        "exec " + work("--quiet --max-attempts 1 --timeout 300ms --exec 'yes >&2' 2<>unread"));
    ASSERT_TRUE(eventually([&] { return listed("rowq ls") == "1:dead:1 "; }));
    EXPECT_TRUE(object("rowq ls").value("last_error", "").starts_with("timed out after 300 ms"));
}

}} // namespace rowq::test
