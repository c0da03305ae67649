// The commands and options that act on one partition key.
#include "cli/program_fixture.hpp"

namespace rowq::test { namespace {

class KeyCommands : public CliTest {
protected:
    std::string output_of(const std::string& command) {
        const auto ended = run(command);
        EXPECT_EQ(ended.status, 0) << command << ": " << ended.err;
        return ended.out;
    }
    void expect_in_output(const std::string& command, const std::string& words) {
        const auto output = output_of(command);
        EXPECT_NE(output.find(words), std::string::npos) << command << ": " << output;
    }
    void expect_refusal(const std::string& command, const std::string& words) {
        const auto ended = run(command);
        EXPECT_NE(ended.status, 0) << command;
        EXPECT_NE(ended.err.find(words), std::string::npos) << command << ": " << ended.err;
    }
    std::string work_until_one_key_is_left(const std::string& command) {
        const auto worker = start("exec rowq work --exec '" + command + "'");
        EXPECT_TRUE(eventually([&] {
            return session().number("SELECT count(DISTINCT partition_key) FROM rowq_jobs") == 1;
        }));
        worker->signal(SIGTERM);
        return worker->wait().out;
    }
    void push_for(const std::string& keys) {
        output_of("for key in " + keys + "; do rowq push --partition-key $key $key || exit; done");
    }
};

ROWQ_CASES(KeyCommands, cases_of(ClaimStrategy::lease));

TEST_P(KeyCommands, select_and_show_a_key) {
    push_for("acme acme zed");
    expect_in_output("rowq ls", "acme");
    expect_in_output("rowq ls --partition-key zed --json", R"("partition_key":"zed")");
    output_of("rowq cancel --partition-key acme");
    EXPECT_EQ(output_of("rowq ls --state cancelled --json | wc -l"), "2\n");
    output_of("rowq redrive --state cancelled --partition-key acme");
    output_of("rowq move --partition-key acme --to slow");
    expect_in_output("rowq stats --keys --json", R"("partition_key":"acme")");
    output_of("rowq delete --partition-key acme");
    EXPECT_EQ(output_of("rowq work --drain --exec cat"), "zed");
    expect_refusal("rowq delete --partition-key ''", "--partition-key");
}

TEST_P(KeyCommands, pause_a_key_for_a_time) {
    push_for("acme zed");
    output_of("rowq pause --partition-key acme --for 10m");
    EXPECT_EQ(work_until_one_key_is_left("cat"), "zed");
    expect_in_output("rowq stats --keys", "paused");
    expect_in_output("rowq stats --json", R"("held":1)");
    expect_in_output("rowq explain 1; true", "rowq resume --partition-key acme");
    output_of("rowq resume --partition-key acme");
    EXPECT_EQ(output_of("rowq work --drain --exec cat"), "acme");
    expect_refusal("rowq pause --partition-key ''", "--partition-key");
    expect_refusal("rowq pause --for ''", "--for");
    expect_refusal(R"(rowq pause --partition-key $'acme\r')", "carriage return");
    expect_refusal(R"(rowq explain $'1\r')", "carriage return");
    expect_refusal(R"(rowq push x --queue $'\xef\xbb\xbfmail')", "byte order mark");
}

TEST_P(KeyCommands, let_a_command_pause_its_key) {
    push_for("acme acme acme zed");
    folder.write(
        "job.sh",
        "cat; test $ROWQ_PARTITION_KEY = zed || echo 'snooze 5m pause=key' >$ROWQ_OUTCOME");
    EXPECT_EQ(work_until_one_key_is_left("sh job.sh"), "acmezed");
    expect_in_output("rowq stats --keys", "paused_by_handler");
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs WHERE attempt = 1"), 3);
}

TEST_P(KeyCommands, set_and_declare_the_limit_of_a_key) {
    output_of("rowq limit --queue default --partition-key acme --concurrency 5");
    output_of("rowq limit --queue default --partition-key acme --rate 7/s");
    expect_in_output("rowq limit --json", R"("concurrency":5)");
    folder.write(
        "rowq.toml", "[[limit]]\nqueue = 'default'\npartition_key = 'zed'\nrate = '3/h'\n");
    output_of("rowq work --config rowq.toml --drain --exec cat");
    expect_in_output("rowq limit --partition-key zed", "3/h");
    output_of("rowq limit --queue default --partition-key acme --delete");
    EXPECT_EQ(output_of("rowq limit --json | wc -l"), "1\n");
    expect_refusal(
        "rowq limit --queue default --partition-key acme --per-partition-key --concurrency 1",
        "--partition-key");
}

}} // namespace rowq::test
