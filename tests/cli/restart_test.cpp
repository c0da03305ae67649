// Restarting a worker must not reorder a FIFO group or spend attempts.
#include "cli/program_fixture.hpp"

namespace rowq::test { namespace {

class Restart : public CliTest {
protected:
    [[nodiscard]] std::unique_ptr<Program> start_long_job(const std::string& grace) {
        EXPECT_EQ(run("seq 4 | rowq push --quiet --lines").status, 0);
        auto worker = start(
            "exec " +
            work("--order queue --grace " + grace + " --exec 'echo $$ >>pid; exec sleep 1000'"));
        EXPECT_TRUE(eventually_says("pid", 1));
        return worker;
    }
    void expect_jobs_run_in_order() {
        const auto second =
            run(work("--order queue --drain --exec 'echo $(cat):$ROWQ_ATTEMPT >>order'"));
        EXPECT_EQ(second.status, 0) << second.err;
        EXPECT_EQ(lines("order"), (std::vector<std::string>{"1:1", "2:1", "3:1", "4:1"}));
    }
};

ROWQ_CASES(Restart, without_advisory(each_strategy()));

TEST_P(Restart, after_the_grace_period_keeps_fifo_order) {
    const auto worker = start_long_job("100ms");
    worker->signal(SIGTERM);
    EXPECT_EQ(worker->wait().status, 0);
    expect_jobs_run_in_order();
}

// By default, systemd sends SIGTERM to every process of a service.
TEST_P(Restart, that_also_signals_the_command_keeps_fifo_order) {
    const auto worker = start_long_job("1h");
    worker->signal(SIGTERM);
    kill(std::stoi(lines("pid").at(0)), SIGTERM);
    EXPECT_EQ(worker->wait().status, 0);
    expect_jobs_run_in_order();
}

}} // namespace rowq::test
