// What follows the time that a TestBroker skips. All brokers have default settings, and no test sleeps.
#include "support/matrix.hpp"

#include <rowq/admin.hpp>
#include <rowq/rowq.hpp>
#include <rowq/schedule.hpp>
#include <rowq/testing.hpp>
#include <rowq/workflow.hpp>

#include <list>

#if ROWQ_WITH_SQLITE

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class SimulatedTime : public testing::Test {
protected:
    // Starts at 00:10 UTC, so that the real time of day decides nothing.
    SimulatedTime() {
        const auto now = broker.now();
        broker.jump(std::chrono::ceil<std::chrono::days>(now) + 10min - now);
    }

    TestBroker& add_broker() {
        return brokers.emplace_back(database, BrokerOptions().observer(recorder));
    }
    Publisher<std::string> to(const std::string& queue) { return {broker, jobs, queue}; }
    static void succeed(const std::string&) {}

    [[nodiscard]] std::size_t calls(std::string_view queue) const {
        std::size_t count = 0;
        for (const auto& one : brokers) count += one.calls(queue).size();
        return count;
    }
    [[nodiscard]] std::size_t rows(const std::string& from) {
        return database.run("SELECT 1 FROM " + from).size();
    }

    // Returns the stop token of a handler that runs until `may_end` opens.
    std::stop_token start_long_job(std::chrono::milliseconds timeout) {
        broker
            .subscribe(
                jobs, "q",
                [this](const std::string&, const Delivery& job) {
                    if (job.attempt() > 1) return;
                    long_job = job.stop_token();
                    has_started.open();
                    may_end.wait();
                })
            .timeout(timeout);
        to("q").push("long");
        broker.start();
        has_started.wait();
        return long_job;
    }
    // Unlike advance(), this does not make the services read the control tables early.
    void let_2_s_pass() {
        for (int step = 0; step < 20; ++step) broker.jump(100ms);
    }
    void TearDown() override { may_end.open(); }

    Gate has_started, may_end;
    std::stop_token long_job;
    std::shared_ptr<Recorder> recorder = std::make_shared<Recorder>();
    rowq::TestDatabase database;
    std::list<TestBroker> brokers;
    TestBroker& broker = add_broker();
    const rowq::Table<void> jobs = create_standard_table(broker, {.done_jobs = true});
};

TEST_F(SimulatedTime, three_brokers_go_through_a_day) {
    add_broker();
    add_broker();
    for (auto& one : brokers) {
        one.schedule(jobs, {.name = "hourly", .cron = "0 * * * *", .queue = "hourly"});
        one.schedule(jobs, {.name = "nightly", .cron = "30 3 * * *", .queue = "nightly"});
        one.subscribe(jobs, "hourly", succeed).keep_done(210min);
        one.subscribe(jobs, "nightly", [this](const std::string&, const Delivery& job) {
            const Workflow flow(job);
            flow.sleep("until the morning", 5h);
            flow.sleep("until the evening", 10h);
            to("flaky").push("report");
        });
        one.subscribe(jobs, "flaky", [](const std::string&, const Delivery& job) {
            if (job.attempt() < 4) throw std::runtime_error("not yet");
        });
        one.start();
    }

    broker.advance(18h, soon);
    EXPECT_EQ(calls("hourly"), 18);
    EXPECT_EQ(calls("nightly"), 2);
    EXPECT_EQ(calls("flaky"), 0) << "the second sleep ends at 18:30";

    broker.advance(6h, soon);
    EXPECT_EQ(calls("hourly"), 24);
    EXPECT_EQ(calls("nightly"), 3);
    EXPECT_EQ(calls("flaky"), 4);
    EXPECT_EQ(rows("rowq_jobs WHERE processed_at IS NULL"), 0);
    EXPECT_EQ(rows("rowq_jobs WHERE queue = 'hourly'"), 4) << "those since 21:00";
    EXPECT_EQ(
        recorder->count(BrokerEvent::Type::error) + recorder->count(BrokerEvent::Type::warning), 0)
        << recorder->troubles();
}

TEST_F(SimulatedTime, a_schedule_misses_its_runs_in_a_jump) {
    broker.schedule(jobs, {.name = "hourly", .cron = "0 * * * *", .queue = "q"});
    broker.subscribe(jobs, "q", succeed);
    broker.advance(2h, soon);
    EXPECT_EQ(calls("q"), 2);
    broker.jump(10h, soon);
    broker.wait_until_quiet(soon);
    EXPECT_EQ(calls("q"), 3);
}

TEST_F(SimulatedTime, a_reached_rate_limit_is_quiet_and_refills) {
    Admin(broker, jobs).set_limit({.queue = "q", .rate = Rate{1, 1h}});
    broker.subscribe(jobs, "q", succeed);
    to("q").push_many({"a", "b", "c", "d"});
    broker.wait_until_quiet(soon);
    EXPECT_EQ(calls("q"), 1);
    EXPECT_TRUE(broker.held_until());
    broker.advance(150min, soon);
    EXPECT_EQ(calls("q"), 3);
}

TEST_F(SimulatedTime, a_pause_takes_effect_within_2_s) {
    broker.subscribe(jobs, "q", succeed);
    broker.wait_until_quiet();
    Admin(add_broker(), jobs).pause("q");
    let_2_s_pass();
    EXPECT_TRUE(broker.health().subscriptions.at(0).paused);
    to("q").push("late");
    broker.wait_until_quiet();
    EXPECT_EQ(calls("q"), 0U);
}

TEST_F(SimulatedTime, a_pause_of_a_key_takes_effect_within_2_s) {
    broker.subscribe(jobs, "q", succeed);
    broker.wait_until_quiet();
    Admin(add_broker(), jobs).pause("q", {.partition_key = "a", .duration = 1h});
    let_2_s_pass();
    for (const char* key : {"a", "b"}) to("q").push(key, {.partition_key = key});
    broker.wait_until_quiet();
    EXPECT_EQ(calls("q"), 1U);
    broker.advance(59min, soon);
    EXPECT_EQ(calls("q"), 1U);
    broker.advance(2min, soon);
    EXPECT_EQ(calls("q"), 2U);
}

TEST_F(SimulatedTime, a_cancel_takes_effect_within_2_s) {
    const auto stop = start_long_job(1h);
    EXPECT_EQ(Admin(add_broker(), jobs).cancel(1, 0ms), CancelResult::requested);
    let_2_s_pass();
    EXPECT_TRUE(stop.stop_requested());
}

TEST_F(SimulatedTime, a_limit_takes_effect_within_2_s) {
    broker.subscribe(jobs, "q", succeed).workers(3);
    broker.wait_until_quiet();
    Admin(add_broker(), jobs).set_limit({.queue = "q", .rate = Rate{1, 1h}});
    let_2_s_pass();
    to("q").push_many({"a", "b", "c"});
    broker.wait_until_quiet();
    EXPECT_EQ(calls("q"), 1U);
}

TEST_F(SimulatedTime, a_job_expires_while_its_queue_is_paused) {
    const Admin admin(broker, jobs);
    broker.subscribe(jobs, "q", succeed);
    broker.start();
    admin.pause("q");
    broker.wait_until_quiet(soon);
    to("q").push("urgent", {.expires = 1h});
    to("q").push("patient", {.expires = 3h});
    broker.advance(2h, soon);
    EXPECT_EQ(calls("q"), 0);
    admin.resume("q");
    broker.wait_until_quiet(soon);
    ASSERT_EQ(calls("q"), 1);
    EXPECT_EQ(broker.calls().front().payload_as<std::string>(), "patient");
}

TEST_F(SimulatedTime, a_lease_is_renewed_until_the_job_times_out) {
    const auto stop = start_long_job(5min);
    for (int i = 0; i < 24; ++i) broker.jump(5s, soon);
    EXPECT_FALSE(stop.stop_requested());
    EXPECT_EQ(rows("rowq_jobs WHERE julianday(locked_until) > julianday('now')"), 1);
    for (int i = 0; i < 36; ++i) broker.jump(5s, soon);
    EXPECT_TRUE(stop.stop_requested());
    EXPECT_EQ(recorder->count(BrokerEvent::Type::timed_out), 1);
}

TEST_F(SimulatedTime, the_lease_of_a_crashed_worker_expires) {
    to("q").push("x");
    database.run("UPDATE rowq_jobs SET locked_until = datetime('now', '+10 minutes')");
    broker.subscribe(jobs, "q", succeed);
    broker.advance(5min, soon);
    EXPECT_EQ(calls("q"), 0);
    broker.advance(6min, soon);
    EXPECT_EQ(calls("q"), 1);
}

TEST_F(SimulatedTime, another_broker_is_elected_when_the_maintainer_stops) {
    const std::string live_leases =
        "rowq_maintenance_leases WHERE renewed_ms > (strftime('%s', 'now') - 10) * 1000";
    auto& successor = add_broker();
    for (auto& one : brokers) {
        one.subscribe(jobs, "q", succeed);
        one.wait_until_quiet(soon);
    }
    for (int i = 0; i < 30; ++i) successor.advance(1s, soon);
    EXPECT_EQ(rows(live_leases), 1);
    broker.stop();
    for (int i = 0; i < 30; ++i) successor.advance(1s, soon);
    EXPECT_EQ(rows(live_leases), 1);
}

TEST_F(SimulatedTime, a_deferred_job_has_run_when_the_broker_is_quiet) {
    broker.subscribe(jobs, "q", [this](const std::string& payload) {
        if (payload == "first")
            to("q").push("second", {.unique_key = "key", .on_conflict = OnConflict::follow});
    });
    to("q").push("first", {.unique_key = "key"});
    broker.wait_until_quiet(soon);
    EXPECT_EQ(calls("q"), 2);
}

TEST_F(SimulatedTime, belongs_to_one_database_and_to_all_its_brokers) {
    broker.subscribe(jobs, "q", succeed);
    broker.jump(1'000h);
    Broker of_application(database.url());
    Publisher<std::string>(of_application, jobs, "q").push("x", {.delay = 1h});
    broker.wait_until_quiet(soon);
    EXPECT_EQ(calls("q"), 0);

    const rowq::TestDatabase other;
    EXPECT_LT(TestBroker(other).now(), broker.now() - 999h);
}

TEST_F(SimulatedTime, moves_neither_back_nor_beyond_a_century) {
    EXPECT_THROW(broker.jump(-1s), Error);
    EXPECT_THROW(broker.advance(std::chrono::microseconds::max()), Error);
}

}} // namespace rowq::test

#endif
