// Pausing and cancelling across processes.
#include "cli/program_fixture.hpp"

#include <csignal>
#include <string>

namespace rowq::test { namespace {

using CancelCommand = CliTest;

ROWQ_CASES(CancelCommand, each_strategy());

// The command reports success when it is terminated, which must not count as an ack.
TEST_P(CancelCommand, terminates_the_command_of_another_process) {
    ASSERT_EQ(run("rowq push --quiet 600 && rowq push --quiet 0").status, 0);
    const auto worker = start(
        "exec " +
        work(R"(--exec 'trap "exit 0" TERM; n=$(cat); echo $n >>seen; sleep $n & wait' 2>log)"));
    ASSERT_TRUE(eventually_says("seen", 1));
    EXPECT_EQ(run("rowq cancel 1").status, 0);
    ASSERT_TRUE(eventually([&] {
        return session().number("SELECT count(*) FROM rowq_jobs WHERE failed_at IS NULL") == 0;
    }));
    worker->signal(SIGTERM);
    EXPECT_EQ(worker->wait().status, 0);
    EXPECT_EQ(lines("seen"), (std::vector<std::string>{"600", "0"}));
    EXPECT_NE(run("rowq show 1").out.find("cancelled at 2"), std::string::npos);
}

TEST_P(CancelCommand, terminates_a_batch_and_repeats_its_other_jobs) {
    ASSERT_EQ(run("seq 2 | rowq push --quiet --lines").status, 0);
    const auto worker = start(
        "exec " + work(R"(--batch 2 --drain --max-attempts 3 --exec 'echo $ROWQ_JOBS >>seen; )"
                       R"([ $ROWQ_JOBS = 1 ] || sleep 600' 2>log)"));
    ASSERT_TRUE(eventually_says("seen", 1));
    EXPECT_EQ(run("rowq cancel 2").status, 0);
    EXPECT_EQ(worker->wait().status, 0);
    EXPECT_EQ(lines("seen"), (std::vector<std::string>{"2", "1"}));
    EXPECT_EQ(session().one("SELECT id FROM rowq_jobs WHERE failed_at IS NOT NULL"), "2");
}

TEST_P(CancelCommand, holds_if_the_worker_is_killed_before_it_sees_the_request) {
    ASSERT_EQ(run("rowq push --quiet x").status, 0);
    const std::string lease = GetParam().strategy == ClaimStrategy::lease ? "--lease 5s " : "";
    const auto worker = start("exec " + work(lease + "--exec 'echo >>seen; sleep 600' 2>log"));
    ASSERT_TRUE(eventually_says("seen", 1));
    session().run(
        "INSERT INTO rowq_cancel_requests VALUES ('rowq_jobs', 'r', '1', 'mark_dead', 0, 0)");
    worker->signal(SIGKILL);
    static_cast<void>(worker->wait());
    EXPECT_EQ(run(work(lease + "--exec 'echo >>seen' --drain")).status, 0);
    EXPECT_EQ(lines("seen").size(), 1U);
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs WHERE failed_at IS NOT NULL"), 1);
}

using PauseDuringMigration = CliTest;

ROWQ_CASES(PauseDuringMigration, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(PauseDuringMigration, does_not_wait_for_the_job_table) {
    session().run(
        GetParam().server == Server::postgres ? "BEGIN; LOCK TABLE rowq_jobs"
                                              : "LOCK TABLES rowq_jobs WRITE");
    const auto commands = run("rowq pause && rowq workers && rowq resume");
    EXPECT_EQ(commands.status, 0) << commands.err;
}

}} // namespace rowq::test
