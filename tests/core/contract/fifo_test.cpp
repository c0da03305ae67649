// FIFO groups: one job is in flight at a time, in claim order, across all brokers.
#include "support/matrix.hpp"

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class Fifo : public QueueTest {
protected:
    [[nodiscard]] rowq::Table<void> fifo() const { return jobs({.fifo = true}); }

    // Subscribes to FIFO group "q" and records which jobs start and whether they overlap.
    Subscription work(Broker& broker, std::function<Outcome(const Delivery&)> handler) {
        return broker
            .subscribe(
                fifo(), "q",
                [this, handler = std::move(handler)](const std::string&, const Delivery& delivery) {
                    if (running_.fetch_add(1) > 0) overlap = true;
                    {
                        const std::lock_guard lock(mutex_);
                        started_.push_back(delivery.id().integer());
                    }
                    const auto outcome = handler(delivery);
                    --running_;
                    return outcome;
                })
            .poll_interval(often);
    }
    [[nodiscard]] std::vector<std::int64_t> started() {
        const std::lock_guard lock(mutex_);
        return started_;
    }
    using Ids = std::vector<std::int64_t>;
    [[nodiscard]] bool eventually_started(const Ids& ids) {
        return eventually([&] { return started() == ids; });
    }

    // Waits until three more claims have found nothing.
    [[nodiscard]] bool waits_on() {
        const auto waited = recorder->count(BrokerEvent::Type::idle);
        return eventually_reported(BrokerEvent::Type::idle, waited + 3);
    }

    std::atomic<bool> overlap = false;

private:
    std::atomic<int> running_ = 0;
    std::mutex mutex_;
    Ids started_;
};

ROWQ_CASES(Fifo, cases_where([](const Case& c) { return c.strategy != ClaimStrategy::advisory; }));

using FifoBesideRenewals = Fifo;
ROWQ_CASES(FifoBesideRenewals, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::lease && c.server != Server::sqlite;
           }));

// The row may be locked because the lease holder has stalled in the middle of a renewal.
TEST_P(FifoBesideRenewals, a_group_waits_for_an_ended_lease_that_is_locked) {
    add({.id = 1});
    add({.id = 2, .priority = -1});
    session().run("UPDATE jobs SET locked_until = '2020-01-01' WHERE id = 1");
    const auto holder = database().connect();
    holder->run("BEGIN; SELECT id FROM jobs WHERE id = 1 FOR UPDATE");
    Broker broker = this->broker();
    work(broker, [](const Delivery&) { return ack(); });
    broker.start();
    EXPECT_TRUE(waits_on());
    EXPECT_EQ(started(), Ids{});
    holder->run("ROLLBACK");
    EXPECT_TRUE(eventually_started({2, 1}));
}

TEST_P(Fifo, jobs_of_a_group_run_serially_in_order_across_brokers) {
    constexpr int rows = 60;
    Broker one = this->broker(), other = this->broker();
    for (Broker* broker : {&one, &other})
        work(*broker, [](const Delivery&) {
            std::this_thread::yield();
            return ack();
        }).workers(4);
    one.start();
    other.start();
    insert_range(session(), 1, rows);
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, rows)) << recorder->troubles();
    const auto order = started();
    ASSERT_EQ(order.size(), static_cast<std::size_t>(rows));
    EXPECT_TRUE(std::ranges::is_sorted(order));
    EXPECT_FALSE(overlap);
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(Fifo, a_higher_priority_job_waits_for_the_job_in_flight) {
    add({.id = 5});
    Gate gate;
    Broker busy = this->broker(), idle = this->broker();
    work(busy, [&](const Delivery&) { return gate.wait(), ack(); });
    work(idle, [](const Delivery&) { return ack(); });
    busy.start();
    ASSERT_TRUE(eventually_started({5}));
    add({.id = 6, .priority = -1});
    add({.id = 7});
    idle.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::idle, 3));
    EXPECT_EQ(started(), Ids{5});
    gate.open();
    EXPECT_TRUE(eventually_started({5, 6, 7})) << recorder->troubles();
    EXPECT_FALSE(overlap);
}

TEST_P(Fifo, due_jobs_overtake_more_urgent_ones_that_are_delayed) {
    add({.id = 1, .due = far_future});
    add({.id = 2, .priority = 1, .due = far_future});
    add({.id = 3, .priority = 5});
    add({.id = 4, .priority = 2});
    Broker broker = this->broker();
    work(broker, [](const Delivery&) { return ack(); });
    broker.start();
    ASSERT_TRUE(eventually_started({4, 3}));
    session().run("UPDATE jobs SET retry_after = '2020-01-01 00:00:00.000000'");
    EXPECT_TRUE(eventually_started({4, 3, 1, 2}));
}

TEST_P(Fifo, a_retry_keeps_the_head_and_a_delayed_one_lets_others_pass) {
    for (const int id : {1, 2, 3}) add({.id = id});
    Broker broker = this->broker();
    work(broker, [](const Delivery& delivery) {
        const auto id = delivery.id().integer();
        if (delivery.attempt() > (id == 1 ? 2 : 1)) return ack();
        return id == 1 ? retry() : id == 2 ? retry_after(1ms) : ack();
    });
    broker.start();
    EXPECT_TRUE(eventually_started({1, 1, 1, 2, 3, 2})) << recorder->troubles();
    EXPECT_FALSE(overlap);
}

TEST_P(Fifo, a_dead_letter_frees_its_group) {
    for (const int id : {1, 2}) add({.id = id});
    Broker broker = this->broker();
    work(
        broker,
        [](const Delivery& delivery) {
            return delivery.id() == Id(std::int64_t{1}) ? retry() : ack();
        })
        .max_attempts(2)
        .dead_letter("failed");
    broker.start();
    EXPECT_TRUE(eventually_started({1, 1, 2})) << recorder->troubles();
    EXPECT_TRUE(eventually([&] { return count("queue = 'failed'") == 1 && count() == 1; }));
}

TEST_P(Fifo, groups_run_concurrently) {
    add({.id = 1});
    add({.id = 2, .queue = "other"});
    Gate gate;
    Broker broker = this->broker();
    for (const char* group : {"q", "other"})
        broker.subscribe(fifo(), group, [&](const std::string&) { gate.wait(); });
    broker.start();
    EXPECT_TRUE(eventually_reported(BrokerEvent::Type::started, 2));
    gate.open();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 2));
}

TEST_P(Fifo, a_finished_row_does_not_block_its_group) {
    add({.id = 1});
    add({.id = 2});
    Broker broker = this->broker();
    std::atomic<int> runs = 0;
    broker
        .subscribe(
            jobs({.processed_at = true, .fifo = true}), "q", [&](const std::string&) { ++runs; })
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 2)) << recorder->troubles();
    EXPECT_EQ(runs, 2);
    EXPECT_EQ(count("processed_at IS NOT NULL"), 2);
}

using FifoOnMysql = Fifo;

ROWQ_CASES(FifoOnMysql, cases_where([](const Case& c) {
               return c.strategy != ClaimStrategy::advisory &&
                      (c.server == Server::mysql || c.server == Server::mariadb);
           }));

TEST_P(FifoOnMysql, group_names_follow_the_column_collation) {
    session().run("ALTER TABLE jobs MODIFY queue varchar(255) COLLATE utf8mb4_general_ci NOT NULL");
    add({.id = 1});
    Gate gate;
    Broker busy = this->broker(), idle = this->broker();
    work(busy, [&](const Delivery&) { return gate.wait(), ack(); });
    idle.subscribe(fifo(), "Q", [](const std::string&) {}).poll_interval(often);
    busy.start();
    ASSERT_TRUE(eventually_started({1}));
    add({.id = 2, .priority = -1});
    idle.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::idle, 3));
    EXPECT_EQ(recorder->count(BrokerEvent::Type::started), 1U);
    gate.open();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 2));
}

using FifoByLease = Fifo;

ROWQ_CASES(FifoByLease, cases_of(ClaimStrategy::lease));

TEST_P(FifoByLease, recommends_an_index_to_find_the_job_in_flight) {
    const auto warnings = [&] {
        auto recorded = std::make_shared<Recorder>();
        Broker broker(database().url(), options().observer(recorded));
        work(broker, [](const Delivery&) { return ack(); });
        broker.start();
        std::vector<std::string> texts;
        for (const auto& warning : recorded->all(BrokerEvent::Type::warning))
            texts.push_back(warning.text);
        return texts;
    };
    const auto texts = warnings();
    ASSERT_EQ(texts.size(), 1U);
    const auto ddl = texts[0].find("CREATE INDEX");
    ASSERT_NE(ddl, std::string::npos) << texts[0];
    session().run(texts[0].substr(ddl));
    EXPECT_EQ(warnings(), std::vector<std::string>{});
}

// One subscription consumes all FIFO groups.
class AllQueues : public Fifo {
protected:
    Subscription work_all(Broker& broker, std::function<void(const Delivery&)> handler) {
        return broker
            .subscribe(
                fifo(), all_queues,
                [this, handler = std::move(handler)](const std::string&, const Delivery& delivery) {
                    {
                        const std::lock_guard lock(mutex_);
                        if (!running_.insert(delivery.queue()).second) overlap = true;
                        most = std::max(most, running_.size());
                        started_[delivery.queue()].push_back(delivery.id().integer());
                        order_.push_back(delivery.queue());
                    }
                    handler(delivery);
                    const std::lock_guard lock(mutex_);
                    running_.erase(delivery.queue());
                })
            .poll_interval(often);
    }
    [[nodiscard]] std::vector<std::string> order() {
        const std::lock_guard lock(mutex_);
        return order_;
    }
    [[nodiscard]] std::map<std::string, Ids> started() {
        const std::lock_guard lock(mutex_);
        return started_;
    }

    std::size_t most = 0; // Peak number of groups running concurrently.

private:
    std::mutex mutex_;
    std::set<std::string> running_;
    std::map<std::string, Ids> started_;
    std::vector<std::string> order_;
};

ROWQ_CASES(AllQueues, cases_where([](const Case& c) {
               return c.strategy != ClaimStrategy::advisory;
           }));

TEST_P(AllQueues, groups_run_concurrently_and_each_in_order_across_brokers) {
    constexpr int groups = 12, rows = 10;
    Broker one = this->broker(), other = this->broker();
    for (Broker* broker : {&one, &other})
        work_all(*broker, [](const Delivery&) { std::this_thread::sleep_for(3ms); }).workers(4);
    one.start();
    other.start();
    for (int id = 1; id <= groups * rows; ++id)
        add({.id = id, .queue = "\xF0\x9F\x98\x80'\\" + std::to_string(id % groups)});
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, groups * rows)) << recorder->troubles();
    const auto started = this->started();
    ASSERT_EQ(started.size(), static_cast<std::size_t>(groups));
    for (const auto& [group, ids] : started) {
        EXPECT_EQ(ids.size(), static_cast<std::size_t>(rows)) << group;
        EXPECT_TRUE(std::is_sorted(ids.begin(), ids.end())) << group;
    }
    EXPECT_FALSE(overlap);
    EXPECT_GT(most, 1U);
    EXPECT_EQ(recorder->troubles(), "");
}

using FifoAllByLease = AllQueues;
ROWQ_CASES(FifoAllByLease, cases_of(ClaimStrategy::lease));

// Otherwise a stalled holder could resume and renew its lease while another job of the group runs.
TEST_P(FifoAllByLease, an_ended_lease_is_cleared_before_another_row_of_its_group_runs) {
    add({.id = 1});
    add({.id = 2, .priority = -1});
    session().run("UPDATE jobs SET locked_until = '2020-01-01 00:00:00.000000' WHERE id = 1");
    Gate gate;
    Broker broker = this->broker();
    work_all(broker, [&](const Delivery&) { gate.wait(); });
    broker.start();
    ASSERT_TRUE(eventually([&] { return recorder->count(BrokerEvent::Type::started) == 1; }));
    EXPECT_EQ(session().number("SELECT id FROM jobs WHERE locked_until > '1990-01-01'"), 2);
    gate.open();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 2));
}

TEST_P(AllQueues, a_group_that_is_stuck_or_full_delays_no_other) {
    for (int id = 1; id <= 20; ++id) add({.id = id, .queue = "b_full"});
    add({.id = 21, .queue = "a_stuck"});
    add({.id = 22, .queue = "a_stuck"});
    for (int id = 31; id <= 33; ++id) add({.id = id, .queue = "c" + std::to_string(id)});
    Gate gate;
    Broker broker = this->broker();
    work_all(broker, [&](const Delivery& delivery) {
        if (delivery.queue() == "a_stuck") gate.wait();
    }).workers(2);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 23)) << recorder->troubles();
    EXPECT_EQ(started()["a_stuck"], Ids{21});
    const auto order = this->order();
    const auto last_small = std::find(order.rbegin(), order.rend(), "c33");
    EXPECT_GE(last_small - order.rbegin(), 10) << "small groups waited for the full one";
    gate.open();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 25));
}

TEST_P(AllQueues, skips_a_group_that_another_subscription_is_running) {
    add({.id = 1});
    Gate gate;
    Broker single = this->broker(), all = this->broker();
    work(single, [&](const Delivery&) { return gate.wait(), ack(); });
    work_all(all, [](const Delivery&) {});
    single.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    add({.id = 2, .priority = -1});
    add({.id = 3, .queue = "other"});
    all.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
    ASSERT_TRUE(waits_on());
    EXPECT_EQ(order(), std::vector<std::string>{"other"});
    gate.open();
    EXPECT_TRUE(eventually([&] { return count() == 0; }));
}

TEST_P(AllQueues, leaves_dead_letters_alone_and_drains_without_them) {
    for (int id = 1; id <= 6; ++id) add({.id = id, .queue = id % 2 == 0 ? "even" : "odd"});
    Broker broker = this->broker();
    work_all(
        broker,
        [](const Delivery& delivery) {
            if (delivery.queue() == "odd") throw std::runtime_error("odd");
        })
        .workers(2)
        .max_attempts(1)
        .dead_letter("failed")
        .drain();
    broker.run();
    EXPECT_EQ(started(), (std::map<std::string, Ids>{{"even", {2, 4, 6}}, {"odd", {1, 3, 5}}}));
    EXPECT_EQ(count("queue = 'failed'"), 3);
    EXPECT_EQ(count(), 3);
}

TEST_P(AllQueues, a_locked_head_does_not_delay_other_groups) {
    for (const int id : {1, 2, 3}) add({.id = id, .queue = "g" + std::to_string(id)});
    const auto other = database().connect();
    if (!sqlite()) other->run("BEGIN; SELECT id FROM jobs WHERE id = 1 FOR UPDATE");
    Broker broker = this->broker();
    work_all(broker, [](const Delivery&) {}).poll_interval(1h);
    broker.start();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, sqlite() ? 3 : 2)) << recorder->troubles();
    if (!sqlite()) other->run("COMMIT");
}

TEST_P(AllQueues, jobs_with_a_null_group_are_ignored) {
    session().run(of(
        "ALTER TABLE jobs ALTER queue DROP NOT NULL; INSERT INTO jobs(queue, payload) VALUES(NULL, 'x')",
        "SELECT 1",
        "ALTER TABLE jobs MODIFY queue varchar(255); "
        "INSERT INTO jobs(queue, payload) VALUES(NULL, 'x')"));
    add({.id = 7});
    Broker broker = this->broker();
    work_all(broker, [](const Delivery&) {}).drain();
    broker.run();
    EXPECT_EQ(order(), std::vector<std::string>{"q"});
}

TEST_P(AllQueues, visits_more_groups_than_one_scan_returns) {
    constexpr int groups = 230;
    for (int id = 1; id <= groups; ++id) {
        const bool due = id > groups - 2;
        add(
            {.id = id,
             .queue = "g" + std::to_string(1000 + id),
             .due = due ? "2020-01-01 00:00:00.000000" : far_future});
    }
    Broker broker = this->broker();
    work_all(broker, [](const Delivery&) {});
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 2)) << recorder->troubles();
    add({.id = 500, .queue = "g1000"});
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 3)) << recorder->troubles();
}

TEST_P(AllQueues, a_delayed_job_holds_up_no_group_or_key) {
    order_by_account(database());
    const auto by_key = jobs({.partition_key = true});
    const auto by_id = jobs({.fifo = true}).order_by("id");
    for (const int variant : {0, 1, 2}) {
        session().run("DELETE FROM jobs");
        add({.id = 1, .due = far_future, .account = "a"});
        add({.id = 2, .priority = variant == 2 ? 0 : 5, .account = "a"});
        Broker broker = this->broker();
        const auto handler = [](const std::string&) {};
        if (variant == 0) broker.subscribe(jobs({.fifo = true}), all_queues, handler);
        if (variant == 1) broker.subscribe(by_key, "q", handler).order(Ordering::key_relaxed);
        if (variant == 2) broker.subscribe(by_id, all_queues, handler);
        broker.start();
        EXPECT_TRUE(eventually([&] { return count("id = 2") == 0; })) << variant;
    }
}

TEST_P(AllQueues, needs_order_by_queue) {
    Broker broker = this->broker();
    broker.subscribe(jobs(), all_queues, [](const std::string&) {});
    const auto error = start_error(broker);
    ASSERT_TRUE(error);
    EXPECT_EQ(error->code(), ErrorCode::invalid_config);
}

}} // namespace rowq::test
