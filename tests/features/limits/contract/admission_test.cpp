// Pauses, limits, fairness and order in combination, and the round trips that they cost.
#include "support/matrix.hpp"
#include "support/relay_to.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>

#include <atomic>
#include <cstdlib>
#include <list>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class Admitted : public QueueTest {
protected:
    void SetUp() override {
        QueueTest::SetUp();
        if (IsSkipped() || HasFatalFailure()) return;
        require_account(database());
        session().run(
            "CREATE INDEX jobs_by_key ON jobs(queue, account, priority, retry_after, id)");
        console_.emplace(database().url());
        migrate(*console_, {.table = "jobs"});
    }

    [[nodiscard]] rowq::Table<void> keyed() const { return jobs({.partition_key = true}); }
    [[nodiscard]] Admin admin() { return {*console_, keyed()}; }

    // Adds jobs 1, 2, .. with one key per letter.
    void add_keys(std::string_view letters, const std::string& queue = "q") {
        for (const char key : letters)
            add({.id = ++last_id_, .queue = queue, .account = std::string(1, key)});
    }
    [[nodiscard]] auto record() {
        return [this](const std::string&, const Delivery& delivery) {
            const std::lock_guard lock(mutex_);
            started_ += (started_.empty() ? "" : " ") + rowq::to_string(delivery.id());
        };
    }
    [[nodiscard]] std::string started() {
        const std::lock_guard lock(mutex_);
        return started_;
    }
    // The ids of the jobs that are left with all their attempts and no lease.
    [[nodiscard]] bool eventually_left(const std::string& ids, long long number) {
        return eventually([&] {
            return count() == number &&
                   count("attempt = 1 AND locked_until IS NULL AND id IN (" + ids + ")") == number;
        });
    }
    // Shows that the subscription goes on claiming, and takes nothing else when it does.
    void run_another_job(const std::string& queue, const std::string& key) {
        add({.id = ++last_id_, .queue = queue, .account = key});
        ASSERT_TRUE(eventually([&] { return count("id = " + std::to_string(last_id_)) == 0; }));
    }

private:
    std::optional<Broker> console_;
    long long last_id_ = 0;
    std::mutex mutex_;
    std::string started_;
};
ROWQ_CASES(Admitted, cross_section());

using AdmittedInOrder = Admitted;
ROWQ_CASES(AdmittedInOrder, without_advisory(cross_section()));

TEST_P(AdmittedInOrder, the_rate_of_one_group_does_not_stop_the_others) {
    add_keys("aaaa", "slow");
    add_keys("aaaa", "fast");
    admin().set_limit({.queue = "slow", .rate = Rate{1, 1h, 2}});
    auto worker = broker();
    // One worker, because a concurrent claim may have begun before the last token was taken.
    worker.subscribe(jobs({.fifo = true}), all_queues, record()).poll_interval(often);
    worker.start();
    ASSERT_TRUE(eventually_left("3, 4", 2)) << recorder->troubles();
    run_another_job("fast", "a");
    EXPECT_EQ(recorder->count(BrokerEvent::Type::released), 0U);

    // A process that does not know of the empty bucket gives the job back, once.
    worker.stop();
    auto late = broker();
    late.subscribe(jobs({.fifo = true}), all_queues, record()).poll_interval(often);
    late.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::released));
    run_another_job("fast", "a");
    EXPECT_TRUE(eventually_left("3, 4", 2));
    EXPECT_EQ(recorder->count(BrokerEvent::Type::released), 1U);

    admin().delete_limit("slow");
    EXPECT_TRUE(eventually([&] { return count() == 0; }));
    EXPECT_TRUE(started().ends_with(" 3 4")) << started();
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(AdmittedInOrder, each_ordered_key_has_its_own_rate) {
    add_keys("aaabbc");
    admin().set_limit({.queue = "q", .per_partition_key = true, .rate = Rate{1, 1h, 2}});
    auto first = broker(), second = broker();
    for (auto* worker : {&first, &second}) {
        worker->subscribe(keyed(), "q", record())
            .order(Ordering::key_relaxed)
            .workers(3)
            .poll_interval(often);
        worker->start();
    }
    ASSERT_TRUE(eventually_left("3", 1)) << recorder->troubles();
    run_another_job("q", "c");
    EXPECT_TRUE(eventually_left("3", 1));
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(AdmittedInOrder, an_ordered_key_goes_on_when_its_next_token_is_due) {
    add_keys("aaaa");
    admin().set_limit({.queue = "q", .per_partition_key = true, .rate = Rate{10, 1s, 1}});
    auto worker = broker();
    worker.subscribe(keyed(), "q", record())
        .order(Ordering::key_relaxed)
        .workers(2)
        .poll_interval(1h)
        .drain();
    const auto begun = std::chrono::steady_clock::now();
    worker.run();
    EXPECT_EQ(started(), "1 2 3 4");
    EXPECT_GE(std::chrono::steady_clock::now() - begun, 300ms);
}

TEST_P(AdmittedInOrder, a_limit_that_cannot_be_enforced_stops_only_its_own_group) {
    add_keys("a", "limited");
    admin().set_limit({.queue = "limited", .per_partition_key = true, .rate = Rate{1, 1h}});
    auto worker = broker();
    worker.subscribe(jobs({.fifo = true}), all_queues, record()).poll_interval(often);
    worker.start();
    run_another_job("other", "a");
    EXPECT_TRUE(eventually_left("1", 1));
    EXPECT_TRUE(recorder->has_said(BrokerEvent::Type::warning, "no partition key"));

    // The order of the group meets any concurrency.
    admin().set_limit({.queue = "limited", .per_partition_key = true, .concurrency = 1});
    EXPECT_TRUE(eventually([&] { return count() == 0; }));
}

TEST_P(AdmittedInOrder, a_fifo_queue_waits_for_the_rate_of_its_first_key) {
    add_keys("abac");
    admin().set_limit({.queue = "q", .per_partition_key = true, .rate = Rate{1, 1h}});
    auto worker = broker();
    worker.subscribe(keyed().order(Ordering::queue_relaxed), "q", record())
        .workers(2)
        .poll_interval(often);
    worker.start();
    ASSERT_TRUE(eventually_left("3, 4", 2)) << recorder->troubles();
    admin().delete_limit("q", true);
    EXPECT_TRUE(eventually([&] { return count() == 0; }));
    EXPECT_EQ(started(), "1 2 3 4");
}

TEST_P(AdmittedInOrder, fair_keys_keep_their_order) {
    add_keys("aaaabb");
    auto worker = broker();
    worker.subscribe(keyed(), "q", record())
        .fair()
        .order(Ordering::key_relaxed)
        .max_in_flight(1)
        .sync_settle()
        .drain();
    worker.run();
    const auto ids = started();
    EXPECT_LT(ids.find('6'), ids.find('4')) << ids;
    for (const char id : {'1', '2', '3', '5'})
        EXPECT_LT(ids.find(id), ids.find(static_cast<char>(id + 1))) << ids;
}

TEST_P(AdmittedInOrder, the_jobs_of_a_paused_group_are_not_claimed) {
    add_keys("aa", "paused");
    add_keys("aa", "busy");
    admin().pause("paused");
    auto worker = broker();
    worker.subscribe(jobs({.fifo = true}), all_queues, record()).workers(2).poll_interval(often);
    worker.start();
    ASSERT_TRUE(eventually_left("1, 2", 2)) << recorder->troubles();
    run_another_job("busy", "a");
    EXPECT_EQ(recorder->count(BrokerEvent::Type::released), 0U);
    admin().resume("paused");
    EXPECT_TRUE(eventually([&] { return started() == "3 4 5 1 2"; })) << started();
}

TEST_P(Admitted, a_custom_claim_keeps_to_a_limit_per_key) {
    add_keys("aaaaabb");
    admin().set_limit({.queue = "q", .per_partition_key = true, .rate = Rate{1, 1h, 2}});
    auto worker = broker();
    worker.subscribe(keyed(), "q", record())
        .order(Ordering::none)
        .sql({.claim = "SELECT id FROM jobs ORDER BY id DESC LIMIT {limit}"})
        .poll_interval(often);
    worker.start();
    ASSERT_TRUE(eventually_left("1, 2, 3", 3)) << started() << recorder->troubles();
    run_another_job("q", "c");
    EXPECT_EQ(started(), "7 6 5 4 8");
}

TEST_P(Admitted, max_in_flight_bounds_workers_and_their_batches) {
    for (const std::size_t limit : {2U, 8U}) {
        insert_range(session(), 1, 40);
        Gate gate;
        std::atomic<std::size_t> running = 0;
        auto worker = broker();
        const auto handler = [&](std::span<const std::string> batch) {
            EXPECT_LE(running += batch.size(), limit);
            gate.wait();
            running -= batch.size();
        };
        worker.subscribe(jobs(), "q", handler).workers(4).max_in_flight(limit).poll_interval(often);
        worker.start();
        EXPECT_TRUE(eventually([&] { return running > limit / 2; }));
        gate.open();
        ASSERT_TRUE(eventually([&] { return count() == 0; }));
    }
}

TEST_P(Admitted, a_dead_letter_needs_no_attempt_limit) {
    add_keys("a");
    auto worker = broker();
    const auto handler = [](const std::string&, const Delivery& delivery) {
        return delivery.attempt() < 3 ? retry() : dead_letter();
    };
    worker.subscribe(jobs(), "q", handler)
        .dead_letter("dead")
        .lease(10s)
        .order(Ordering::none)
        .drain();
    worker.run();
    EXPECT_EQ(count("queue = 'dead'"), 1);
}

class FeatureRoundTrips : public Admitted {
protected:
    // Runs 3,000 jobs with 64 workers. `key` is an SQL expression of the id.
    [[nodiscard]] double per_job(
        const std::string& key, const std::function<void(Subscription)>& configure) {
        constexpr int jobs = 3'000;
        insert_range(session(), 1, jobs);
        session().run("UPDATE jobs SET account = " + key + " WHERE queue = 'q' AND id <= 3000");
        RelayTo relay(database());
        Broker worker(relay.url(), options());
        std::atomic<int> runs = 0, trips = 0;
        const auto handler = [&](const std::string&) {
            const int run = ++runs;
            if (run == 500) trips -= relay.round_trips();
            if (run == 2'500) trips += relay.round_trips();
            if (run == jobs) worker.request_stop();
        };
        configure(worker.subscribe(keyed(), "q", handler).workers(64));
        worker.run();
        EXPECT_EQ(recorder->troubles(), "");
        return trips / 2'000.0;
    }

    // One claim per key took at least one round trip per job, and limits per key five more.
    static constexpr double max_per_job = 0.25;
};
ROWQ_CASES(FeatureRoundTrips, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(FeatureRoundTrips, of_fairness) {
    for (const char* key : {"id % 10", "id % 1000", "id"})
        EXPECT_LE(per_job(key, [](Subscription s) { s.fair(); }), max_per_job) << key;
}

TEST_P(FeatureRoundTrips, of_fairness_beside_keys_with_delayed_jobs) {
    insert_range(session(), 10'001, 15'000);
    session().run("UPDATE jobs SET retry_after = " + literal(far_future));
    EXPECT_LE(per_job("id % 100", [](Subscription s) { s.fair(); }), max_per_job);
}

TEST_P(FeatureRoundTrips, of_the_limits_of_a_queue) {
    admin().set_limit({.queue = "q", .concurrency = 5'000, .rate = Rate{100'000, 1s}});
    EXPECT_LE(per_job("id", [](Subscription) {}), max_per_job);
}

TEST_P(FeatureRoundTrips, of_limits_per_key) {
    admin().set_limit(
        {.queue = "q", .per_partition_key = true, .concurrency = 5, .rate = Rate{100, 1s}});
    EXPECT_LE(per_job("id % 1000", [](Subscription) {}), max_per_job);
    EXPECT_LE(per_job("id % 1000", [](Subscription s) { s.fair(); }), max_per_job);
}

// Eight brokers with four workers each wait for the same limit.
class ReachedLimitRoundTrips : public Admitted {
protected:
    void expect_few_per_job(const Limit& limit, const Relay& relay, double max) {
        admin().set_limit(limit);
        insert_range(session(), 1, 3'000);
        session().run("UPDATE jobs SET account = id % 8");
        const auto url = RelayTo(database()).url_with(relay.host_and_port());
        std::atomic<int> runs = 0;
        std::list<Broker> fleet;
        const auto handler = [&](const std::string&) {
            std::this_thread::sleep_for(40ms + 1ms * (++runs * 37 % 80));
        };
        for (int i = 0; i < 8; ++i) {
            auto& worker = fleet.emplace_back(url, options());
            worker.subscribe(keyed(), "q", handler).workers(4);
            worker.start();
        }
        const auto run = [&](int jobs) {
            return eventually(3 * soon, [&, last = runs + jobs] { return runs >= last; });
        };
        ASSERT_TRUE(run(150));
        const int runs_before = runs;
        const double trips_before = relay.round_trips();
        const auto begun = std::chrono::steady_clock::now();
        ASSERT_TRUE(run(300));
        // Polls follow the clock, so a slow machine sends more of them for each job. Under a limit
        // per key, a poll also searches for other keys.
        const double polls =
            (limit.per_partition_key ? 16 : 8) *
            static_cast<double>((std::chrono::steady_clock::now() - begun) / 150ms);
        const double per_job = (relay.round_trips() - trips_before - polls) / (runs - runs_before);
        EXPECT_LE(per_job, max);
        EXPECT_EQ(recorder->troubles(), "");
    }

    const Limit rate{.queue = "q", .rate = Rate{100, 1s}};
    const Limit per_key{.queue = "q", .per_partition_key = true, .concurrency = 2};
};
ROWQ_CASES(ReachedLimitRoundTrips, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(ReachedLimitRoundTrips, under_a_rate) {
    expect_few_per_job(rate, RelayTo(database()), mysql() ? 6 : 3);
}

TEST_P(ReachedLimitRoundTrips, under_a_concurrency_per_key) {
    expect_few_per_job(per_key, RelayTo(database()), mysql() ? 6 : 3);
}

class ReachedLimitBehindPooler : public ReachedLimitRoundTrips {
protected:
    void expect_few_behind_pooler(const Limit& limit) {
        const char* const pooler = std::getenv("ROWQ_TEST_PGBOUNCER");
        ROWQ_SKIP_IF(missing_pgbouncer());
        expect_few_per_job(limit, Relay(option_of(pooler, "host"), option_of(pooler, "port")), 6);
    }
};
ROWQ_CASES(ReachedLimitBehindPooler, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(ReachedLimitBehindPooler, under_a_rate) { expect_few_behind_pooler(rate); }

TEST_P(ReachedLimitBehindPooler, under_a_concurrency_per_key) { expect_few_behind_pooler(per_key); }

}} // namespace rowq::test
