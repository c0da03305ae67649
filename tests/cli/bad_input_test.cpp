// Invalid input makes the CLI print a one-line error and exit with the right status, losing no job.
#include "cli/program.hpp"
#include "support/databases.hpp"
#include "support/required.hpp"
#include "support/small_disk.hpp"
#include "support/sqlite_files.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <set>
#include <sstream>

namespace rowq::test { namespace {

class BadInput : public testing::TestWithParam<Server> {
protected:
    void SetUp() override {
        ROWQ_SKIP_IF(missing(GetParam()));
        database_ = make_database(GetParam());
        ASSERT_EQ(run("rowq init && rowq push --quiet kept").status, 0);
    }
    void TearDown() override {
        if (!database_) return;
        EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs WHERE payload = 'kept'"), 1);
        EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), rows_);
    }

    [[nodiscard]] Ended run(const std::string& command_line) {
        Program program(command_line, {"ROWQ_DB=" + database_->url()}, folder.path().string());
        return program.wait();
    }
    // Expects exit code `status` and a single line on stderr that contains `text`.
    void refused(const std::string& command_line, int status, const std::string& text) {
        const auto ended = run(command_line);
        EXPECT_EQ(ended.status, status) << command_line << "\n" << ended.err;
        EXPECT_NE(ended.err.find(text), std::string::npos) << command_line << "\n" << ended.err;
        EXPECT_TRUE(ended.err.starts_with("rowq: ")) << ended.err;
        EXPECT_EQ(std::count(ended.err.begin(), ended.err.end(), '\n'), 1) << ended.err;
        EXPECT_EQ(ended.out, "") << command_line;
    }
    [[nodiscard]] Session& session() { return database_->session(); }

    TemporaryFolder folder;
    int rows_ = 1; // row count that TearDown() expects

private:
    std::unique_ptr<TestDatabase> database_;
};

INSTANTIATE_TEST_SUITE_P(Servers, BadInput, testing::ValuesIn(all_servers()), [](const auto& each) {
    return std::string(to_string(each.param));
});

TEST_P(BadInput, typical_mistakes_get_a_hint_and_the_usage_of_their_command) {
    for (const auto& [mistake, hint] : std::vector<std::pair<std::string, std::string>>{
             {"list", "did you mean ls?"},
             {"psuh x", "did you mean push?"},
             {"enqueue x", "did you mean push?"},
             {"schedule list", "did you mean ls?"},
             {"schedule", "one of the commands add, ls"},
             {"work ./s.sh", "--exec 'COMMAND'"},
             {"work --exec true --concurrency 4", "did you mean --workers?"},
             {"work --exec true --max_attempts=3", "did you mean --max-attempts?"},
             {"ls --status dead", "did you mean --state?"},
             {"push emails hello", "--queue NAME, and quote each value"},
             {"push emails hello", "usage: rowq push [OPTIONS] [PAYLOAD]"},
             {"help push", "did you mean --help?"},
             {"limit --queue emails 5", "--concurrency N"},
             {"schedule add x '* * * * *' hi", "--cron 'EXPRESSION'"},
             {"ui --port 80", "did you mean --listen?"},
             {"stop", "did you mean pause?"},
             {"ls password=secret", "unexpected argument of the form NAME=VALUE"},
             {"pause emails", "write --queue emails"},
             {"stats postgresql://me:secret@host", "name the database with --db"},
             {"show", R"(see "rowq show --help")"}})
        refused("rowq " + mistake, 2, hint);
}

TEST_P(BadInput, a_queue_that_nobody_uses_is_reported) {
    const auto warning = [&](const std::string& queue) {
        return run("rowq work --exec true --drain --queue " + queue).err;
    };
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "did you mean default?", warning("defualt"));
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "--queue takes one name", warning("default,b"));
}

TEST_P(BadInput, the_short_flag_that_other_queues_use_for_a_queue) {
    for (const std::string command :
         {"push -q emails", "-q push emails", "push -qemails", "push -vq emails", "work -q emails",
          "schedule add nightly --cron @daily -q emails"})
        refused("echo JOB | rowq " + command, 2, "write --queue NAME");
}

TEST_P(BadInput, connection_urls) {
    for (const std::string command :
         {"push x", "work --exec true", "ls", "stats", "redrive --all --from a --to b"}) {
        refused("rowq " + command + " --db nonsense", 1, "unrecognized connection URL");
        refused("rowq " + command + " --db ''", 2, "--db: the value is empty");
        refused("rowq " + command + " --db sqlite:nowhere/file.db", 1, "nowhere/file.db");
        refused("rowq " + command + " --db sqlite:no.db", 1, "no.db");
        refused(
            "rowq " + command + " --db mysql://u:secret@h/d", 1,
            ROWQ_WITH_MYSQL != 0 ? "cannot connect" : "no driver for MySQL");
    }
    refused("rowq ls --db sqlite:absent.db", 1, "create it with \"rowq init\"");
    refused("rowq init --db sqlite:nowhere/file.db", 1, "nowhere/file.db");
    refused("rowq ls --db 'postgresql://u:secret@127.0.0.1:1/d'", 1, "127.0.0.1");
    EXPECT_EQ(
        run("rowq ls --db 'postgresql://u:secret@127.0.0.1:1/d'").err.find("secret"),
        std::string::npos);
    refused("rowq ls --db 'postgresql://h/d?no_such_option=1'", 1, "no_such_option");
    for (const std::string misplaced :
         {"'postgresql://u:secret@h/d'", "ls 'postgresql://u:secret@h/d'",
          "ls --db 'postgresql://h/d?pasword=secret'"})
        EXPECT_EQ(run("rowq " + misplaced).err.find("secret"), std::string::npos) << misplaced;
}

TEST_P(BadInput, missing_tables) {
    for (const std::string command :
         {"push x", "work --exec true", "ls", "stats", "redrive --all --from a --to b"}) {
        refused("rowq " + command + " --table nothing", 1, "rowq init");
        refused("rowq " + command + " --table nothing", 1, "nothing");
    }
    refused("rowq ls --table a.b.c", 1, "a.b.c");
    refused("rowq ls --table ''", 2, "--table");
    refused("rowq ls --table " + std::string(300, 'x'), 1, "xxx");
}

TEST_P(BadInput, incompatible_tables) {
    session().run("CREATE TABLE other (id INTEGER PRIMARY KEY, queue varchar(99))");
    for (const std::string command :
         {"push x", "work --exec true", "ls", "stats", "redrive --all --from a --to b"})
        refused("rowq " + command + " --table other", 1, "other");
    const std::string time = of(GetParam(), "boolean", "BLOB", "boolean");
    session().run(
        "CREATE TABLE wrong (id INTEGER PRIMARY KEY, queue varchar(99), priority INTEGER, retry_after " +
        time + ", attempt INTEGER, headers TEXT, payload TEXT)");
    refused("rowq work --exec true --table wrong", 1, "retry_after");
    refused("rowq init --table other", 1, "column");
    refused("rowq init --claim row-lock", 1, "lease strategy");
    refused("rowq work --exec true --lock-key '{id}'", 2, "lease strategy");
}

TEST_P(BadInput, configuration_files) {
    refused("rowq ls --config nothing.toml", 1, "nothing.toml");
    folder.write("broken.toml", "[[table]]\nname = \"x\nid");
    refused("rowq ls --config broken.toml", 1, "broken.toml:2");
    folder.write("empty.toml", "");
    refused("rowq ls --config empty.toml", 1, "the file is empty");
    folder.write("other.toml", "[[table]]\nname = \"other\"\nid = \"id\"\n");
    refused("rowq ls --config other.toml --table another", 1, "no table another");
    refused("rowq work --config other.toml", 2, "[[subscription]]");
    refused("rowq push x --config other.toml --route a", 1, "no route matches \"a\"");
    refused("rowq push x --route a", 2, "--config");
    folder.write("role.toml", "[[table]]\nname = \"rowq_jobs\"\nid = \"id\"\ncolour = \"c\"\n");
    refused("rowq ls --config role.toml", 1, "role.toml:4");
    folder.write(
        "column.toml", "[[table]]\nname = \"rowq_jobs\"\nid = \"nr\"\npayload = \"payload\"\n");
    refused("rowq work --exec true --config column.toml", 1, "nr");
    refused("rowq ls --config .", 1, "");
    folder.write(
        "flat.toml", "[[table]]\nname = \"rowq_jobs\"\nid = \"id\"\npayload = \"payload\"\n");
    refused("rowq push x --config flat.toml --queue g", 2, "--queue");
    refused("rowq redrive --config flat.toml --from dead --to g", 2, "--to");
    refused("rowq work --config flat.toml --exec true --max-attempts 3", 2, "--dead-letter");
    refused("rowq ls --config flat.toml --state dead", 2, "--table");
    refused("rowq redrive --all --config flat.toml", 2, "--from");
    refused("rowq redrive --config flat.toml --from rowq_jobs", 2, "--from");
    refused("rowq redrive --all --config flat.toml --from dead", 1, "there is no table dead");
    refused("rowq work --exec true --config flat.toml --queue g", 2, "--queue");
    for (const std::string id :
         {"{ column = \"id\", generated = \"no\" }", "{ column = \"id\", genrated = true }"}) {
        folder.write("column.toml", "[[table]]\nname = \"rowq_jobs\"\nid = " + id + "\n");
        refused("rowq ls --config column.toml", 1, "rated");
    }
}

TEST_P(BadInput, configured_subscriptions_and_routes) {
    const auto refused_at = [&](const std::string& content, const std::string& said) {
        folder.write("bad.toml", content);
        refused("rowq work --config bad.toml", 1, "bad.toml:" + said);
    };
    refused_at(
        "[subscription]\nexec = 'true'\n",
        "1:1: this key must be an array of tables: write it as [[subscription]]");
    refused_at("[[subscriptions]]\n", "1:1: unknown key \"subscriptions\"");
    refused_at("[[subscription]]\nqueue = 'a'\n", "1:1: a subscription needs the command");
    const std::string one = "[[subscription]]\nexec = 'true'\n";
    refused_at(one + "workers = 0\n", "3:11: workers must be from 1 to 10000");
    refused_at(one + "workers = 'many'\n", "3:11: workers must be a whole number");
    refused_at(one + "lease = 'soon'\n", "3:9: lease");
    refused_at(one + "colour = 'red'\n", "3:10: unknown key \"colour\" of subscription");
    refused_at(
        one + "route = 'a'\nqueue = 'b'\n", "1:1: route cannot be combined with table, queue");
    refused_at(one + "all_queues = true\nqueue = 'b'\n", "1:1: all_queues reads every queue");
    refused_at("[[route]]\ntable = 'a'\n", "1:1: a route needs either name or prefix");
    refused_at("[[route]]\nname = 'a'\n", "1:1: a route needs a table");
}

TEST_P(BadInput, options) {
    for (const std::string garbage : {"5", "0x10s", "soon", "-3s", "1e999h", "5y", "''"}) {
        refused("rowq push x --delay=" + garbage, 2, "--delay");
        refused("rowq work --exec true --lease=" + garbage, 2, "--lease");
    }
    refused("rowq", 2, "subcommand");
    refused("rowq dance", 2, "there is no command \"dance\"");
    refused("rowq push x --colour red", 2, "--colour");
    refused("rowq push x --priority high", 2, "--priority");
    refused("rowq push x --header novalue", 2, "novalue");
    refused("rowq push x --lines", 2, "--lines");
    refused("rowq work", 2, "--exec");
    refused("rowq work --exec true --workers 0", 2, "--workers");
    refused("rowq work --exec ''", 2, "--exec");
    refused("rowq ls --limit 0", 2, "--limit");
    refused("rowq init --table keyed --claim advisory --lock-key '{nope}'", 1, "nope");
    refused("rowq work --exec true --lock-key ''", 2, "--lock-key");
    refused("rowq ls --state sleeping", 2, "--state");
    refused("rowq redrive --from a --queue b", 2, "--from");
    refused("rowq redrive --from '' --to b", 2, "--from");
    refused("rowq ls --cursor nonsense", 2, "cursor");
    for (const std::string command : {"rowq retry", "rowq cancel", "rowq delete"}) {
        refused(command, 2, "--all");
        refused(command + " --search ''", 2, "--search");
        refused(command + " 1 --queue default", 2, "--queue");
    }
    refused("rowq redrive --from failed --to failed", 2, "--from");
    refused("rowq redrive --from failed --to b 1 --limit 1", 2, "--limit");
    refused("rowq delete --older-than 1h --state due", 2, "only finished jobs");
    refused("rowq delete 1 --older-than 1h", 2, "--older-than");
    refused("rowq delete --older-than soon", 2, "--older-than");
    refused("rowq delete --older-than 1h", 2, "processed_at");
    refused("rowq init --claim best", 2, "--claim");
    refused("rowq init --lock-key x", 2, "--lock-key");
    refused("rowq init --claim advisory --order queue", 2, "--order");
    refused("rowq migrate --lock-timeout 0s", 2, "--lock-timeout");
    refused("rowq register --order queue", 2, "--claim");
    refused("rowq register --delete --claim lease", 2, "--delete");
    refused("rowq register --claim lease --table nothing", 1, "no table nothing");
    refused("rowq register --claim advisory --lock-key '{nope}' --replace", 1, "nope");
}

TEST_P(BadInput, table_option_conflicts_with_config_file) {
    folder.write(
        "rowq.toml",
        "[[route]]\nname = 'mail'\ntable = 'rowq_jobs'\n[[subscription]]\nexec = 'true'\n");
    refused("rowq work --config rowq.toml --table other", 2, "--table");
    refused("rowq push --config rowq.toml --table other --route mail x", 2, "--table");
}

// A read error must fail the push, or partial input would be stored as if it were complete.
TEST_P(BadInput, standard_input_that_cannot_be_read) {
    refused("rowq push < /", 1, "standard input");
    refused("rowq push --lines < /", 1, "standard input");
    refused("rowq push <&-", 1, "standard input");
}

// Reads the options from --help, so that new options are covered automatically.
TEST_P(BadInput, options_with_empty_values) {
    for (const std::string command :
         {"init", "migrate", "register", "push", "work", "ls", "stats", "redrive", "delete"}) {
        std::istringstream help(run("rowq --help; rowq " + command + " --help").out);
        std::set<std::string> options;
        for (std::string word; help >> word;) {
            const auto at = word.find("--");
            if (at == std::string::npos || word == "--") continue;
            const auto end = word.find_first_not_of("abcdefghijklmnopqrstuvwxyz-", at);
            options.insert(word.substr(at, end - at));
        }
        EXPECT_GE(options.size(), 6U) << command;
        for (const auto& option : options) {
            const std::string line = "rowq " + command + " " + option + "= lost";
            refused(line, 2, option + "= needs a value after the equals sign");
        }
    }
    refused("rowq push --queue= hello", 2, "--queue=");
    refused("rowq push --queue g --header=", 2, "--header=");
    EXPECT_EQ(run("rowq push --quiet --queue g --header a= -- --b=").status, 0);
    rows_ = 2;
}

TEST_P(BadInput, standard_output_that_cannot_be_written) {
    refused("rowq ls >/dev/full", 1, "standard output");
    refused("rowq ls >&-", 1, "standard output");
    refused("rowq stats >/dev/full", 1, "standard output");
    refused("rowq push again >/dev/full", 1, "standard output");
    rows_ = 2; // the push succeeded; only printing its id failed
}

TEST_P(BadInput, worker_stops_when_events_cannot_be_written) {
    ASSERT_EQ(
        run("rowq push --quiet --queue events a; rowq push --quiet --queue events b").status, 0);
    rows_ = 3;
    const auto ended = run("rowq work --json --queue events --exec 'exit 75' >/dev/full");
    EXPECT_EQ(ended.status, 1) << ended.err;
    EXPECT_NE(ended.err.find("standard output"), std::string::npos) << ended.err;
}

TEST_P(BadInput, says_where_a_relay_is_tuned) {
    refused("rowq relay --to nats://localhost --batch 10", 2, "[[relay]]");
}

TEST_P(BadInput, help_is_no_error) {
    for (const std::string command :
         {"", "init", "migrate", "register", "push", "work", "ls", "show", "stats", "redrive",
          "retry", "cancel", "delete"}) {
        const auto ended = run("rowq " + command + " --help");
        EXPECT_EQ(ended.status, 0);
        EXPECT_NE(ended.out.find("--db"), std::string::npos);
        EXPECT_EQ(ended.out.find("Excludes:"), std::string::npos);
        EXPECT_EQ(ended.err, "");
    }
}

TEST(FullDisk, fails_the_push_and_keeps_existing_jobs) {
    const SmallDisk disk("900k");
    ROWQ_SKIP_IF(disk.missing());
    TemporaryFolder outside;
    const std::vector<std::string> environment{"ROWQ_DB=sqlite:" + (disk / "app.db")};
    const auto run = [&](const std::string& command_line) {
        return Program(command_line, environment, outside.path().string()).wait();
    };
    ASSERT_EQ(run("rowq init && rowq push --quiet first").status, 0);
    const auto push = run("head -c 2000000 /dev/zero | tr '\\0' x | rowq push");
    EXPECT_EQ(push.status, 1) << push.err;
    EXPECT_TRUE(push.err.starts_with("rowq: publishing failed: disk full")) << push.err;
    EXPECT_EQ(std::count(push.err.begin(), push.err.end(), '\n'), 1) << push.err;
    EXPECT_EQ(push.out, "");
    EXPECT_EQ(run("rowq work --drain --exec 'cat >seen'").status, 0);
    EXPECT_EQ(run("cat seen").out, "first");
}

}} // namespace rowq::test
