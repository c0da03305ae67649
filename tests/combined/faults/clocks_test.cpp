// Skew and jumps of a host's clock have no effect when rowq uses the database clock.
#include "support/workers.hpp"

#include <string>

namespace rowq::test { namespace {

class WrongClocks : public FaultTest {
protected:
    [[nodiscard]] static WorkerArguments by_database(int skew, int jump) {
        return {
            {"clock", "database"},
            {"skew_s", std::to_string(skew)},
            {"jump_s", std::to_string(jump)}};
    }
    // Adds a job that is due in `seconds`, by the server's clock.
    void add_due(long long id, double seconds) {
        session().run(
            "INSERT INTO jobs(id, retry_after, account, payload) VALUES(" + std::to_string(id) +
            ", " + instant_from_now(database(), seconds) + ", " + std::to_string(id) + ", 'x')");
    }
};

ROWQ_CASES(WrongClocks, cases_where([](const Case& c) { return c.server != Server::sqlite; }));

TEST_P(WrongClocks, start_no_row_early_and_none_late) {
    long long id = 1;
    add_due(id, 300);
    for (const int skew : {600, -600}) {
        SCOPED_TRACE(skew);
        const auto worker = start(by_database(skew, -skew));
        add_due(++id, 0);
        ASSERT_TRUE(eventually([&] { return count() == 1; })) << "by the host it is due long after";
        worker->signal(SIGUSR1);
        add_due(++id, 0);
        ASSERT_TRUE(eventually([&] { return count() == 1; })) << "after the jump";
        worker->signal(SIGTERM);
        EXPECT_TRUE(worker->ends_well());
    }
    EXPECT_TRUE(history().all("start", "1").empty()) << "by the host it was due long before";
    EXPECT_EQ(history().count("error"), 0U);
}

TEST_P(WrongClocks, are_rejected_when_using_the_host_clock) {
    for (const char* skew : {"600", "-600"})
        EXPECT_FALSE(launch({{"skew_s", skew}})->ends_well()) << skew;
}

using WrongClocksOfLeases = WrongClocks;

ROWQ_CASES(WrongClocksOfLeases, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(WrongClocksOfLeases, renew_in_time_and_take_none_over) {
    const auto renewed = [&] {
        const std::string before = session().one("SELECT locked_until FROM jobs");
        return eventually([&] { return session().one("SELECT locked_until FROM jobs") != before; });
    };
    const auto with_lease = [&](WorkerArguments arguments) {
        arguments.emplace_back("until", gate_file());
        arguments.emplace_back("lease_ms", std::to_string(3 * short_lease.count()));
        return start(arguments);
    };
    add_due(1, 0);
    const auto holder = with_lease(by_database(-600, 600));
    ASSERT_TRUE(eventually_running(*holder, 1));
    const auto other = with_lease(by_database(600, -600));
    EXPECT_TRUE(renewed());
    holder->signal(SIGUSR1);
    EXPECT_TRUE(renewed() && renewed()) << "after the holder's clock has jumped";
    other->signal(SIGUSR1);
    EXPECT_TRUE(renewed() && renewed()) << "after both have";
    open_gate();
    ASSERT_TRUE(eventually_empty());
    for (const auto* worker : {holder.get(), other.get()}) worker->signal(SIGTERM);
    EXPECT_TRUE(holder->ends_well() && other->ends_well());
    EXPECT_EQ(history().problems(1), "");
    EXPECT_EQ(history().count("start"), 1U);
    EXPECT_EQ(history().count("lost"), 0U);
}

}} // namespace rowq::test
