// What workers with default settings cost the server in connections and round trips.
#include "support/matrix.hpp"
#include "support/relay_to.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>

#include <atomic>
#include <functional>
#include <list>
#include <optional>
#include <thread>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class FleetCost : public QueueTest {
protected:
    void fill(int queues, int jobs) {
        insert_range(session(), 1, jobs);
        session().run("UPDATE jobs SET queue = concat('q', id % " + std::to_string(queues) + ")");
    }

    // Runs a backlog of 100 ms jobs on 8 workers.
    void expect_cheap_backlog(
        const Relay& relay, const std::string& url, int queues, double margin = 1) {
        fill(queues, 500);
        std::atomic<int> runs = 0, trips = 0;
        std::atomic<std::size_t> connections = 0;
        Broker worker(url, options());
        const auto handler = [&](const std::string&) {
            const int run = ++runs;
            if (run == 150) trips -= relay.round_trips();
            if (run == 350) connections = relay.connections();
            if (run == 350) trips += relay.round_trips(), worker.request_stop();
            std::this_thread::sleep_for(50ms + 1ms * (run * 37 % 100));
        };
        for (int i = 0; i < queues; ++i) {
            auto subscription = worker.subscribe(jobs(), "q" + std::to_string(i), handler);
            queues == 1 ? subscription.workers(8) : subscription.workers({"main", 8});
        }
        worker.run();
        EXPECT_LE(trips / 200.0, margin * (postgres() ? 0.25 : 0.7));
        EXPECT_LE(connections, 3U);
        session().run("DELETE FROM jobs");
    }
};
using FleetCostOnPostgres = FleetCost;

ROWQ_CASES(FleetCost, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));
ROWQ_CASES(FleetCostOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(FleetCost, of_a_backlog_is_low_in_one_queue_and_in_ten) {
    const RelayTo relay(database());
    for (const int queues : {1, 10}) expect_cheap_backlog(relay, relay.url(), queues);
}

TEST_P(FleetCost, of_a_backlog_stays_low_under_a_limit_that_is_far_away) {
    auto console = broker();
    migrate(console, {.table = "jobs"});
    Admin(console, jobs()).set_limit({.queue = "q0", .concurrency = 1'000, .rate = Rate{100'000}});
    const RelayTo relay(database());
    expect_cheap_backlog(
        relay, relay.url(), 1, postgres() ? 1.8 : 1.3); // its acks go by themselves
}

// With a poll interval of an hour, each job shows that a pause of the notifications misses none.
TEST_P(FleetCostOnPostgres, of_steady_traffic_is_a_claim_for_several_jobs) {
    auto worker = broker();
    worker.subscribe(jobs(), "q", [](const std::string&) {}).workers(16).poll_interval(1h);
    worker.subscribe(jobs(), "quiet", [](const std::string&) {}).poll_interval(1h);
    worker.start();
    std::size_t pushed = 0;
    const auto push = [&](const std::string& queue) {
        add({.id = static_cast<long long>(++pushed), .queue = queue});
        session().run("NOTIFY jobs, '" + queue + "'");
    };
    EXPECT_TRUE(eventually([&] {
        const auto before = recorder->count(BrokerEvent::Type::claimed);
        for (int i = 0; i < 100; ++i) push("q"), std::this_thread::sleep_for(5ms);
        return recorder->count(BrokerEvent::Type::claimed) - before < 50;
    }));
    push("quiet");
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, pushed));
    EXPECT_EQ(recorder->troubles(), "");
}

// The fleet of the benchmarks: 16 processes of 8 workers, whose jobs take 100 to 300 ms.
class FleetOfSixteen : public FleetCost {
protected:
    // Each queue has its own filter, as it would have its own kinds.
    void start(int queues, bool shares_pool) {
        auto console = broker();
        migrate(console, {.table = "jobs"});
        const auto handler = [this](const std::string&) {
            std::this_thread::sleep_for(100ms + 1ms * (++runs * 37 % 200));
        };
        for (int process = 0; process < 16; ++process) {
            auto& worker = fleet.emplace_back(relay->url(), options());
            for (int i = 0; i < queues; ++i) {
                const auto subscription = worker.subscribe(jobs(), "q" + std::to_string(i), handler)
                                              .sql({.where = "id > -" + std::to_string(i + 1)});
                shares_pool ? subscription.workers({"main", 8}) : subscription.workers(8);
            }
            worker.start();
        }
    }

    // Calls `three_seconds` until its jobs are cheap enough, because the fleet takes a while to stop listening.
    void expect_round_trips_per_job(double most, const std::function<void()>& three_seconds) {
        double latest = 0;
        EXPECT_TRUE(eventually([&] {
            const int trips = relay->round_trips(), jobs = runs;
            three_seconds();
            latest = 1.0 * (relay->round_trips() - trips) / std::max(runs - jobs, 1);
            return latest <= most;
        })) << latest;
        for (auto& worker : fleet) worker.request_stop();
    }

    void push_200_a_second(int queues) {
        const auto begin = std::chrono::steady_clock::now();
        for (int i = 0; i < 600; ++i) {
            const auto queue = "q" + std::to_string(i % queues);
            add({.id = ++last_id, .queue = queue});
            session().run("NOTIFY jobs, '" + queue + "'");
            std::this_thread::sleep_until(begin + 5ms * i);
        }
    }

    void SetUp() override {
        FleetCost::SetUp();
        if (!IsSkipped() && !HasFatalFailure()) relay.emplace(database());
    }
    void TearDown() override {
        fleet.clear();
        FleetCost::TearDown();
    }

    std::atomic<int> runs = 0;
    long long last_id = 0;
    std::optional<RelayTo> relay;
    std::list<Broker> fleet;
};

ROWQ_CASES(FleetOfSixteen, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(FleetOfSixteen, sends_a_round_trip_for_four_jobs_of_a_backlog) {
    fill(1, 25'000);
    start(1, false);
    expect_round_trips_per_job(0.25, [&] {
        EXPECT_TRUE(eventually([&, until = runs + 1'920] { return runs >= until; }));
    });
}

TEST_P(FleetOfSixteen, sends_seven_round_trips_for_ten_jobs_of_steady_traffic) {
    start(1, false);
    expect_round_trips_per_job(0.7, [&] { push_200_a_second(1); });
}

TEST_P(FleetOfSixteen, sends_no_more_for_ten_queues_with_their_own_workers) {
    start(10, false);
    expect_round_trips_per_job(0.7, [&] { push_200_a_second(10); });
}

// A pool asks before it claims, and a queue whose share was too small claims again. That takes about 1.3 per job.
// Slower replies raise it to about 2, and behind a transaction pooler the server plans each statement anew.
TEST_P(FleetOfSixteen, sends_twice_as_many_for_a_pool_of_ten_queues) {
    start(10, true);
    const bool is_prepared = relay->url().find("pool_mode=transaction") == std::string::npos;
    expect_round_trips_per_job(is_prepared ? 1.4 : 2.5, [&] { push_200_a_second(10); });
}

TEST_P(FleetCostOnPostgres, of_a_backlog_is_low_behind_a_pooler) {
    const char* const pooler = std::getenv("ROWQ_TEST_PGBOUNCER");
    ROWQ_SKIP_IF(missing_pgbouncer());
    const Relay relay(option_of(pooler, "host"), option_of(pooler, "port"));
    expect_cheap_backlog(relay, RelayTo(database()).url_with(relay.host_and_port()), 10);
}

TEST_P(FleetCostOnPostgres, of_a_job_is_one_claim_and_a_burst_still_reaches_every_process) {
    const RelayTo relay(database());
    Gate gate;
    std::list<Broker> fleet;
    for (int i = 0; i < 8; ++i) {
        auto& worker = fleet.emplace_back(relay.url(), options());
        const auto handler = [&](const std::string&, const Delivery& job) {
            if (job.id().integer() > 100) gate.wait();
        };
        worker.subscribe(jobs(), "q", handler).workers(2).max_in_flight(2).poll_interval(5s);
        worker.start();
    }
    int before = 0;
    for (int id = 1; id <= 100; ++id) {
        if (id == 51) before = relay.round_trips();
        add({.id = id});
        session().run("NOTIFY jobs, 'q'");
        ASSERT_TRUE(eventually_settled(Outcome::Type::ack, static_cast<std::size_t>(id)));
    }
    EXPECT_LE((relay.round_trips() - before) / 50.0, 5)
        << "a claim by each process would make it 9";
    insert_range(session(), 101, 116);
    session().run("NOTIFY jobs, 'q'");
    EXPECT_TRUE(eventually_reported(BrokerEvent::Type::started, 116));
    gate.open();
}

TEST_P(FleetCostOnPostgres, leaves_a_connection_for_renewals_while_handlers_take_the_others) {
    insert_range(session(), 1, 8);
    Gate gate;
    Broker worker(database().url(), options().pool_size(3));
    worker
        .subscribe(
            jobs(), "q", [&](const std::string&, Tx& tx) { tx.run("SELECT 1"), gate.wait(); })
        .workers(8)
        .lease(2s);
    worker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    const auto renewed = session().one("SELECT max(locked_until) + interval '2 s' FROM jobs");
    EXPECT_TRUE(eventually([&] { return count("locked_until > '" + renewed + "'") > 0; }));
    gate.open();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 8)) << recorder->troubles();
}

TEST_P(FleetCostOnPostgres, is_awaited_while_the_server_is_full) {
    const auto role = session().one("SELECT current_database()");
    session().run(
        "CREATE ROLE " + role + " LOGIN CONNECTION LIMIT 0; GRANT ALL ON jobs TO " + role);
    add({.id = 1});
    {
        Broker worker(database().url() + "&user=" + role, options());
        worker.subscribe(jobs(), "q", [](const std::string&) {}).drain();
        const std::jthread running([&] { EXPECT_NO_THROW(worker.run()); });
        EXPECT_TRUE(eventually_reported(BrokerEvent::Type::warning));
        session().run("ALTER ROLE " + role + " CONNECTION LIMIT 1");
    }
    EXPECT_EQ(count(), 0);
    session().run("DROP OWNED BY " + role + "; DROP ROLE " + role);
}

}} // namespace rowq::test
