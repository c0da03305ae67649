// The advisory lock strategy: jobs with equal keys run one at a time, even across tables, and a
// lost session frees its key.
#include "support/matrix.hpp"

#include <atomic>
#include <map>
#include <mutex>
#include <set>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

using Advisory = QueueTest;

ROWQ_CASES(Advisory, cases_of(ClaimStrategy::advisory));

// Tracks the number of running jobs per key and the peak concurrency.
struct Running {
    std::mutex mutex;
    std::map<std::string, int> now;
    int max_per_key = 0;
    std::size_t max_keys = 0;

    void enter(const std::string& key) {
        const std::lock_guard lock(mutex);
        max_per_key = std::max(max_per_key, ++now[key]);
        max_keys = std::max(max_keys, now.size());
    }
    void leave(const std::string& key) {
        const std::lock_guard lock(mutex);
        if (--now[key] == 0) now.erase(key);
    }
};

TEST_P(Advisory, rows_of_a_key_run_one_at_a_time) {
    const int rows = 60;
    for (int id = 1; id <= rows; ++id) {
        const std::string account = std::to_string(id % 3);
        add({.id = id, .payload = account, .account = account});
    }
    Running running;
    std::mutex mutex;
    std::map<std::string, std::vector<std::int64_t>> order;
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string& account, const Delivery& delivery) {
                running.enter(account);
                {
                    const std::lock_guard lock(mutex);
                    order[account].push_back(delivery.id().integer());
                }
                std::this_thread::yield();
                running.leave(account);
            })
        .workers(6)
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, rows)) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(running.max_per_key, 1);
    for (const auto& [account, ids] : order) EXPECT_EQ(ids.size(), 20U) << account;
    EXPECT_EQ(count(), 0);
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(Advisory, jobs_with_different_keys_run_concurrently) {
    for (int id = 1; id <= 4; ++id) add({.id = id, .account = "a" + std::to_string(id)});
    Gate gate;
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", [&](const std::string&) { gate.wait(); })
        .workers(4)
        .poll_interval(often);
    broker.start();
    EXPECT_TRUE(eventually_reported(BrokerEvent::Type::started, 4)) << recorder->troubles();
    gate.open();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 4));
}

TEST_P(Advisory, a_locked_key_is_skipped_however_many_jobs_share_it) {
    for (int id = 1; id <= 150; ++id) add({.id = id, .account = "busy"});
    add({.id = 151, .payload = "free", .account = "free"});
    Gate gate;
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string& payload) {
                if (payload != "free") gate.wait();
            })
        .workers(2)
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
    EXPECT_EQ(recorder->all(BrokerEvent::Type::settled).front().row, "151");
    EXPECT_EQ(count("attempt = 2"), 1) << "no row of the held key was taken";
    gate.open();
    EXPECT_TRUE(eventually([&] { return count() == 0; }));
}

TEST_P(Advisory, a_key_belongs_to_the_database_not_to_a_table) {
    create_table(database(), "transfers");
    add({.id = 1, .account = "7"});
    Gate gate;
    auto other_told = std::make_shared<Recorder>();
    Broker broker = this->broker();
    Broker other(database().url(), options().observer(other_told));
    broker.subscribe(jobs(), "q", [&](const std::string&) { gate.wait(); }).poll_interval(often);
    other.subscribe(describe(strategy(), {}, "transfers"), "q", [](const std::string&) {})
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    insert(session(), {.id = 1, .account = "7"}, "transfers");
    insert(session(), {.id = 2, .account = "8"}, "transfers");
    other.start();
    ASSERT_TRUE(eventually([&] { return other_told->settled(Outcome::Type::ack) == 1; }));
    EXPECT_EQ(other_told->all(BrokerEvent::Type::settled).front().row, "2");
    EXPECT_EQ(session().one("SELECT attempt FROM transfers"), "1");
    gate.open();
    EXPECT_TRUE(eventually([&] { return other_told->settled(Outcome::Type::ack) == 2; }));
}

TEST_P(Advisory, a_null_in_a_key_reads_as_empty_text) {
    add({.id = 1});
    add({.id = 2});
    add({.id = 3, .account = ""});
    session().run("UPDATE jobs SET account = NULL WHERE id < 3");
    Running running;
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&) {
                running.enter("");
                std::this_thread::sleep_for(5ms);
                running.leave("");
            })
        .workers(3)
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 3)) << recorder->troubles();
    EXPECT_EQ(running.max_per_key, 1);
}

TEST_P(Advisory, counts_the_attempt_at_the_claim_and_leaves_no_transaction_open) {
    add({.id = 1});
    Gate gate;
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", [&](const std::string&) { gate.wait(); }).poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    EXPECT_EQ(session().one("SELECT attempt FROM jobs"), "2");
    if (postgres()) {
        EXPECT_EQ(
            session().number("SELECT count(*) FROM pg_stat_activity WHERE datname = "
                             "current_database() AND state LIKE 'idle in transaction%'"),
            0);
    }
    gate.open();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack));
}

using AdvisoryOnPostgres = Advisory;

ROWQ_CASES(AdvisoryOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::advisory;
           }));

TEST_P(AdvisoryOnPostgres, locks_one_key_for_one_row_whatever_the_backlog) {
    insert_range(session(), 1, 400);
    session().run("UPDATE jobs SET processed_at = now() WHERE id % 2 = 0; ANALYZE jobs");
    Gate gate;
    Broker broker = this->broker();
    broker.subscribe(jobs({.processed_at = true}), "q", [&](const std::string&) { gate.wait(); })
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    const std::string locks = "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND "
                              "database = (SELECT oid FROM pg_database WHERE datname = "
                              "current_database())";
    EXPECT_EQ(session().number(locks), 1);
    EXPECT_EQ(recorder->all(BrokerEvent::Type::started).front().row, "1");
    gate.open();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 200)) << recorder->troubles();
    EXPECT_TRUE(eventually([&] { return session().number(locks) == 0; })) << "a key is still held";
}

using AdvisoryOnServers = Advisory;

ROWQ_CASES(AdvisoryOnServers, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::advisory;
           }));

TEST_P(
    AdvisoryOnServers, a_terminated_session_stops_the_handler_refuses_its_ack_and_frees_the_key) {
    add({.id = 1, .account = "a"});
    Gate gate;
    std::atomic<int> runs{0};
    std::atomic<int> stopped{0};
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&, const Delivery& delivery) {
                if (++runs == 1) stopped += gate.wait_for_stop(delivery.stop_token()) ? 1 : 0;
                return ack();
            })
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    const std::string holders =
        of("pid IN (SELECT pid FROM pg_locks WHERE locktype = 'advisory')", "",
           "id = IS_USED_LOCK(CONCAT(DATABASE(), '.accounts-a'))");
    ASSERT_EQ(terminate_sessions(session(), holders), 1);
    ASSERT_TRUE(eventually([&] { return stopped == 1; })) << "the stop token did not fire";
    ASSERT_TRUE(eventually([&] { return !recorder->errors(ErrorCode::lock_lost).empty(); }))
        << recorder->troubles();
    EXPECT_EQ(recorder->errors(ErrorCode::lock_lost).front().row, "1");
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
    const auto started = recorder->all(BrokerEvent::Type::started);
    ASSERT_EQ(started.size(), 2U);
    EXPECT_EQ(started[1].attempt, 2);
    EXPECT_EQ(count(), 0);
}

// A settlement and the next claim are sent in one round trip.
TEST_P(AdvisoryOnServers, a_failed_claim_does_not_undo_the_preceding_settlement) {
    add({.id = 1, .account = "a"});
    add({.id = 2, .account = "b"});
    session().run(
        of("CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS "
           "$$BEGIN RAISE EXCEPTION 'kept by audit'; END$$; CREATE TRIGGER refuse BEFORE "
           "UPDATE ON jobs FOR EACH ROW WHEN (old.id = 2) EXECUTE FUNCTION refuse()",
           "",
           "CREATE TRIGGER refuse BEFORE UPDATE ON jobs FOR EACH ROW BEGIN IF old.id = 2 "
           "THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'kept by audit'; END IF; END"));
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", [](const std::string&) {}).poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
    ASSERT_TRUE(eventually([&] { return !recorder->errors(ErrorCode::database).empty(); }));
    EXPECT_EQ(session().column("SELECT id FROM jobs"), std::vector<std::string>{"2"});
    session().run(of("DROP TRIGGER refuse ON jobs", "", "DROP TRIGGER refuse"));
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 2)) << recorder->troubles();
    EXPECT_EQ(recorder->count(BrokerEvent::Type::started), 2U);
}

TEST_P(Advisory, a_table_without_an_attempt_column_runs_each_row_once) {
    const int rows = scaled(300);
    insert_range(session(), 1, rows);
    session().run("UPDATE jobs SET account = CAST(id % 7 AS char(20))");
    std::mutex mutex;
    std::multiset<std::string> runs;
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs({.attempt = false}), "q",
            [&](const std::string& payload) {
                const std::lock_guard lock(mutex);
                runs.insert(payload);
            })
        .workers(6)
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, static_cast<std::size_t>(rows)))
        << recorder->troubles();
    broker.stop();
    EXPECT_EQ(runs.size(), static_cast<std::size_t>(rows));
    EXPECT_EQ(std::set<std::string>(runs.begin(), runs.end()).size(), runs.size());
}

}} // namespace rowq::test
