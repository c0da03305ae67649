// One process does the maintenance of a table, and another takes over when it fails.
#include "support/workers.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>

#include <set>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class Maintainer : public FaultTest {
protected:
    void SetUp() override {
        FaultTest::SetUp();
        if (IsSkipped() || HasFatalFailure()) return;
        auto client = broker();
        migrate(client, {.table = "jobs"});
        Admin(client, jobs()).add_schedule({.name = "s", .every = 1s, .queue = "scheduled"});
        holder = start_pruning("q");
        ASSERT_TRUE(eventually([&] { return leases() == 1; }));
    }

    [[nodiscard]] std::unique_ptr<Worker> start_pruning(
        const std::string& queue, const std::string& keep_ms = "1000") {
        return start({{"queue", queue}, {"keep_done_ms", keep_ms}, {"poll_ms", "1000"}});
    }
    [[nodiscard]] long long leases() {
        return session().number("SELECT count(*) FROM rowq_maintenance_leases");
    }
    [[nodiscard]] bool prunes_a_job(const std::string& queue) {
        add({.id = -1, .queue = queue, .due = far_future});
        session().run(
            "UPDATE jobs SET processed_at = " + instant_from_now(database(), -60) +
            " WHERE id = -1");
        return eventually([&] { return count("id = -1") == 0; });
    }

    void expect_takeover_after(int signal) {
        const auto successor = start_pruning("q");
        const auto renewal = [&] {
            return session().number("SELECT max(renewed_ms) FROM rowq_maintenance_leases");
        };
        const auto before = renewal();
        ASSERT_TRUE(eventually([&] { return renewal() > before; })); // the worst time to fail
        holder->signal(signal);
        const auto failed_at = std::chrono::steady_clock::now();
        ASSERT_TRUE(prunes_a_job("q"));
        const auto delay = std::chrono::steady_clock::now() - failed_at;
        EXPECT_GT(delay, 3s) << "the successor has ignored the lease";
        EXPECT_LT(delay, 15s * slowdown);

        holder->signal(SIGCONT);
        EXPECT_TRUE(prunes_a_job("q"));
        const auto runs = count();
        ASSERT_TRUE(eventually([&] { return count() > runs; }));
        std::set<Timestamp> times;
        for (const auto& headers : session().column("SELECT headers FROM jobs"))
            EXPECT_TRUE(times.insert(ScheduledRun::from_headers(headers).value().time).second)
                << headers;
    }

    std::unique_ptr<Worker> holder;
};

// On SQLite, a frozen process may hold the only write lock.
ROWQ_CASES(Maintainer, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(Maintainer, is_replaced_if_it_is_killed) { expect_takeover_after(SIGKILL); }

TEST_P(Maintainer, is_replaced_if_it_is_frozen) { expect_takeover_after(SIGSTOP); }

TEST_P(Maintainer, gives_up_its_lease_before_its_last_job_has_ended) {
    holder->signal(SIGTERM);
    ASSERT_TRUE(holder->ends_well());
    EXPECT_EQ(leases(), 0);
    add({.id = 1'000'000});
    holder = start({{"until", gate_file()}, {"grace_ms", "600000"}});
    ASSERT_TRUE(eventually_running(*holder, 1));
    ASSERT_TRUE(eventually([&] { return leases() == 1; }));
    holder->signal(SIGTERM);
    EXPECT_TRUE(eventually([&] { return leases() == 0; }));
}

TEST_P(Maintainer, does_not_hold_up_the_work_that_only_others_can_do) {
    const auto patient = start_pruning("other", "3600000");
    ASSERT_TRUE(eventually([&] { return leases() == 2; }));
    const auto eager = start_pruning("other");
    ASSERT_TRUE(eventually([&] { return leases() == 3; }));
    EXPECT_TRUE(prunes_a_job("other"));
}

}} // namespace rowq::test
