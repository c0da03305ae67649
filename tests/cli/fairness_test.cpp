// rowq init --with key-index, and rowq work --fair.
#include "cli/program_fixture.hpp"

namespace rowq::test { namespace {

class FairWork : public CliTest {
protected:
    void push_two_tenants() {
        const auto pushed =
            run("rowq init --table t --with key-index && for key in a a a b b b=c; do "
                "rowq push --table t --partition-key $key $key || exit; done");
        ASSERT_EQ(pushed.status, 0) << pushed.err;
    }
};

ROWQ_CASES(FairWork, cases_of(ClaimStrategy::lease));

// The commands are slow enough that nothing is prefetched.
TEST_P(FairWork, takes_turns_on_the_table_of_init) {
    push_two_tenants();
    const auto worked =
        run("rowq work --table t --fair a=2 --fair b=c=3 --drain --exec 'cat; sleep 0.01'");
    EXPECT_EQ(worked.out, "aabb=cab");
    EXPECT_EQ(worked.err.find("index"), std::string::npos) << worked.err;
}

TEST_P(FairWork, advises_an_index_for_its_own_table) {
    const auto worked =
        run("rowq init --table t && rowq work --table t --fair --drain --exec true");
    EXPECT_NE(worked.err.find("\"rowq init --table t --with key-index\""), std::string::npos)
        << worked.err;
}

TEST_P(FairWork, names_the_column_for_which_a_key_is_too_long) {
    const bool is_bounded =
        GetParam().server == Server::mysql || GetParam().server == Server::mariadb;
    const auto pushed = run("rowq push x --partition-key " + std::string(256, 'k'));
    EXPECT_EQ(pushed.status != 0, is_bounded);
    EXPECT_EQ(pushed.err.find("partition_key") != std::string::npos, is_bounded) << pushed.err;
}

using FairWorkOptions = FairWork;

ROWQ_CASES(FairWorkOptions, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(FairWorkOptions, come_from_the_config_file) {
    push_two_tenants();
    std::ofstream(folder / "rowq.toml")
        << "[[subscription]]\ntable = 't'\nexec = 'cat; sleep 0.01'\n"
           "fair = { b = 2 }\n";
    EXPECT_EQ(run("rowq work --config rowq.toml --drain").out, "abbb=caa");
}

TEST_P(FairWorkOptions, pass_the_key_to_the_command) {
    push_two_tenants();
    const std::string work = "rowq work --table t --drain ";
    EXPECT_EQ(
        run(work + "--exec 'test $ROWQ_PARTITION_KEY = $(cat) && echo' --max-attempts 1")
            .out.size(),
        6U);
    ASSERT_EQ(run("rowq push --table t --partition-key a x").status, 0);
    EXPECT_NE(
        run(work + "--batch 2 --exec cat").out.find(R"("partition_key":"a")"), std::string::npos);
}

TEST_P(FairWorkOptions, are_checked) {
    const auto fails = [&](const std::string& arguments, const char* words) {
        const auto ended = run("rowq " + arguments);
        EXPECT_NE(ended.status, 0) << arguments;
        EXPECT_NE(ended.err.find(words), std::string::npos) << ended.err;
    };
    fails("work --exec true --fair a=0", "KEY=N");
    fails("work --exec true --fair a=1 --fair a=2", "already has a weight");
    fails("work --exec true --timeout 0s --drain", "would fail every job");
}

}} // namespace rowq::test
