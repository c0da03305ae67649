// Whoever takes over the job of a killed worker records the crash.
#include "support/workers.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>

namespace rowq::test { namespace {

using RecordedCrashes = FaultTest;
ROWQ_CASES(RecordedCrashes, cases_where([](const Case& c) {
               return c.strategy != ClaimStrategy::row_lock;
           }));

TEST_P(RecordedCrashes, name_their_workers_even_if_the_next_one_crashes_too) {
    auto client = broker();
    migrate(client, {.table = "jobs"});
    const Admin admin(client, jobs());
    admin.set_history({.enabled = true});
    add({.id = 1});
    {
        // This table has no column for errors, so only an earlier record shows that none is missing.
        auto first = broker();
        first.subscribe(jobs(), "q", [&](const std::string&) {
            return first.request_stop(), retry_after(std::chrono::hours(1));
        });
        first.run();
        session().run("UPDATE jobs SET retry_after = " + instant_from_now(database(), -1));
    }
    std::vector<std::string> names;
    for (int i = 0; i < 3; ++i) {
        const auto worker =
            start({{"until", gate_file()}, {"lease_ms", std::to_string(short_lease.count())}});
        names.push_back(":" + std::to_string(worker->pid()));
        ASSERT_TRUE(eventually([&] {
            return std::ranges::any_of(admin.workers(), [&](const WorkerInfo& one) {
                return one.name.ends_with(names.back()) && !one.subscriptions.at(0).running.empty();
            });
        }));
        kill(*worker);
    }
    const auto crashes = admin.history({{.outcomes = {RunOutcome::crashed}}}).runs;
    ASSERT_EQ(crashes.size(), 2U);
    for (std::size_t i = 0; i < 2; ++i) {
        EXPECT_EQ(crashes[1 - i].attempt, static_cast<int>(i) + 2);
        EXPECT_TRUE(crashes[1 - i].worker.ends_with(names[i])) << crashes[1 - i].worker;
    }
}

using ManyExpiredLeases = FaultTest;
ROWQ_CASES(ManyExpiredLeases, cases_of(ClaimStrategy::lease));

// A worker may record its own loss before another takes the job over.
TEST_P(ManyExpiredLeases, get_a_record_unless_their_attempt_has_one) {
    auto worker = broker();
    migrate(worker, {.table = "jobs"});
    const Admin admin(worker, jobs());
    admin.set_history({.enabled = true, .max_age = std::chrono::years(50)});
    insert_range(session(), 1, 100);
    session().run(
        "UPDATE jobs SET attempt = 2, locked_until = " + instant_from_now(database(), -60));
    session().run(
        "INSERT INTO rowq_history (table_name, ended_us, writer, job_id, attempt, outcome, queue) "
        "SELECT 'jobs', 1700000000000000 + id, 1, " +
        of("CAST(id AS text)", "CAST(id AS text)", "CAST(id AS char)") +
        ", 1, 'lost', 'q' FROM jobs WHERE id % 10 = 0");
    worker.subscribe(jobs(), "q", [](const std::string&) {}).workers(16);
    worker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 100)) << recorder->troubles();
    const auto crashes = admin.history({{.outcomes = {RunOutcome::crashed}}, 200}).runs;
    EXPECT_EQ(crashes.size(), 90U);
    for (const auto& crash : crashes) EXPECT_FALSE(to_string(crash.job).ends_with('0'));
}

}} // namespace rowq::test
