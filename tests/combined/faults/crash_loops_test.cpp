// Jobs that crash every process that runs them, beside healthy jobs of other customers.
#include "support/workers.hpp"

#include <algorithm>

namespace rowq::test { namespace {

class CrashLoops : public FaultTest {
protected:
    // Restarts a worker until only the culprits are left. Each restart is so slow that all leases expire.
    // Returns the highest attempt of a healthy job.
    int finish_healthy_jobs(const std::string& culprits, WorkerArguments arguments) {
        arguments.insert(
            arguments.end(),
            {{"abort_on", culprits}, {"dead_letter", "failed"}, {"backoff_ms", "10"}});
        const std::string healthy = "id NOT IN (" + culprits + ")";
        const auto has_finished = [&] { return count(healthy + " AND queue = 'q'") == 0; };
        while (!has_finished() && !HasFailure()) {
            const auto worker = launch(arguments);
            EXPECT_TRUE(eventually([&] { return worker->has_ended() || has_finished(); }));
            worker->kill();
            session().run(
                "UPDATE jobs SET locked_until = retry_after WHERE locked_until IS NOT NULL");
        }
        EXPECT_EQ(count(healthy), 0) << "healthy jobs have died";
        int highest = 0;
        for (const auto& start : history().all("start")) {
            if (("," + culprits + ",").find("," + start.row + ",") == std::string::npos)
                highest = std::max(highest, start.attempt);
        }
        return highest;
    }

    // The second culprit lies behind the others, so it begins its attempts later.
    int finish_beside_two_culprits(WorkerArguments arguments) {
        insert_range(session(), 1, 5);
        arguments.insert(arguments.end(), {{"workers", "4"}, {"max_attempts", "25"}});
        return finish_healthy_jobs("1,5", std::move(arguments));
    }
};

ROWQ_CASES(CrashLoops, cases_where([](const Case& c) {
               return c.strategy != ClaimStrategy::row_lock;
           }));

TEST_P(CrashLoops, kill_no_short_job) {
    const int attempt =
        finish_beside_two_culprits({{"sleep_us", "150000"}, {"abort_after_us", "50000"}});
    EXPECT_LE(attempt, lease() ? 6 : 24);
}

TEST_P(CrashLoops, kill_no_job_if_the_crash_comes_at_once) {
    EXPECT_LE(finish_beside_two_culprits({{"sleep_us", "50000"}}), lease() ? 6 : 24);
}

TEST_P(CrashLoops, kill_no_long_job_if_the_crash_comes_late) {
    finish_beside_two_culprits({{"sleep_us", "2500000"}, {"abort_after_us", "1500000"}});
}

class OrderedCrashLoops : public CrashLoops {
protected:
    void SetUp() override {
        CrashLoops::SetUp();
        if (!IsSkipped()) order_by_account(database());
    }
};

ROWQ_CASES(OrderedCrashLoops, cases_of(ClaimStrategy::lease));

TEST_P(OrderedCrashLoops, kill_no_short_job) {
    EXPECT_LE(
        finish_beside_two_culprits(
            {{"fifo", "key"}, {"sleep_us", "150000"}, {"abort_after_us", "50000"}}),
        6);
}

TEST_P(OrderedCrashLoops, kill_no_long_job_if_the_crash_comes_late) {
    finish_beside_two_culprits(
        {{"fifo", "strict_key"}, {"sleep_us", "2500000"}, {"abort_after_us", "1500000"}});
}

TEST_P(OrderedCrashLoops, kill_no_job_of_another_key_that_has_few_attempts) {
    insert_range(session(), 1, 8);
    finish_healthy_jobs(
        "4", {{"fifo", "strict_key"},
              {"workers", "8"},
              {"max_attempts", "4"},
              {"sleep_us", "150000"},
              {"abort_after_us", "50000"}});
}

TEST_P(OrderedCrashLoops, kill_no_job_of_an_ordered_batch) {
    insert_range(session(), 1, 8);
    finish_healthy_jobs(
        "4", {{"fifo", "strict_key"}, {"batch", "8"}, {"workers", "2"}, {"max_attempts", "4"}});
}

TEST_P(OrderedCrashLoops, kill_no_job_of_another_queue) {
    for (int id = 1; id <= 4; ++id) add({.id = id, .queue = id == 1 ? "q" : "other"});
    const WorkerArguments arguments{
        {"fifo", "one"},        {"other_queue", "other"},    {"abort_on", "1"},
        {"max_attempts", "3"},  {"dead_letter", "failed"},   {"lease_ms", "1000"},
        {"sleep_us", "150000"}, {"abort_after_us", "50000"}, {"drain", "1"}};
    int crashes = 0;
    while (!start(arguments)->ends_well()) ASSERT_LT(crashes++, 3);
    EXPECT_EQ(session().column("SELECT id FROM jobs"), std::vector<std::string>{"1"});
}

}} // namespace rowq::test
