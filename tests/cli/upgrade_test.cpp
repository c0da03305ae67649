// The jobs of an earlier version, in every state that has a special encoding, survive the upgrade.
#include "cli/program_fixture.hpp"
#include "support/paths.hpp"

#include <sstream>

namespace rowq::test { namespace {

class DatabaseOfVersion010 : public CliTest {
protected:
    void SetUp() override {
        CliTest::SetUp();
        for (const auto& table : session().column(
                 "SELECT name FROM sqlite_master WHERE type = 'table' AND name LIKE 'rowq%'"))
            session().run("DROP TABLE " + table);
        std::ostringstream dump;
        dump << std::ifstream(source_folder() + "/tests/cli/data/version_0_10.sql").rdbuf();
        session().run(dump.str());
    }
};
ROWQ_CASES(DatabaseOfVersion010, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(DatabaseOfVersion010, keeps_its_waiting_cancelled_and_deferred_jobs) {
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "rowq migrate", run(work("--exec true")).err);
    ASSERT_EQ(run("rowq migrate").status, 0);
    const auto worker = start("exec " + work(R"sh(--exec 'eval "$(cat)"')sh"));
    const auto ended = run(R"sh(set -e
        rowq ls --state cancelled | grep -c '^5 '
        rowq result --timeout 60s 8
        touch fixed
        { rowq event send go ''; rowq cancel 6; rowq redrive 2 5; } >/dev/null
        rowq result --timeout 60s --raw 5 7)sh");
    EXPECT_EQ(ended.out, "1\ncleanup\nredriven\ndeferred\n") << ended.err;
    // The steps of job 1 do not tell their order, so it runs only once they are gone.
    EXPECT_TRUE(eventually(
        [&] { return run("rowq show 1").out.find("steps of rowq 0.11") != std::string::npos; }));
    session().run("DELETE FROM rowq_promises WHERE scope = 'steps:1'");
    EXPECT_EQ(run("rowq result --timeout 60s --raw 1 4").out, "first\ndependent\n");
    EXPECT_TRUE(eventually([&] { return run("rowq result 3").out == "revived\n"; }));
}

TEST_P(DatabaseOfVersion010, doctor_asks_for_the_order_of_partition_keys) {
    session().run("ALTER TABLE rowq_jobs ADD partition_key text");
    const std::string doctor = " --quiet && rowq doctor --json | grep -c order_not_chosen";
    EXPECT_EQ(run("rowq migrate >/dev/null" + doctor).out, "1\n");
    EXPECT_EQ(run("rowq init --order none >/dev/null" + doctor).out, "0\n");
}

}} // namespace rowq::test
