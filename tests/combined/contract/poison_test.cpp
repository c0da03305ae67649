// An expired lease is evidence of a crash; an ordinary retry is not.
#include "core/engine/claim/open_queue.hpp"
#include "core/storage/db/pool.hpp"
#include "support/matrix.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>
#include <rowq/kinds.hpp>

#include <algorithm>
#include <atomic>
#include <thread>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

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
    EXPECT_TRUE(eventually_reported(BrokerEvent::Type::started, 4));
    gate.open();
}

class Suspects : public QueueTest {
protected:
    // Adds jobs whose worker has crashed, and whose next attempt has the given number.
    void add_crashed(int first, int last, int attempt) {
        for (int id = first; id <= last; ++id)
            add({.id = id, .payload = "long", .attempt = attempt});
        session().run("UPDATE jobs SET locked_until = retry_after WHERE payload = 'long'");
    }
    [[nodiscard]] auto handler() {
        return [this](const std::string& payload) {
            if (payload != "long") return;
            ++long_jobs;
            gate.wait();
        };
    }
    // A kind that is never pushed has the given limit, and "other" has 25 attempts.
    void start_with_kinds(Broker& broker, int limit_of_unused_kind) {
        session().run("ALTER TABLE jobs ADD COLUMN kind varchar(20) DEFAULT 'other'");
        Kinds kinds;
        kinds.add("unused", handler()).max_attempts(limit_of_unused_kind);
        kinds.add("other", handler());
        broker.subscribe(jobs().kind("kind"), "q", kinds).workers(4).dead_letter("failed");
        broker.start();
    }

    std::atomic<int> long_jobs = 0;
    Gate gate;
};

ROWQ_CASES(Suspects, cases_of(ClaimStrategy::lease));

TEST_P(Suspects, run_one_at_a_time_beside_ordinary_jobs) {
    add_crashed(1, 20, 2);
    insert_range(session(), 21, 120);
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", handler()).workers(4).max_attempts(3).dead_letter("failed");
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 100)) << recorder->troubles();
    EXPECT_EQ(long_jobs, 1);
    EXPECT_EQ(count("attempt = 2 AND locked_until < " + instant_from_now(database(), 0)), 19)
        << "the others keep their attempt, and the mark of the crash";
    gate.open();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 120)) << recorder->troubles();
    EXPECT_LE(recorder->count(BrokerEvent::Type::released), 8U)
        << "waiting suspects are not claimed";
}

TEST_P(Suspects, have_a_batch_of_their_own) {
    add_crashed(1, 3, 2);
    insert_range(session(), 4, 40);
    Broker broker = this->broker();
    const auto handle_batch = [&](std::span<const std::string> payloads) {
        for (const auto& payload : payloads) handler()(payload);
    };
    broker.subscribe(jobs(), "q", handle_batch)
        .batch(10)
        .workers(2)
        .max_attempts(3)
        .dead_letter("failed");
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 37)) << recorder->troubles();
    EXPECT_EQ(long_jobs, 1);
    gate.open();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 40)) << recorder->troubles();
}

TEST_P(Suspects, hold_up_no_other_job_of_their_partition_key) {
    add_crashed(1, 6, 3);
    insert_range(session(), 7, 30);
    session().run("UPDATE jobs SET account = CASE WHEN id % 2 = 0 THEN 'even' ELSE 'odd' END");
    Broker broker = this->broker();
    broker.subscribe(jobs({.partition_key = true}), "q", handler())
        .fair()
        .workers(4)
        .max_attempts(3)
        .dead_letter("failed");
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 24)) << recorder->troubles();
    EXPECT_EQ(long_jobs, 1);
    gate.open();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 30)) << recorder->troubles();
}

// Such as long jobs that several deploys have killed.
TEST_P(Suspects, with_attempts_to_spare_are_soon_running_side_by_side) {
    add_crashed(1, 4, 3);
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", handler()).workers(4).max_attempts(5).dead_letter("failed");
    broker.start();
    EXPECT_TRUE(eventually([&] { return long_jobs == 4; }));
    gate.open();
}

TEST_P(Suspects, do_not_include_a_job_after_its_first_crash) {
    add_crashed(1, 4, 2);
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", handler()).workers(4).dead_letter("failed").backoff(1h, 1h);
    broker.start();
    EXPECT_TRUE(eventually([&] { return long_jobs == 4; }));
    EXPECT_EQ(recorder->count(BrokerEvent::Type::released), 0U);
    gate.open();
}

TEST_P(Suspects, that_have_crashed_again_let_other_jobs_go_first) {
    add_crashed(1, 1, 6);
    insert_range(session(), 2, 20);
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", handler()).dead_letter("failed").backoff(1h, 1h);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 19)) << recorder->troubles();
    ASSERT_TRUE(eventually([&] { return long_jobs == 1; }));
    EXPECT_EQ(recorder->all(BrokerEvent::Type::started).back().attempt, 6);
    gate.open();
}

TEST_P(Suspects, do_not_include_a_job_that_has_no_attempt_left) {
    add_crashed(1, 1, 3);
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", handler()).workers(2).max_attempts(3).dead_letter("failed");
    broker.start();
    ASSERT_TRUE(eventually([&] { return long_jobs == 1; }));
    add({.id = 2, .queue = "later", .attempt = 4});
    session().run("UPDATE jobs SET queue = 'q', locked_until = retry_after WHERE id = 2");
    EXPECT_TRUE(eventually_settled(Outcome::Type::dead_letter));
    gate.open();
}

TEST_P(Suspects, are_judged_by_the_limit_of_their_own_kind) {
    add_crashed(1, 3, 2);
    Broker broker = this->broker();
    start_with_kinds(broker, 3);
    ASSERT_TRUE(eventually([&] { return long_jobs == 3; }));
    for (const int id : {4, 5}) add({.id = id, .payload = "long", .queue = "later", .attempt = 2});
    add({.id = 6, .queue = "later"});
    session().run("UPDATE jobs SET kind = 'unused', locked_until = retry_after WHERE id IN (4, 5)");
    gate.open();
    session().run("UPDATE jobs SET queue = 'q' WHERE id > 3");
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 6)) << recorder->troubles();
}

TEST_P(Suspects, leave_prefetching_on_beside_a_kind_with_one_attempt) {
    insert_range(session(), 1, 1'000);
    Broker broker = this->broker();
    start_with_kinds(broker, 1);
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 1'000)) << recorder->troubles();
    const auto claims = recorder->all(BrokerEvent::Type::claimed);
    EXPECT_GT(std::ranges::max(claims, {}, &RecordedEvent::count).count, 4U);
}

using RetriesWithoutCrashMark = CrashEvidence;
ROWQ_CASES(RetriesWithoutCrashMark, cases_of(ClaimStrategy::advisory));

TEST_P(RetriesWithoutCrashMark, are_no_suspects) {
    for (int id = 1; id <= 4; ++id) add({.id = id, .attempt = 2});
    Broker broker = this->broker();
    start(broker);
    EXPECT_TRUE(eventually_reported(BrokerEvent::Type::started, 4));
    gate.open();
}

TEST_P(
    RetriesWithoutCrashMark, are_no_suspects_on_any_attempt_if_the_history_shows_their_failures) {
    insert_range(session(), 1, 4);
    Broker broker = this->broker();
    migrate(broker, {.table = "jobs"});
    Admin(broker, jobs()).set_history({.enabled = true});
    std::atomic<int> late_runs = 0;
    const auto fail_at_first = [&](const std::string&, const Delivery& job) {
        if (job.attempt() < 13) return retry_after(20ms);
        ++late_runs;
        gate.wait();
        return ack();
    };
    broker.subscribe(jobs(), "q", fail_at_first)
        .workers(4)
        .poll_interval(often)
        .dead_letter("failed");
    broker.start();
    EXPECT_TRUE(eventually([&] { return late_runs == 4; }));
    EXPECT_FALSE(recorder->has_said(BrokerEvent::Type::warning, "may have crashed"));
    gate.open();
}

// A crash ends the whole process, whichever subscription or broker ran the job.
TEST_P(Suspects, of_several_queues_run_one_at_a_time_in_their_process) {
    for (int id = 1; id <= 6; ++id) add({.id = id, .queue = std::to_string(id % 3), .attempt = 2});
    session().run("UPDATE jobs SET locked_until = retry_after");
    std::atomic<int> running = 0;
    const auto work = [&](const std::string&) {
        EXPECT_EQ(++running, 1);
        std::this_thread::sleep_for(std::chrono::milliseconds(100)); // the job's work
        --running;
    };
    Broker first = broker(), second = broker();
    const WorkerPool pool{"shared", 4};
    first.subscribe(jobs(), "0", work).workers(pool).max_attempts(3).dead_letter("failed");
    first.subscribe(jobs(), "1", work).workers(pool).max_attempts(3).dead_letter("failed");
    second.subscribe(jobs(), "2", work).workers(2).max_attempts(3).dead_letter("failed");
    first.start();
    second.start();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 6)) << recorder->troubles();
}

using OrphanedClaims = QueueTest;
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
    table.set_attempt_limits({.common = 3});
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
