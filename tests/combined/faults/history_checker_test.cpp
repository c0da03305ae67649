// Validates the history checker: it must detect workers with deliberate bugs.
#include "support/workers.hpp"

namespace rowq::test { namespace {

class PlantedFaults : public FaultTest {
protected:
    // Stops the workers gracefully, so that their history is complete.
    void end(const std::vector<Worker*>& workers) {
        open_gate();
        ASSERT_TRUE(eventually_empty());
        for (Worker* worker : workers) worker->signal(SIGTERM);
        for (Worker* worker : workers) EXPECT_TRUE(worker->ends_well());
    }
};

ROWQ_CASES(PlantedFaults, cases_of(ClaimStrategy::lease));

TEST_P(PlantedFaults, ignoring_fifo_order_is_detected) {
    push({.id = 1});
    push({.id = 2});
    const auto keeper = start({{"fifo", "one"}, {"until", gate_file()}});
    ASSERT_TRUE(eventually_running(*keeper, 1));
    const auto careless = start({{"until", gate_file()}});
    ASSERT_TRUE(eventually_running(*careless, 1));
    end({keeper.get(), careless.get()});
    EXPECT_EQ(history().problems(2), "");
    EXPECT_NE(history().group_problems(true), "");
}

using PlantedRenewals = PlantedFaults;

// This bug cannot be planted on MySQL or MariaDB, where rowq checks the lease tokens itself before
// it runs a custom renewal.
ROWQ_CASES(PlantedRenewals, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::lease &&
                      (c.server == Server::postgres || c.server == Server::sqlite);
           }));

TEST_P(PlantedRenewals, ignoring_the_lease_token_is_detected) {
    push({.id = 1});
    const auto sleeper = start({{"until", gate_file()}, {"lease_ms", "6000"}, {"careless", "1"}});
    ASSERT_TRUE(eventually_running(*sleeper, 1));
    const auto stopped_at = monotonic_ns();
    sleeper->signal(SIGSTOP);
    const auto other = start({{"until", gate_file()}, {"lease_ms", "600000"}});
    ASSERT_TRUE(eventually_running(*other, 1));
    const auto theirs = session().one("SELECT locked_until FROM jobs");
    sleeper->signal(SIGCONT);
    ASSERT_TRUE(
        eventually([&] { return session().one("SELECT locked_until FROM jobs") != theirs; }));
    end({sleeper.get(), other.get()});
    History history = this->history();
    history.stopped(sleeper->pid(), stopped_at, monotonic_ns());
    EXPECT_NE(history.problems(1), "");
}

}} // namespace rowq::test
