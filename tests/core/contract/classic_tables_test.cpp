// The two classic uses of SKIP LOCKED, on tables of the user's own: a registry of timed tasks, and a status table.
#include "support/matrix.hpp"

#include <atomic>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class TimedTasks : public QueueTest {
protected:
    // Returns the attempt of each of the first runs. Every second one fails.
    std::vector<int> attempts_with(const std::string& ack, std::size_t runs, bool writes) {
        add({.id = 1});
        session().run("UPDATE jobs SET retry_after = '2020-01-01 00:00:00.000000'");
        std::vector<int> attempts;
        Broker worker = broker();
        const auto run = [&](const Delivery& delivery) {
            attempts.push_back(delivery.attempt());
            return attempts.size() % 2 == 1 ? retry() : rowq::ack();
        };
        auto subscription =
            writes ? worker.subscribe(
                         jobs(), "q",
                         [&](const std::string&, const Delivery& delivery, Tx& tx) {
                             tx.run("UPDATE jobs SET payload = 'ran'");
                             return run(delivery);
                         })
                   : worker.subscribe(jobs(), "q", [&](const std::string&, const Delivery& one) {
                         return run(one);
                     });
        subscription.sql({.ack = ack}).workers(1).max_attempts(3).dead_letter("dead");
        subscription.poll_interval(often);
        worker.start();
        EXPECT_TRUE(eventually([&] {
            return recorder->count(BrokerEvent::Type::settled) >= runs ||
                   count("queue = 'dead'") > 0;
        }));
        worker.stop();
        attempts.resize(std::min(attempts.size(), runs));
        return attempts;
    }

    void expect_a_fresh_start_after_each_ack(bool writes) {
        // The task is far behind, so that it is due again at once.
        const auto later =
            of("retry_after + interval '1 hour'", "datetime(retry_after, '+1 hour')",
               "retry_after + INTERVAL 1 HOUR");
        std::vector<int> expected;
        for (int i = 0; i < 16; ++i) expected.push_back(i % 2 + 1);
        EXPECT_EQ(
            attempts_with(
                "UPDATE jobs SET retry_after = " + later + " WHERE id = {id}", 16, writes),
            expected);
        EXPECT_FALSE(recorder->has_said(BrokerEvent::Type::warning, "redelivered"));
    }
};
ROWQ_EVERY_CASE(TimedTasks);

TEST_P(TimedTasks, start_afresh_after_an_ack_that_moves_their_due_time) {
    expect_a_fresh_start_after_each_ack(false);
}

TEST_P(TimedTasks, start_afresh_if_that_ack_commits_the_handlers_writes) {
    expect_a_fresh_start_after_each_ack(true);
}

TEST_P(TimedTasks, die_of_an_ack_that_leaves_their_due_time_alone) {
    attempts_with("UPDATE jobs SET priority = priority + 1 WHERE id = {id}", 100, false);
    EXPECT_EQ(count("queue = 'dead'"), 1);
}

class StatusTables : public QueueTest {
protected:
    static constexpr auto plain = table("tasks").id("id").payload("payload");
    static constexpr auto with_status =
        plain.status("status", {.pending = "pending", .running = "processing", .done = "done"});

    void SetUp() override {
        QueueTest::SetUp();
        if (IsSkipped()) return;
        session().run(
            "CREATE TABLE tasks (id integer PRIMARY KEY, payload text, status varchar(20),"
            " worker_id varchar(99), started_at " +
            of("timestamptz", "text", "datetime(6)") +
            "); INSERT INTO tasks (id, payload, status) VALUES (1, 'a', 'pending')");
    }
    std::string refusal_of(const Table<void>& described) {
        Broker worker = broker();
        worker.subscribe(described, [](const std::string&) { return snooze(1h); });
        const auto error = start_error(worker);
        return error ? error->what() : "";
    }
};
ROWQ_CASES(StatusTables, cases_of(ClaimStrategy::lease));

TEST_P(StatusTables, are_refused_if_nobody_could_see_their_worker) {
    const auto error = refusal_of(with_status.started_at("started_at").locked_by("worker_id"));
    EXPECT_NE(error.find("locked_at = \"started_at\""), std::string::npos) << error;
    EXPECT_NE(refusal_of(plain.locked_by("worker_id")).find("locked_at"), std::string::npos);
    EXPECT_NE(refusal_of(with_status.locked_by("worker_id").lock_key("{id}")), "");
    // This one records who has finished a job, and promises no more.
    EXPECT_EQ(
        refusal_of(
            plain.status("status", {.pending = "pending", .done = "done"}).locked_by("worker_id")),
        "");
}

TEST_P(StatusTables, show_a_running_job_and_count_its_attempts_from_one) {
    std::vector<int> attempts;
    Broker worker = broker();
    const auto handler = [&](const std::string&, const Delivery& delivery) {
        attempts.push_back(delivery.attempt());
        EXPECT_EQ(
            session().number(
                "SELECT count(worker_id) + count(started_at) FROM tasks WHERE status = 'processing'"),
            2);
        return attempts.size() == 1 ? retry() : ack();
    };
    worker.subscribe(with_status.locked_at("started_at").locked_by("worker_id"), handler)
        .poll_interval(often)
        .drain();
    worker.run();
    EXPECT_EQ(attempts, (std::vector{1, 2}));
}

}} // namespace rowq::test
