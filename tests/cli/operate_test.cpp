// rowq pause, resume, workers and explain, beside a real worker process.
#include "cli/program_fixture.hpp"

#include <nlohmann/json.hpp>

#include <csignal>
#include <string>

namespace rowq::test { namespace {

class Operate : public CliTest {
protected:
    // Repeats the command until its output contains `words`.
    [[nodiscard]] testing::AssertionResult eventually_prints(
        const std::string& command, const std::string& words) const {
        Ended last;
        const auto prints = [&] {
            return (last = run(command)).out.find(words) != std::string::npos;
        };
        if (eventually(soon, prints, std::chrono::milliseconds(100)))
            return testing::AssertionSuccess();
        return testing::AssertionFailure() << command << " printed: " << last.out << last.err;
    }
};
ROWQ_CASES(Operate, cases_of(ClaimStrategy::row_lock));

TEST_P(Operate, lists_a_killed_worker_as_lost_but_not_one_that_has_stopped) {
    ASSERT_EQ(run("rowq work --queue stopped --drain --exec true").status, 0);
    const auto worker = start("exec rowq work --queue killed --exec true");
    ASSERT_TRUE(eventually_prints("rowq workers", "killed"));
    worker->signal(SIGKILL);
    static_cast<void>(worker->wait());
    session().run("UPDATE rowq_workers SET heartbeat_ms = heartbeat_ms - 1800000");
    ASSERT_EQ(run("rowq work --queue stopped --drain --exec true").status, 0);
    const auto listed = run("rowq workers").out;
    EXPECT_NE(listed.find("killed  lost"), std::string::npos) << listed;
    EXPECT_EQ(listed.find("stopped"), std::string::npos) << listed;
    session().run("UPDATE rowq_workers SET heartbeat_ms = heartbeat_ms - 1900000");
    EXPECT_EQ(run("rowq workers").out.find("lost"), std::string::npos);
}

TEST_P(Operate, pauses_explains_and_resumes_a_queue) {
    EXPECT_TRUE(eventually_prints("rowq workers", "No process has sent a heartbeat"));
    EXPECT_EQ(run("rowq workers --json").out, "");
    ASSERT_EQ(run("rowq push --queue mail hello").out, "1\n");
    const auto paused = run("rowq pause --queue mail");
    EXPECT_EQ(paused.out, "paused queue mail; running jobs will finish\n");
    EXPECT_EQ(paused.err, "");

    const auto worker = start(
        "exec " +
        work("--queue mail --exec 'echo >> started; until [ -e go ]; do sleep 0.05; done'"));
    ASSERT_TRUE(eventually_prints("rowq workers", "paused"));
    EXPECT_TRUE(eventually_prints("rowq explain 1", "-> Run `rowq resume --queue mail`."));
    EXPECT_TRUE(lines("started").empty());

    EXPECT_EQ(
        nlohmann::json::parse(run("rowq resume --queue mail --json").out),
        (nlohmann::json{
            {"table", "rowq_jobs"}, {"queue", "mail"}, {"paused", false}, {"changed", true}}));
    ASSERT_TRUE(eventually_prints("rowq workers --json", R"("running":[{"id":1,)"));
    EXPECT_TRUE(eventually_prints(
        "rowq workers | tr -s ' '", ":" + std::to_string(worker->pid()) + " mail active 1/1"));
    EXPECT_TRUE(eventually_prints("rowq explain 1 --json", R"("code":"running")"));

    ASSERT_EQ(run("touch go").status, 0);
    EXPECT_TRUE(eventually_prints("rowq explain 1", "The job succeeded"));
    worker->signal(SIGTERM);
    EXPECT_EQ(worker->wait().status, 0);
}

TEST_P(Operate, warns_about_an_unknown_queue_and_sanitizes_its_name) {
    const auto typo = run("rowq pause --queue mial");
    EXPECT_EQ(typo.status, 0);
    EXPECT_NE(typo.err.find("queue mial has no jobs and no workers"), std::string::npos)
        << typo.err;
    EXPECT_EQ(run("rowq resume").out, "resumed table rowq_jobs\n");
    EXPECT_EQ(run("rowq resume").out, "table rowq_jobs is not paused\n");

    session().run("INSERT INTO rowq_jobs(queue, payload) VALUES('a\x1b[2J\nb', '')");
    const auto explained = run("rowq explain 1");
    EXPECT_NE(explained.out.find("no_worker: "), std::string::npos)
        << explained.out << explained.err;
    EXPECT_EQ(explained.out.find('\x1b'), std::string::npos);
    EXPECT_EQ(explained.out.find("\nb"), std::string::npos);
}

}} // namespace rowq::test
