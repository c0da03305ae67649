// Which jobs are claimed, in what order, and how many at a time.
#include "support/matrix.hpp"

#include <rowq/admin.hpp>
#include <rowq/json.hpp>

#include <algorithm>
#include <mutex>
#include <set>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class Claims : public QueueTest {
protected:
    // Runs a broker until `expected` jobs are acked. Returns the job ids in delivery order.
    std::vector<std::string> run_all(const rowq::Table<void>& table, std::size_t expected) {
        std::mutex mutex;
        std::vector<std::string> ids;
        Broker broker = this->broker();
        broker
            .subscribe(
                table, "q",
                [&](const std::string&, const Delivery& delivery) {
                    const std::lock_guard lock(mutex);
                    ids.push_back(to_string(delivery.id()));
                })
            .poll_interval(often);
        broker.start();
        EXPECT_TRUE(eventually_settled(Outcome::Type::ack, expected)) << recorder->troubles();
        // Wait for one more claim, which must find nothing.
        const std::size_t waited = recorder->count(BrokerEvent::Type::idle);
        EXPECT_TRUE(eventually_reported(BrokerEvent::Type::idle, waited + 1));
        broker.stop();
        return ids;
    }
};

ROWQ_EVERY_CASE(Claims);

TEST_P(Claims, are_ordered_by_priority_then_due_time_then_id) {
    add({.id = 1, .priority = 2, .due = "2020-01-01 00:00:00.000001"});
    add({.id = 2, .priority = -1, .due = "2020-01-03 00:00:00.000000"});
    add({.id = 3, .priority = -1, .due = "2020-01-02 00:00:00.000000"});
    add({.id = 10, .priority = 2, .due = "2020-01-01 00:00:00.000000"});
    add({.id = 9, .priority = 2, .due = "2020-01-01 00:00:00.000000"});
    add({.id = 4, .priority = 0});
    const std::vector<std::string> expected{"3", "2", "4", "9", "10", "1"};
    EXPECT_EQ(run_all(jobs(), 6), expected);
}

TEST_P(Claims, are_ordered_by_id_without_priority_and_retry_after) {
    add({.id = 3, .priority = 0});
    add({.id = 1, .priority = 9});
    add({.id = 2, .priority = 5});
    const Roles roles{.priority = false, .retry_after = false};
    EXPECT_EQ(run_all(jobs(roles), 3), (std::vector<std::string>{"1", "2", "3"}));
}

// Statistics and claims must agree that a job with a NULL retry_after is due.
TEST_P(Claims, treat_null_retry_after_as_due) {
    const std::string time = of("timestamptz", "TEXT", "datetime(6)");
    for (const bool priority : {false, true}) {
        SCOPED_TRACE(priority);
        session().run(
            "CREATE TABLE undated(id INTEGER PRIMARY KEY, queue varchar(99), priority INTEGER, retry_after " +
            time + ", attempt INTEGER DEFAULT 1, locked_until " + time +
            ", account TEXT, headers TEXT DEFAULT ('{}'), payload TEXT)");
        session().run(
            "INSERT INTO undated(id, queue, priority, retry_after, account, payload) VALUES "
            "(1, 'q', 0, '2020-01-01 00:00:00.000000', '1', 'x'), (2, 'q', 0, NULL, '2', 'x'), "
            "(3, 'q', 0, '2100-01-01 00:00:00.000000', '3', 'x'), (4, 'q', 1, NULL, '4', 'x')");
        const auto table = describe(strategy(), {.priority = priority}, "undated");
        Broker inspector = broker();
        const auto groups = Admin(inspector, table).stats().queues;
        ASSERT_EQ(groups.size(), 1U);
        EXPECT_EQ(groups[0].due.value, 3);
        EXPECT_EQ(groups[0].scheduled.value, 1);
        auto ids = run_all(table, priority ? 6 : 3);
        std::sort(ids.begin(), ids.end());
        EXPECT_EQ(ids, (std::vector<std::string>{"1", "2", "4"}));
        session().run("DROP TABLE undated");
    }
}

TEST_P(Claims, leave_rows_that_are_not_claimable) {
    add({.id = 1, .queue = "other"});
    add({.id = 2, .due = far_future});
    add({.id = 3});
    session().run("UPDATE jobs SET processed_at = '2020-01-01 00:00:00.000000' WHERE id = 3");
    add({.id = 4});
    add({.id = 5});
    session().run(
        "UPDATE jobs SET locked_until = " + instant_from_now(database(), 3'600) + " WHERE id = 5");
    std::vector<std::string> expected{"4"};
    if (!lease()) expected.emplace_back("5"); // Only the lease strategy reads locked_until.
    EXPECT_EQ(run_all(jobs({.processed_at = true}), expected.size()), expected);
    EXPECT_EQ(session().column("SELECT id FROM jobs WHERE id < 4 ORDER BY id").size(), 3U);
    EXPECT_EQ(count("attempt <> 1 AND id < 4"), 0);
}

TEST_P(Claims, take_a_row_whose_lease_has_ended) {
    add({.id = 1, .attempt = 2});
    session().run("UPDATE jobs SET locked_until = '2020-01-01 00:00:00.000000'");
    EXPECT_EQ(run_all(jobs(), 1), (std::vector<std::string>{"1"}));
}

TEST_P(Claims, take_all_jobs_when_there_is_no_queue_column) {
    add({.id = 1, .queue = "a"});
    add({.id = 2, .queue = "b"});
    Broker broker = this->broker();
    std::atomic<int> runs{0};
    broker.subscribe(jobs({.queue = false}), [&](const std::string&) { ++runs; })
        .poll_interval(often);
    broker.start();
    EXPECT_TRUE(eventually([&] { return count() == 0; }));
    EXPECT_EQ(runs, 2);
}

TEST_P(Claims, start_a_delayed_row_when_it_is_due) {
    const auto before = std::chrono::system_clock::now();
    session().run(
        "INSERT INTO jobs(id, retry_after, payload) VALUES(1, " +
        instant_from_now(database(), 1.5) + ", 'x')");
    Timestamp started{};
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&) {
                started =
                    std::chrono::floor<std::chrono::microseconds>(std::chrono::system_clock::now());
            })
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack));
    broker.stop();
    EXPECT_GE(started - before, 1'490ms); // SQLite rounds the due time.
}

TEST_P(Claims, hold_no_more_rows_than_there_are_workers) {
    insert_range(session(), 1, 200);
    Gate gate;
    std::mutex mutex;
    std::set<std::string> running;
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&, const Delivery& delivery) {
                {
                    const std::lock_guard lock(mutex);
                    running.insert(to_string(delivery.id()));
                }
                gate.wait();
            })
        .workers(10)
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually([&] {
        const std::lock_guard lock(mutex);
        return running.size() == 10;
    })) << recorder->troubles();
    std::size_t claimed = 0;
    for (const RecordedEvent& recorded : recorder->all(BrokerEvent::Type::claimed))
        claimed += recorded.count;
    EXPECT_EQ(claimed, 10U);
    if (lease()) {
        EXPECT_EQ(count("locked_until IS NOT NULL"), 10);
    }
    if (advisory()) {
        EXPECT_EQ(count("attempt = 2"), 10);
    }
    if (row_lock() && !sqlite()) {
        EXPECT_EQ(session().column("SELECT id FROM jobs FOR UPDATE SKIP LOCKED").size(), 190U);
    }
    {
        const std::lock_guard lock(mutex);
        for (int id = 1; id <= 10; ++id) EXPECT_TRUE(running.contains(std::to_string(id))) << id;
    }
    gate.open();
}

TEST_P(Claims, report_the_attempt_before_it_is_incremented) {
    add({.id = 1, .attempt = 1});
    add({.id = 2, .attempt = 4});
    session().run(
        "INSERT INTO jobs(id, retry_after, payload) VALUES(3, '2020-01-01 00:00:00.000000', 'x')");
    std::mutex mutex;
    std::vector<int> attempts;
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&, const Delivery& delivery) {
                const std::lock_guard lock(mutex);
                attempts.push_back(delivery.attempt());
            })
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 3));
    broker.stop();
    EXPECT_EQ(attempts, (std::vector<int>{1, 4, 1}));
}

TEST_P(Claims, report_queue_headers_and_payload) {
    add({.id = 7, .payload = "\"ä, 'q' and \\\\\"", .headers = R"({"trace": "a b"})"});
    std::string payload;
    std::string group;
    std::string headers;
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string& text, const Delivery& delivery) {
                payload = text;
                group = delivery.queue();
                headers = delivery.headers();
            })
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack));
    broker.stop();
    EXPECT_EQ(payload, "\"ä, 'q' and \\\\\"");
    EXPECT_EQ(group, "q");
    EXPECT_EQ(nlohmann::json::parse(headers)["trace"], "a b");
}

TEST_P(Claims, without_the_roles_report_the_first_attempt_and_empty_headers) {
    add({.id = 1});
    int attempt = -1;
    std::string headers;
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs({.attempt = false, .headers = false}), "q",
            [&](const std::string&, const Delivery& delivery) {
                attempt = delivery.attempt();
                headers = delivery.headers();
            })
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack));
    broker.stop();
    EXPECT_EQ(attempt, 1);
    EXPECT_EQ(headers, "{}");
}

TEST_P(Claims, two_brokers_never_claim_the_same_job) {
    const int rows = scaled(1'000);
    insert_range(session(), 1, rows);
    std::mutex mutex;
    std::multiset<std::string> runs;
    const auto handler = [&](const std::string& payload) {
        const std::lock_guard lock(mutex);
        runs.insert(payload);
    };
    Broker first = broker();
    Broker second = broker();
    for (Broker* broker : {&first, &second})
        broker->subscribe(jobs(), "q", handler).workers(4).poll_interval(often);
    first.start();
    second.start();
    EXPECT_TRUE(eventually([&] { return count() == 0; })) << recorder->troubles();
    first.stop();
    second.stop();
    EXPECT_EQ(runs.size(), static_cast<std::size_t>(rows));
    EXPECT_EQ(std::set<std::string>(runs.begin(), runs.end()).size(), runs.size());
    EXPECT_EQ(recorder->troubles(), "");
}

using ClaimsBesideSettlements = Claims;

ROWQ_CASES(ClaimsBesideSettlements, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::row_lock;
           }));

TEST_P(ClaimsBesideSettlements, go_on_while_workers_wait_for_commits) {
    insert_range(session(), 1, 4);
    // This session's write lock blocks acks but not claims.
    const auto other = database().connect();
    other->run("BEGIN IMMEDIATE");
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", [](const std::string&) {}).workers(4);
    broker.start();
    EXPECT_TRUE(eventually_reported(BrokerEvent::Type::started, 4)) << recorder->troubles();
    other->run("ROLLBACK");
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 4)) << recorder->troubles();
}

using ClaimsOnPostgres = Claims;

ROWQ_CASES(ClaimsOnPostgres, cases_of(Server::postgres));

TEST_P(ClaimsOnPostgres, skip_rows_locked_by_another_session) {
    insert_range(session(), 1, 102);
    // Job 102 shares its lock key with a locked row.
    session().run("UPDATE jobs SET account = '1' WHERE id = 102");
    const auto other = database().connect();
    other->run("BEGIN; SELECT 1 FROM jobs WHERE id <= 100 FOR UPDATE");
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", [](const std::string&) {}).workers(2).poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 2)) << recorder->troubles();
    EXPECT_EQ(count("id <= 100 AND attempt = 1"), 100);
    other->run("ROLLBACK");
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 102)) << recorder->troubles();
    EXPECT_EQ(recorder->troubles(), "");
}

}} // namespace rowq::test
