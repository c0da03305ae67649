// Workflows on workers that are really killed, frozen and disconnected.
#include "support/matrix.hpp"
#include "support/private_server.hpp"
#include "support/random_workflows.hpp"
#include "support/relay_to.hpp"

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class WorkflowFaults : public testing::TestWithParam<Case> {
protected:
    void SetUp() override { ROWQ_SKIP_IF(missing(GetParam().server)); }

    void open() {
        database = make_database(GetParam().server);
        flows.emplace(*database, GetParam().strategy, static_cast<unsigned>(random()));
    }
    // A slow machine gets more time for as long as jobs keep ending.
    void finish() {
        for (auto left = flows->unfinished(); !eventually(
                 soon, [&] { return flows->unfinished() == 0; }, 100ms);) {
            const auto before = std::exchange(left, flows->unfinished());
            ASSERT_NE(left, before) << "jobs wait for ever";
        }
        flows->check();
    }

    void run_with_faults(int rounds) {
        open();
        std::optional<RelayTo> network;
        if (GetParam().server != Server::sqlite) network.emplace(*database);
        const auto url = network ? network->url() : database->url();
        std::array workers{flows->start_worker(url), flows->start_worker(url)};
        for (int round = 0; round < rounds; ++round) {
            for (int i = 0; i < 10; ++i) flows->push_graph();
            std::this_thread::sleep_for(1ms * (random() % 100)); // varies the interleaving
            auto& victim = workers.at(random() % 2);
            if (server && round == rounds / 2) {
                server->crash();
                database->forget_session();
            } else if (round % 5 == 2) { // for longer than a lease
                victim->signal(SIGSTOP);
                std::this_thread::sleep_for(3 * short_lease / 2);
                victim->signal(SIGCONT);
            } else if (round % 2 == 1 && network) { // loses the replies to commits
                network->hold_answers();
                std::this_thread::sleep_for(50ms);
                network->cut();
                network->hold_answers(false);
            } else {
                victim.reset();
                victim = flows->start_worker(url);
            }
        }
        finish();
        for (auto& worker : workers) {
            worker->close_input();
            EXPECT_EQ(worker->wait(), 0);
        }
    }

    std::mt19937 random{
        3 * static_cast<unsigned>(GetParam().server) + static_cast<unsigned>(GetParam().strategy)};
    std::optional<PrivateServer> server;
    std::unique_ptr<TestDatabase> database;
    std::optional<RandomWorkflows> flows;
};
ROWQ_EVERY_CASE(WorkflowFaults);

TEST_P(
    WorkflowFaults,
    a_kill_after_the_push_of_a_group_and_after_its_last_ack_loses_and_repeats_nothing) {
    open();
    flows->push("t", {flows->push("g")});
    for (const auto* fatal : {"n0.1", "n0"})
        EXPECT_EQ(flows->start_worker(database->url(), fatal)->wait(), SIGKILL);
    flows->push("g");
    EXPECT_EQ(flows->start_worker(database->url(), "n2.1b")->wait(), SIGKILL);
    const auto survivor = flows->start_worker(database->url());
    finish();
}

TEST_P(WorkflowFaults, random_graphs_survive) { run_with_faults(4); }

// 1,200 graphs in the twelve cells.
TEST_P(WorkflowFaults, random_graphs_survive_a_crash_of_the_server_too) {
    if (GetParam().server != Server::sqlite) server.emplace(GetParam().server);
    run_with_faults(10);
}

using StepKills = WorkflowFaults;
ROWQ_CASES(StepKills, cases_of(ClaimStrategy::lease));

// A step has up to 16 such moments, so each of them is hit, in a first step and in a later one.
TEST_P(StepKills, a_step_on_the_connection_of_the_application_writes_exactly_once) {
    constexpr int kills = 100, steps = 150;
    database = make_database(GetParam().server);
    auto& session = database->session();
    session.run("CREATE TABLE ledger (entry integer)");
    Broker broker(database->url());
    Publisher<int>(broker, create_standard_table(broker, {.claim = ClaimStrategy::lease}), "q")
        .push(steps);
    const auto run = [&](int moment) {
        session.run("UPDATE rowq_jobs SET locked_until = NULL"); // spares the wait for the lease
        return Child("transfer_worker", {database->url(), std::to_string(moment)}).wait();
    };
    for (int kill = 0; kill < kills; ++kill) ASSERT_EQ(run(1 + kill % 32), SIGKILL);
    EXPECT_GT(session.number("SELECT count(*) FROM ledger"), 20);
    EXPECT_EQ(run(0), 0);
    EXPECT_EQ(session.number("SELECT count(*) FROM ledger"), steps);
    EXPECT_EQ(session.number("SELECT count(DISTINCT entry) FROM ledger"), steps);
}

}} // namespace rowq::test
