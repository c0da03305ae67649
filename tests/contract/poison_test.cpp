// An expired lease is evidence of a crash; an ordinary retry is not.
#include "engine/claim/open_queue.hpp"
#include "storage/db/pool.hpp"
#include "support/matrix.hpp"

#include <atomic>
#include <thread>

namespace rowq::test { namespace {

class CrashEvidence : public QueueTest {
protected:
    void start(Broker& broker) {
        broker.subscribe(jobs(), "q", [this](const std::string&) { gate.wait(); })
            .workers(4)
            .max_attempts(2)
            .dead_letter("failed");
        broker.start();
    }

    Gate gate;
};

ROWQ_CASES(CrashEvidence, cases_of(ClaimStrategy::lease));

TEST_P(CrashEvidence, is_absent_for_ordinary_retries_which_run_concurrently) {
    for (int id = 1; id <= 4; ++id) add({.id = id, .attempt = 2});
    Broker broker = this->broker();
    start(broker);
    EXPECT_TRUE(eventually_reported(Event::Kind::started, 4));
    gate.open();
}

// The constraint fails if a claim counts an attempt for jobs 2 to 4, even for a moment.
TEST_P(CrashEvidence, isolates_a_job_and_leaves_the_other_suspects_unchanged) {
    for (int id = 1; id <= 4; ++id) add({.id = id, .attempt = 2});
    session().run("UPDATE jobs SET locked_until = retry_after");
    if (postgres())
        session().run("ALTER TABLE jobs ADD CONSTRAINT spared CHECK (id = 1 OR attempt = 2)");
    Broker broker = this->broker();
    start(broker);
    EXPECT_TRUE(eventually_reported(Event::Kind::started));
    EXPECT_TRUE(eventually_reported(Event::Kind::released, 4));
    EXPECT_EQ(count("attempt = 3"), 1);
    EXPECT_EQ(count("attempt = 2 AND locked_until < " + instant_from_now(database(), 0)), 3);
    if (postgres()) session().run("ALTER TABLE jobs DROP CONSTRAINT spared");
    gate.open();
    EXPECT_TRUE(eventually_settled(Outcome::Kind::ack, 4)) << recorder->troubles();
}

class SuspectsOfSeveralQueues : public QueueTest {};
ROWQ_CASES(SuspectsOfSeveralQueues, cases_where([](const Case& c) {
               return c.strategy != ClaimStrategy::row_lock;
           }));

// A crash ends the whole process, whichever subscription or broker ran the job.
TEST_P(SuspectsOfSeveralQueues, run_one_at_a_time_in_their_process) {
    for (int id = 1; id <= 6; ++id) add({.id = id, .queue = std::to_string(id % 3), .attempt = 2});
    if (lease()) session().run("UPDATE jobs SET locked_until = retry_after");
    std::atomic<int> running = 0;
    const auto handler = [&](const std::string&) {
        EXPECT_EQ(++running, 1);
        std::this_thread::sleep_for(std::chrono::milliseconds(100)); // the job's work
        --running;
    };
    Broker first = broker(), second = broker();
    const WorkerPool pool{"shared", 4};
    first.subscribe(jobs(), "0", handler).workers(pool).max_attempts(3).dead_letter("failed");
    first.subscribe(jobs(), "1", handler).workers(pool).max_attempts(3).dead_letter("failed");
    second.subscribe(jobs(), "2", handler).workers(2).max_attempts(3).dead_letter("failed");
    first.start();
    second.start();
    EXPECT_TRUE(eventually_settled(Outcome::Kind::ack, 6)) << recorder->troubles();
}

class OrphanedClaims : public QueueTest {};
ROWQ_CASES(OrphanedClaims, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::advisory;
           }));

// The server still executes the claims that a process sent before it crashed, one per worker.
TEST_P(OrphanedClaims, leave_a_job_its_last_attempt) {
    add({.id = 1});
    const auto server = detail::db::open_database(database().url(), {});
    const Clock clock;
    detail::SubscriptionOptions options;
    options.dead_letter = "failed";
    detail::TableSpec table(detail::Access::description(jobs()));
    table.set_attempt_limits({3});
    const auto opened = detail::claim::open_queue(
        *server, clock, detail::sql::dialect_for(server->kind()),
        {.table = table, .queue = "q", .options = options, .lease = std::chrono::minutes(1)});
    const auto& plan = std::get<detail::sql::AdvisoryPlan>(opened.queue.plan.claim);
    auto inputs = opened.queue.inputs();
    inputs.ids = inputs.locks = opened.queue.dialect.list_of({});
    auto connection = server->pool()->acquire();
    for (int worker = 0; worker < 5; ++worker) {
        detail::claim::ClaimCalls calls;
        detail::claim::append_claim(calls, plan.claim, inputs);
        inputs.lock = connection->run(calls).back().at(0, 0);
        static_cast<void>(connection->run(std::array{detail::query::bind(plan.unlock, inputs)}));
    }
    EXPECT_EQ(count("attempt = 3"), 1);
}

}} // namespace rowq::test
