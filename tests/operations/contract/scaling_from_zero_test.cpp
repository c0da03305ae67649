// While no worker runs, the backlog still shows when one is needed.
#include "support/matrix.hpp"

#include <rowq/admin.hpp>
#include <rowq/standard_table.hpp>
#include <rowq/workflow.hpp>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

using ScalingFromZero = QueueTest;
ROWQ_CASES(ScalingFromZero, cases_of(ClaimStrategy::lease));

TEST_P(ScalingFromZero, an_ended_sleep_is_due_and_an_event_asks_for_a_worker) {
    auto client = broker(), worker = broker();
    const auto table = create_standard_table(client, {.claim = strategy()});
    const Admin admin(client, table);
    for (const char* kind : {"sleep", "wait"})
        Publisher<std::string>(client, table, "q").push("x", {.kind = kind});
    worker.subscribe(table, "q", [](const std::string&, const Delivery& job) {
        if (job.kind() == "sleep") Workflow(job).sleep("nap", 1h);
        Workflow(job).wait_for_event("go");
    });
    worker.start();
    ASSERT_TRUE(eventually([&] {
        const auto stats = admin.stats();
        return stats.queues.at(0).waiting.value == 2 && !stats.has_pending_wakeups;
    }));
    worker.stop();
    EXPECT_EQ(admin.stats().queues.at(0).due, Count{0});

    session().run(
        "UPDATE rowq_waits SET until_us = until_us - 7200000000, check_us = check_us - 7200000000");
    const auto queue = admin.stats().queues.at(0);
    EXPECT_EQ(queue.due, Count{1});
    EXPECT_EQ(queue.waiting, Count{1});
    EXPECT_EQ(queue.kinds.at(0).jobs.at(JobState::due), Count{1});
    EXPECT_LT(queue.oldest_due.value(), admin.info().now - 59min);

    WorkflowClient(client, table).send_event("go");
    EXPECT_TRUE(admin.stats().has_pending_wakeups);
}

}} // namespace rowq::test
