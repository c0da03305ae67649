// Claims of one partition key, and subscriptions whose keys take turns.
#include "features/limits/due_keys.hpp"
#include "features/limits/turn_order.hpp"
#include "support/claiming.hpp"
#include "support/matrix.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>

#include <algorithm>
#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <thread>
#include <vector>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class TenantTest : public QueueTest {
protected:
    void SetUp() override {
        QueueTest::SetUp();
        if (IsSkipped()) return;
        session().run(
            "CREATE INDEX jobs_by_key ON jobs(queue, account, priority, retry_after, id)");
    }

    // Advisory locks are per job here, so that a tenant's jobs can run side by side.
    [[nodiscard]] rowq::Table<void> tenants(const Roles& roles = {.partition_key = true}) const {
        return advisory() ? describe(ClaimStrategy::row_lock, roles).lock_key("job-{id}")
                          : jobs(roles);
    }
    // Adds due jobs. `key` is an SQL expression.
    void add_jobs(const std::string& key, int count) {
        insert_range(session(), last_id_ + 1, last_id_ + count);
        session().run(
            "UPDATE jobs SET account = " + key + " WHERE id > " + std::to_string(last_id_));
        last_id_ += count;
    }

    // Records the key of each job as it starts, "-" for NULL, and then calls `handler`.
    Subscription record(
        Broker& broker, const rowq::Table<void>& table,
        std::function<void(const Delivery&)> handler = {}) {
        const auto run =
            [this, handler = std::move(handler)](const std::string&, const Delivery& delivery) {
                note(delivery.partition_key().value_or("-"));
                if (handler) handler(delivery);
            };
        const bool has_queue =
            detail::TableSpec(detail::Access::description(table)).has(detail::Role::queue);
        return broker.subscribe(table, has_queue ? "q" : "", run).poll_interval(often);
    }
    void note(const std::string& text) {
        const std::lock_guard lock(mutex_);
        started_ += text;
    }
    [[nodiscard]] std::string started() {
        const std::lock_guard lock(mutex_);
        return started_;
    }
    // Runs all jobs one at a time, without prefetching, and returns their keys.
    [[nodiscard]] std::string drain_fairly(
        const rowq::Table<void>& table, const std::map<std::string, int>& weights = {}) {
        Broker broker = this->broker();
        record(broker, table).fair(weights).max_in_flight(1).drain();
        broker.run();
        EXPECT_EQ(recorder->troubles(), "");
        return started();
    }
    // How often each letter occurs among the first `count`, such as "a2 b4".
    [[nodiscard]] static std::string shares(const std::string& keys, std::size_t count) {
        std::map<char, int> counts;
        for (const char key : keys.substr(0, count)) ++counts[key];
        std::string text;
        for (const auto& [key, times] : counts)
            text += (text.empty() ? "" : " ") + (key + std::to_string(times));
        return text;
    }

private:
    int last_id_ = 0;
    std::mutex mutex_;
    std::string started_;
};

using Fairness = TenantTest;
ROWQ_CASES(Fairness, each_dialect_and_strategy());

// For scenarios whose SQL does not depend on the claim strategy.
using FairLeases = TenantTest;
ROWQ_CASES(FairLeases, cases_of(ClaimStrategy::lease));

using FairOnSqlite = TenantTest;
ROWQ_CASES(FairOnSqlite, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(Fairness, a_claim_of_one_key_takes_its_due_jobs_in_order) {
    add_jobs("'a'", 2);
    add_jobs("NULL", 1);
    add_jobs("'b'", 4);
    session().run("UPDATE jobs SET priority = 1 WHERE id = 4");
    session().run("UPDATE jobs SET retry_after = " + literal(far_future) + " WHERE id = 5");
    session().run("UPDATE jobs SET queue = 'other' WHERE id = 6");
    Claiming claims(database(), tenants());
    std::vector<Claiming::HeldPtr> held;
    const auto next = [&](const Value& key) {
        auto claimed = claims.strategy().claim({.filter = {.key = key}});
        return claimed.rows.empty() ? "none" : id_of(held.emplace_back(std::move(claimed.rows[0])));
    };
    for (const char* id : {"7", "4", "none"}) EXPECT_EQ(next(std::string("b")), id);
    for (const char* id : {"3", "none"}) EXPECT_EQ(next(Null{}), id);
    EXPECT_EQ(next(std::string("c")), "none");
    EXPECT_EQ(id_of(claims.next()), "1");
}

TEST_P(Fairness, keys_take_turns_by_weight) {
    add_jobs("'a'", 120); // more than the first look at the queue covers
    add_jobs("'b'", 12);
    add_jobs("NULL", 4);
    Broker broker = this->broker();
    record(broker, tenants()).fair({{"b", 3}}).max_in_flight(1);
    broker.start();
    ASSERT_TRUE(eventually([&] { return started().size() >= 20; })) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(shares(started(), 20), "-4 a4 b12") << started();
    EXPECT_EQ(recorder->count(BrokerEvent::Type::warning), 0U);
}

// The job arrives through plain SQL, so the broker is not notified. The handler is slow enough that
// a fair subscription prefetches nothing, and fast enough that any other would.
TEST_P(Fairness, a_new_key_goes_next_despite_a_backlog) {
    add_jobs("'m'", 500);
    const auto other = database().connect();
    Broker broker = this->broker();
    record(broker, tenants(), [&](const Delivery&) {
        std::this_thread::sleep_for(3ms);
        if (started().size() == 10) insert(*other, {.id = 1'001, .account = "z"});
        if (started().size() == 15) insert(*other, {.id = 1'002, .account = "a"});
    }).fair();
    broker.start();
    ASSERT_TRUE(eventually([&] { return started().size() >= 17; })) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(started().substr(0, 17), "mmmmmmmmmmzmmmmam");
}

TEST_P(Fairness, runs_the_jobs_of_one_key_side_by_side) {
    add_jobs("'a'", 3);
    Gate gate;
    Broker broker = this->broker();
    record(broker, tenants(), [&](const Delivery&) { gate.wait(); }).fair().workers(3).drain();
    broker.start();
    EXPECT_TRUE(eventually([&] { return started() == "aaa"; })) << recorder->troubles();
    gate.open();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 3));
}

TEST_P(Fairness, passes_keys_whose_jobs_run_elsewhere) {
    add_jobs("'a'", 1);
    add_jobs("'b'", 1);
    add_jobs("'c'", 2);
    Claiming elsewhere(database(), tenants());
    auto first = elsewhere.next();
    auto second = elsewhere.next();
    Broker broker = this->broker();
    record(broker, tenants()).fair();
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::idle)) << recorder->troubles();
    EXPECT_EQ(started(), "cc");
    elsewhere.release(std::move(second));
    EXPECT_TRUE(eventually([&] { return started() == "ccb"; }));
}

TEST_P(Fairness, gives_each_batch_to_one_key) {
    add_jobs("'a'", 5);
    add_jobs("'b'", 3);
    Broker broker = this->broker();
    const auto run = [&](std::span<const std::string>, std::span<const Delivery> deliveries) {
        for (const auto& delivery : deliveries) note(delivery.partition_key().value());
        note(" ");
    };
    broker.subscribe(tenants(), "q", run).batch(2).fair().poll_interval(often).drain();
    broker.run();
    EXPECT_EQ(started(), "aa bb aa b a ") << recorder->troubles();
}

TEST_P(Fairness, weights_count_batches) {
    add_jobs("'a'", 8);
    add_jobs("'b'", 4);
    Broker broker = this->broker();
    const auto run = [&](std::span<const std::string>, std::span<const Delivery> deliveries) {
        note(deliveries.front().partition_key().value());
    };
    broker.subscribe(tenants(), "q", run).batch(2).fair({{"a", 2}}).poll_interval(often).drain();
    broker.run();
    EXPECT_EQ(started(), "aabaab") << recorder->troubles();
}

// Only MySQL and MariaDB compare such keys as text.
using FairOnMysql = Fairness;
ROWQ_CASES(FairOnMysql, cases_where([](const Case& c) {
               return (c.server == Server::mysql || c.server == Server::mariadb) &&
                      c.strategy == ClaimStrategy::lease;
           }));

TEST_P(FairOnMysql, refuses_a_key_that_sorts_by_position) {
    session().run("ALTER TABLE jobs MODIFY account enum('b', 'a')");
    Broker broker = this->broker();
    record(broker, tenants()).fair();
    EXPECT_NE(start_error(broker).value().text().find("is enum("), std::string::npos);
}

TEST_P(Fairness, two_brokers_run_every_job_once) {
    add_jobs("CAST(id % 7 AS char(1))", 70);
    std::mutex mutex;
    std::map<Id, int> runs;
    const auto count_run = [&](const Delivery& delivery) {
        const std::lock_guard lock(mutex);
        ++runs[delivery.id()];
    };
    Broker first = broker();
    Broker second = broker();
    for (Broker* each : {&first, &second}) record(*each, tenants(), count_run).fair().workers(3);
    first.start();
    second.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 70)) << recorder->troubles();
    first.stop();
    second.stop();
    EXPECT_EQ(runs.size(), 70U);
    EXPECT_EQ(started().size(), 70U);
}

TEST_P(FairLeases, finds_due_jobs_among_many_keys_with_delayed_ones) {
    add_jobs("'a'", 110);
    add_jobs("CAST(id AS char(3))", 200);
    add_jobs("'y'", 2);
    session().run(
        "UPDATE jobs SET retry_after = " + literal(far_future) + " WHERE id > 110 AND id < 312");
    session().run("UPDATE jobs SET priority = 5 WHERE id = 312"); // behind a delayed job of its key
    Broker broker = this->broker();
    record(broker, tenants()).fair().max_in_flight(1);
    broker.start();
    ASSERT_TRUE(eventually([&] { return started().size() >= 12; })) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(shares(started(), 12), "a11 y1");
}

TEST_P(FairLeases, work_with_integer_keys_and_few_columns) {
    session().run(
        "CREATE TABLE bare (id bigint NOT NULL PRIMARY KEY, tenant integer NOT NULL, locked_until " +
        of("timestamptz", "TEXT", "datetime(6)") + ", payload text);" +
        "CREATE INDEX bare_by_key ON bare (tenant, id)");
    add_jobs("'9'", 101);
    add_jobs("'2'", 4);
    session().run(
        "INSERT INTO bare (id, tenant, payload) SELECT id, CASE WHEN id > 101 THEN 2 ELSE 9 END, payload FROM jobs");
    Broker broker = this->broker();
    const auto table = rowq::table("bare")
                           .id("id")
                           .partition_key("tenant")
                           .locked_until("locked_until")
                           .payload("payload");
    record(broker, table).fair({{"2", 2}}).max_in_flight(1);
    broker.start();
    ASSERT_TRUE(eventually([&] { return started().size() >= 6; })) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(started().substr(0, 6), "922922");
}

TEST_P(FairLeases, recover_a_crashed_job_with_a_running_status) {
    session().run("ALTER TABLE jobs ADD COLUMN state varchar(10) NOT NULL DEFAULT 'new'");
    add_jobs("'a'", 1);
    session().run("UPDATE jobs SET state = 'busy', locked_until = '2020-01-01 00:00:00.000000'");
    EXPECT_EQ(
        drain_fairly(
            tenants().status("state", {.pending = "new", .running = "busy", .done = "done"})),
        "a");
}

TEST_P(FairLeases, warn_with_the_ddl_of_a_missing_index) {
    add_jobs("'a'", 2);
    add_jobs("'b'", 1);
    session().run("DROP INDEX jobs_by_key" + of("", "", " ON jobs"));
    const auto table = tenants({.processed_at = true, .partition_key = true});
    EXPECT_EQ(drain_fairly(table), "aba");
    const auto about_keys = [&] {
        auto warnings = recorder->all(BrokerEvent::Type::warning);
        std::erase_if(warnings, [](const auto& one) {
            return one.text.find("one partition key") == std::string::npos;
        });
        return warnings;
    };
    ASSERT_EQ(about_keys().size(), 1U);
    const auto text = about_keys().front().text;
    session().run(text.substr(text.find("add: ") + 5));
    add_jobs("'c'", 1);
    EXPECT_EQ(drain_fairly(table), "abac");
    EXPECT_EQ(about_keys().size(), 1U);
}

TEST_P(FairLeases, explain_counts_only_the_jobs_of_the_same_key) {
    add_jobs("'a'", 5);
    add_jobs("'b'", 2);
    Gate gate;
    Broker broker = this->broker();
    migrate(broker, {.table = "jobs"});
    record(broker, tenants(), [&](const Delivery&) { gate.wait(); }).fair();
    broker.start();
    const Admin admin(broker, tenants());
    ASSERT_TRUE(eventually([&] {
        const auto workers = admin.workers();
        return !workers.empty() && !workers[0].subscriptions.at(0).running.empty();
    }));
    EXPECT_TRUE(admin.workers().at(0).subscriptions.at(0).fair);
    const auto reasons = [&](std::int64_t id) {
        std::string text;
        for (const auto& reason : admin.explain(id).reasons)
            text += reason.code == "jobs_ahead" ? reason.message : reason.code + " ";
        return text;
    };
    EXPECT_EQ(reasons(2), "workers_busy ");
    EXPECT_EQ(reasons(6), "workers_busy ");
    EXPECT_TRUE(
        reasons(7).starts_with("workers_busy 1 job is ahead of it among those of partition key b"))
        << reasons(7);
    gate.open();
}

TEST_P(FairLeases, a_small_search_step_looks_past_the_delayed_jobs_of_a_key) {
    add_jobs("'a'", 10);
    add_jobs("'b'", 10);
    add_jobs("NULL", 1);
    session().run(
        "UPDATE jobs SET retry_after = " + literal(far_future) +
        " WHERE id <> 20;"
        "UPDATE jobs SET priority = 1 WHERE id = 20");
    Claiming claims(database(), tenants());
    detail::limits::DueKeys search(claims.queue(), claims.strategy().key_watch());
    std::vector<Value> keys;
    for (bool is_last = false; !is_last;) {
        const auto found = search.next({}, 1);
        keys.insert(keys.end(), found.keys.begin(), found.keys.end());
        is_last = found.is_last;
    }
    EXPECT_TRUE(keys == std::vector<Value>{std::string("b")});
}

// Under steady traffic, most keys have one job. Each would otherwise get a second turn, whose claim finds nothing.
TEST_P(FairLeases, a_key_with_one_due_job_gets_one_turn) {
    add_jobs("'a'", 1);
    add_jobs("'b'", 2);
    add_jobs("NULL", 1);
    Claiming claims(database(), tenants());
    const detail::limits::DueKeys search(claims.queue(), claims.strategy().key_watch());
    const auto found = search.at_front({});
    detail::limits::TurnOrder turns({});
    turns.add(found.keys, found.with_one_job);
    for (const auto& share : turns.take(3)) turns.served(share.key);
    EXPECT_TRUE(turns.keys(3) == std::vector<Value>{std::string("b")});

    add_jobs("'b'", 200); // the search no longer sees all jobs of a key
    EXPECT_TRUE(search.at_front({}).with_one_job.empty());
}

using FairOnPostgres = TenantTest;
ROWQ_CASES(FairOnPostgres, cases_of(Server::postgres));

// The statistics say that all jobs have one key, which makes the key index look useless.
TEST_P(FairOnPostgres, a_claim_of_one_key_does_not_read_the_backlog_of_another) {
    add_jobs("'a'", 2'000);
    session().run("ANALYZE jobs");
    add_jobs("'b'", 1);
    EXPECT_EQ(
        Claiming(database(), tenants())
            .strategy()
            .claim({.filter = {.key = std::string("b")}})
            .rows.size(),
        1U);
    const std::string of_index = " FROM pg_stat_user_indexes WHERE indexrelname = 'jobs_";
    // Wait until the closed sessions have flushed their statistics.
    ASSERT_TRUE(
        eventually([&] { return session().number("SELECT idx_scan" + of_index + "by_key'") > 0; }));
    EXPECT_LT(session().number("SELECT idx_tup_read" + of_index + "claim'"), 2'000);
}

TEST_P(FairLeases, one_claim_takes_a_share_of_each_key) {
    add_jobs("'a'", 3);
    add_jobs("'b'", 1);
    add_jobs("NULL", 3);
    Claiming claims(database(), tenants());
    std::vector<detail::claim::KeyShare> wanted{
        {Null{}, 1}, {std::string("b"), 2}, {std::string("c"), 1}, {std::string("a"), 2}};
    const auto claimed = claims.strategy().claim_keys({}, wanted);
    for (const auto& job : claimed.rows) note(id_of(job));
    for (const auto& share : wanted)
        note(" " + std::to_string(share.claimed) + (share.exhausted ? "." : "+"));
    EXPECT_EQ(started(), "5412 1+ 1. 0. 2+");
}

TEST_P(FairLeases, a_claim_of_many_keys_passes_a_locked_job) {
    add_jobs("CAST(id % 10 AS char(1))", 20);
    const auto other = database().connect();
    if (!sqlite()) other->run("BEGIN; SELECT id FROM jobs WHERE id = 3 FOR UPDATE");
    Claiming claims(database(), tenants());
    std::vector<detail::claim::KeyShare> wanted;
    for (const char key : std::string_view("98x7654321")) wanted.push_back({std::string(1, key)});
    const auto claimed = claims.strategy().claim_keys({}, wanted);
    for (const auto& job : claimed.rows) note(id_of(job) + " ");
    EXPECT_EQ(started(), sqlite() ? "9 8 7 6 5 4 3 2 1 " : "9 8 7 6 5 4 13 2 1 ");
    EXPECT_EQ(std::ranges::count(wanted, true, &detail::claim::KeyShare::exhausted), 1);
}

TEST_P(FairLeases, two_spellings_of_a_key_do_not_claim_a_job_twice) {
    add_jobs("'a'", 2);
    Claiming claims(database(), tenants());
    std::vector<detail::claim::KeyShare> wanted{{std::string("a"), 2}, {std::string("A"), 2}};
    EXPECT_EQ(claims.strategy().claim_keys({}, wanted).rows.size(), 2U);
}

TEST_P(FairOnSqlite, unordered_keys_run_side_by_side_in_claim_order) {
    add_jobs("'a'", 2);
    add_jobs("'b'", 1);
    Gate gate;
    Broker broker = this->broker();
    record(broker, tenants(), [&](const Delivery&) { gate.wait(); })
        .order(Ordering::none)
        .workers(2);
    broker.start();
    EXPECT_TRUE(eventually([&] { return started() == "aa"; })) << started();
    gate.open();
}

TEST_P(FairOnSqlite, unsupported_combinations_are_refused) {
    const auto refuses = [&](const rowq::Table<void>& table, const char* words,
                             const std::function<void(Subscription)>& configure) {
        Broker broker = this->broker();
        configure(record(broker, table));
        const auto error = start_error(broker);
        const std::string text = error ? error->what() : "";
        EXPECT_NE(text.find(words), std::string::npos) << words << ": " << text;
    };
    refuses(jobs(), "fair needs a partition key", [](Subscription s) { s.fair(); });
    refuses(tenants().order(Ordering::queue_relaxed), "the queue's order", [](Subscription s) {
        s.fair();
    });
    refuses(tenants(), "weight", [](Subscription s) {
        s.fair({{"a", 2}}).order(Ordering::key_relaxed);
    });
    refuses(tenants(), "both choose the jobs", [](Subscription s) {
        s.fair().sql({.claim = "SELECT id FROM jobs"});
    });
    refuses(tenants(), "from 1 to 1000", [](Subscription s) { s.fair({{"a", 0}}); });
}

}} // namespace rowq::test
