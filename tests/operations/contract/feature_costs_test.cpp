// What the standard table and its features cost PostgreSQL in statements and round trips.
#include "support/matrix.hpp"
#include "support/relay_to.hpp"

#include <rowq/limit.hpp>
#include <rowq/standard_table.hpp>

#include <atomic>
#include <functional>
#include <iostream>
#include <list>
#include <thread>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

// Each process has 8 workers, whose jobs take 100 to 300 ms.
class FeatureCosts : public QueueTest {
protected:
    struct Counts {
        double jobs, round_trips, statements;
    };

    void start(
        int processes, StandardTableOptions layout = {}, const std::vector<Limit>& limits = {}) {
        relay_.emplace(database());
        console_.emplace(database().url());
        const auto table = create_standard_table(*console_, layout);
        publisher.emplace(*console_, table, "q");
        for (int process = 0; process < processes; ++process) {
            auto& worker = fleet_.emplace_back(relay_->url(), options());
            const auto handler = [this](const std::string&, const Delivery& job) {
                std::this_thread::sleep_for(100ms + 1ms * (++runs_ * 37 % 200));
                job.set_result("done");
            };
            worker.subscribe(table, "q", handler).workers(8);
            for (const auto& limit : limits) worker.limit(table, limit);
            worker.start();
        }
    }

    // By SQL, because a publisher would wake all brokers of its process.
    void push_200_a_second() {
        const auto begin = std::chrono::steady_clock::now();
        for (int i = 0; i < 600; ++i) {
            session().run(
                "INSERT INTO rowq_jobs (queue, payload, partition_key) VALUES ('q', '', 'key " +
                std::to_string(i) + "'); NOTIFY rowq_jobs, 'q'");
            std::this_thread::sleep_until(begin + 5ms * i);
        }
    }
    void wait_for_jobs(int jobs) {
        EXPECT_TRUE(eventually([&, until = runs_ + jobs] { return runs_ >= until; }));
    }

    // Repeats `period` until `figure` is low enough, because processes take a while to stop listening.
    void expect_at_most(
        double most, const std::function<double(Counts)>& figure,
        const std::function<void()>& period) {
        double latest = 0;
        EXPECT_TRUE(eventually([&] {
            const int jobs = runs_, trips = relay_->round_trips(),
                      statements = relay_->statements();
            period();
            latest = figure(
                {1.0 * (runs_ - jobs), 1.0 * (relay_->round_trips() - trips),
                 1.0 * (relay_->statements() - statements)});
            std::cout << latest << '\n';
            return latest <= most;
        })) << latest;
    }
    static double round_trips_per_job(Counts counts) { return counts.round_trips / counts.jobs; }

    void TearDown() override {
        for (auto& worker : fleet_) worker.request_stop();
        fleet_.clear();
        QueueTest::TearDown();
    }

    std::optional<Publisher<std::string>> publisher;

private:
    std::atomic<int> runs_ = 0;
    std::optional<RelayTo> relay_;
    std::optional<Broker> console_;
    std::list<Broker> fleet_;
};

ROWQ_CASES(FeatureCosts, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

// A slow machine can only lengthen the time that is measured here.
TEST_P(FeatureCosts, an_idle_process_sends_eight_statements_a_second) {
    start(1);
    const auto five_seconds = [] { std::this_thread::sleep_for(5s); };
    expect_at_most(
        8, [](Counts counts) { return counts.statements / 5; }, five_seconds);
}

// They are the lock timeout, the acks, their records and the claim. A poll has six, and a heartbeat two.
TEST_P(FeatureCosts, a_round_has_four_statements) {
    start(1);
    publisher->push_many(std::vector<std::string>(2'000));
    const auto per_trip = [](Counts counts) { return counts.statements / counts.round_trips; };
    expect_at_most(4.1, per_trip, [&] { wait_for_jobs(200); });
    expect_at_most(0.21, round_trips_per_job, [&] { wait_for_jobs(200); });
}

TEST_P(FeatureCosts, ordered_jobs_of_a_backlog_share_their_commits) {
    start(1, {.order = Ordering::key});
    std::vector<NewJob<std::string>> backlog;
    for (int i = 0; i < 2'000; ++i)
        backlog.push_back({"", {.partition_key = "key " + std::to_string(i % 1'000)}});
    publisher->push_many(backlog);
    expect_at_most(0.45, round_trips_per_job, [&] { wait_for_jobs(200); });
}

TEST_P(FeatureCosts, the_last_job_of_a_key_causes_no_claim) {
    start(16, {.order = Ordering::key});
    expect_at_most(2, round_trips_per_job, [&] { push_200_a_second(); });
}

// Up to two more look for the jobs that wait for it.
TEST_P(FeatureCosts, a_result_is_stored_in_the_round_trip_of_its_ack) {
    start(1);
    publisher->push_many(std::vector<std::string>(2'000), {.keep_result = 1h});
    expect_at_most(2.9, round_trips_per_job, [&] { wait_for_jobs(200); });
}

TEST_P(FeatureCosts, a_concurrency_limit_takes_three_round_trips_for_each_job) {
    start(16, {}, {{.queue = "q", .concurrency = 100}});
    expect_at_most(3.2, round_trips_per_job, [&] { push_200_a_second(); });
}

}} // namespace rowq::test
