// The row lock strategy: one transaction per delivery, and what happens when it is lost.
#include "support/matrix.hpp"

#include <sys/resource.h>

#include <atomic>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

using RowLock = QueueTest;

ROWQ_CASES(RowLock, cases_of(ClaimStrategy::row_lock));

TEST_P(RowLock, keeps_the_row_and_its_attempt_untouched_while_the_handler_runs) {
    add({.id = 1});
    const Rows before = session().rows("SELECT * FROM jobs");
    Gate gate;
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", [&](const std::string&) { gate.wait(); }).poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    EXPECT_EQ(session().rows("SELECT * FROM jobs"), before);
    if (!sqlite()) {
        EXPECT_TRUE(session().rows("SELECT id FROM jobs FOR UPDATE SKIP LOCKED").empty());
    }
    gate.open();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack));
}

TEST_P(RowLock, keeps_the_row_from_every_other_broker) {
    add({.id = 1});
    Gate gate;
    auto other_told = std::make_shared<Recorder>();
    Broker broker = this->broker();
    Broker other(database().url(), options().observer(other_told));
    broker.subscribe(jobs(), "q", [&](const std::string&) { gate.wait(); }).poll_interval(often);
    other.subscribe(jobs(), "q", [](const std::string&) {}).poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    other.start();
    add({.id = 2});
    ASSERT_TRUE(eventually([&] { return other_told->settled(Outcome::Type::ack) == 1; }));
    EXPECT_EQ(other_told->all(BrokerEvent::Type::settled).front().row, "2");
    EXPECT_EQ(count("id = 1"), 1);
    gate.open();
    EXPECT_TRUE(eventually([&] { return count() == 0; }));
    EXPECT_EQ(other_told->count(BrokerEvent::Type::started), 1U);
}

using RowLockOnPostgres = RowLock;

ROWQ_CASES(RowLockOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::row_lock;
           }));

using RowLockOnServers = RowLock;

ROWQ_CASES(RowLockOnServers, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::row_lock;
           }));

// Counts context switches per job. A worker settles and claims in one round trip, so it blocks
// once. MySQL and MariaDB send the four responses separately, so there it may block four times.
TEST_P(RowLockOnServers, workers_do_not_wait_for_each_other) {
    const int rows = scaled(2'000);
    insert_range(session(), 1, rows);
    const auto waits = [] {
        rusage usage{};
        ::getrusage(RUSAGE_SELF, &usage);
        return usage.ru_nvcsw;
    };
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", [](const std::string&) {}).workers(2).poll_interval(often);
    const auto before = waits();
    broker.start();
    const auto done = [&] { return count() == 0; };
    // Poll rarely, because this thread's context switches are counted too.
    ASSERT_TRUE(eventually(soon, done, 100ms)) << recorder->troubles();
    const auto each = static_cast<double>(waits() - before) / rows;
    EXPECT_LT(each, (postgres() ? 1.5 : 4.5) * slowdown);
    RecordProperty("waits_a_row", std::to_string(each));
}

TEST_P(RowLockOnServers, lost_lock_stops_the_handler_and_redelivers_the_job) {
    add({.id = 1});
    Gate gate;
    std::atomic<int> runs{0};
    std::atomic<int> stopped{0};
    std::atomic<bool> lost{false};
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&, const Delivery& delivery) {
                if (++runs > 1) return ack();
                stopped += gate.wait_for_stop(delivery.stop_token()) ? 1 : 0;
                lost = delivery.lost();
                return ack();
            })
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    const std::string holders =
        of("state LIKE 'idle in transaction%'", "",
           "id IN (SELECT trx_mysql_thread_id FROM information_schema.innodb_trx)");
    ASSERT_TRUE(eventually_in_innodb([&] { return terminate_sessions(session(), holders) == 1; }));
    ASSERT_TRUE(eventually([&] { return stopped == 1; })) << "the stop token did not fire";
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::error));
    const RecordedEvent recorded = recorder->all(BrokerEvent::Type::error).front();
    ASSERT_TRUE(recorded.error);
    EXPECT_EQ(recorded.error->code(), ErrorCode::lock_lost);
    EXPECT_EQ(recorded.row, "1");
    EXPECT_TRUE(lost);
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::lost));
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
    EXPECT_EQ(recorder->count(BrokerEvent::Type::lost), 1U);
    EXPECT_EQ(recorder->count(BrokerEvent::Type::settled), 1U);
    EXPECT_EQ(count(), 0);
    const auto started = recorder->all(BrokerEvent::Type::started);
    ASSERT_EQ(started.size(), 2U);
    EXPECT_EQ(started[1].attempt, 1) << "a lost lock spends no attempt";
}

TEST_P(RowLockOnPostgres, idle_in_transaction_timeout_warns_and_stops_the_handler) {
    const std::string name = session().one("SELECT current_database()");
    session().run("ALTER DATABASE " + name + " SET idle_in_transaction_session_timeout = '300ms'");
    add({.id = 1});
    Gate gate;
    std::atomic<int> stopped{0};
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&, const Delivery& delivery) {
                stopped += gate.wait_for_stop(delivery.stop_token()) ? 1 : 0;
            })
        .poll_interval(often);
    broker.start();
    bool warned = false;
    for (const RecordedEvent& recorded : recorder->all(BrokerEvent::Type::warning))
        warned |= recorded.text.find("idle_in_transaction_session_timeout") != std::string::npos;
    EXPECT_TRUE(warned);
    EXPECT_TRUE(eventually([&] { return stopped >= 1; })) << "the stop token did not fire";
    EXPECT_TRUE(eventually([&] { return !recorder->errors(ErrorCode::lock_lost).empty(); }));
    EXPECT_EQ(recorder->count(BrokerEvent::Type::settled), 0U);
    EXPECT_EQ(count(), 1);
}

TEST_P(RowLockOnPostgres, holds_one_connection_per_job_in_flight) {
    insert_range(session(), 1, 5);
    Gate gate;
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", [&](const std::string&) { gate.wait(); })
        .workers(5)
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started, 5)) << recorder->troubles();
    EXPECT_EQ(
        session().number("SELECT count(*) FROM pg_stat_activity WHERE datname = "
                         "current_database() AND state LIKE 'idle in transaction%'"),
        5);
    gate.open();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 5));
}

}} // namespace rowq::test
