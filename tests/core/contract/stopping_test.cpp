// How stopping a broker treats jobs at each stage of processing.
#include "support/matrix.hpp"
#include "support/relay_to.hpp"

#include <array>
#include <atomic>
#include <future>
#include <mutex>
#include <thread>
#include <vector>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

using Stopping = QueueTest;

ROWQ_CASES(Stopping, each_dialect_and_strategy());

TEST_P(Stopping, waits_for_running_handlers_and_settles_them) {
    insert_range(session(), 1, 10);
    Broker broker(database().url(), options().grace(soon));
    Gate gate;
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&, const Delivery& delivery) {
                gate.wait_for_stop(delivery.stop_token());
                return ack();
            })
        .workers(3)
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started, 3));
    broker.stop();
    EXPECT_EQ(recorder->settled(Outcome::Type::ack), 3U) << recorder->troubles();
    EXPECT_EQ(recorder->count(BrokerEvent::Type::started), 3U);
    EXPECT_EQ(count("attempt = 1 AND locked_until IS NULL"), 7) << "the others are due as before";
    EXPECT_EQ(recorder->count(BrokerEvent::Type::stopping), 1U);
    const auto stopped = recorder->all(BrokerEvent::Type::stopped);
    ASSERT_EQ(stopped.size(), 1U);
    EXPECT_EQ(stopped[0].count, 0U);
}

TEST_P(Stopping, finishes_while_the_database_is_blocked) {
    // A held row lock would block lock_table(), so that case runs without a job.
    const bool settles = sqlite() || !row_lock();
    if (settles) add({.id = 1});
    Broker broker(database().url(), options().grace(200ms));
    Gate gate;
    broker.subscribe(jobs(), "q", [&](const std::string&) { gate.wait(); }).poll_interval(often);
    broker.start();
    if (settles) {
        ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    }
    lock_table(session());
    gate.open();
    if (postgres()) {
        ASSERT_TRUE(eventually([&] {
            return session().number(
                       "SELECT count(*) FROM pg_locks JOIN pg_database d ON d.oid = database "
                       "WHERE NOT granted AND datname = current_database()") > 0;
        }));
    }
    const auto begun = std::chrono::steady_clock::now();
    broker.stop();
    // stop() must not wait for the statement timeout of 30 s.
    EXPECT_LT(std::chrono::steady_clock::now() - begun, 10s) << recorder->troubles();
    unlock_table(session());
    gate.open();
    const Broker joined = std::move(broker); // joins the handler before the gate is destroyed
}

using StoppingClaims = QueueTest;

ROWQ_CASES(StoppingClaims, cases_where([](const Case& c) {
               return c.strategy != ClaimStrategy::lease && c.server != Server::sqlite;
           }));

TEST_P(StoppingClaims, a_blocked_claim_is_awaited_only_if_it_can_count_an_attempt) {
    Gate first_claim; // or the lock might block the read that follows an empty claim
    Broker broker(database().url(), options().grace(1h));
    broker.subscribe(jobs(), "q", [](const std::string&) {}).readiness_check([&] {
        first_claim.wait();
    });
    broker.start();
    const auto foreign = database().connect();
    lock_table(*foreign);
    insert_range(*foreign, 1, 1);
    first_claim.open();
    const std::string waiting =
        of("pg_locks JOIN pg_database d ON d.oid = database "
           "WHERE NOT granted AND datname = current_database()",
           "",
           "information_schema.processlist WHERE db = DATABASE() AND "
           "state LIKE 'Waiting for table%' AND info LIKE '%SKIP LOCKED%'");
    ASSERT_TRUE(
        eventually([&] { return session().number("SELECT count(*) FROM " + waiting) > 0; }));
    const auto stopped = std::async(std::launch::async, [&] { broker.stop(); });
    EXPECT_EQ(stopped.wait_for(row_lock() ? soon : 2s) == std::future_status::ready, row_lock());
    unlock_table(*foreign);
    stopped.wait();
    EXPECT_EQ(count("attempt = 1"), 1);
}

TEST_P(Stopping, releases_what_still_runs_after_the_grace_and_refuses_its_late_ack) {
    add({.id = 1});
    add({.id = 2});
    auto next_told = std::make_shared<Recorder>();
    {
        Broker broker(database().url(), options().grace(200ms));
        Gate gate;
        broker
            .subscribe(
                jobs(), "q",
                [&](const std::string& payload, const Delivery& delivery) {
                    static_cast<void>(payload);
                    static_cast<void>(delivery);
                    gate.wait();
                })
            .poll_interval(often);
        broker.start();
        ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
        broker.stop();
        const auto stopped = recorder->all(BrokerEvent::Type::stopped);
        ASSERT_EQ(stopped.size(), 1U);
        EXPECT_EQ(stopped[0].count, 1U);
        EXPECT_EQ(count("locked_until IS NULL"), 2);
        EXPECT_EQ(recorder->count(BrokerEvent::Type::error), 0U) << recorder->troubles();

        Broker next(database().url(), options().observer(next_told));
        next.subscribe(jobs(), "q", [](const std::string&) {}).poll_interval(often);
        next.start();
        EXPECT_TRUE(eventually([&] { return next_told->settled(Outcome::Type::ack) == 2; }))
            << next_told->troubles();
        gate.open();
        ASSERT_TRUE(eventually_reported(BrokerEvent::Type::error));
    }
    const RecordedEvent recorded = recorder->all(BrokerEvent::Type::error).front();
    ASSERT_TRUE(recorded.error);
    EXPECT_EQ(recorded.error->code(), lease() ? ErrorCode::lease_lost : ErrorCode::lock_lost);
    EXPECT_EQ(recorded.row, "1");
    EXPECT_EQ(recorder->count(BrokerEvent::Type::settled), 0U);
}

// stop() is called during a claim, so the jobs arrive when handlers may no longer start.
TEST_P(Stopping, releases_unstarted_jobs_without_spending_attempts) {
    Broker broker(database().url(), options().grace(soon));
    broker.subscribe(jobs(), "q", [](const std::string&) {}).workers(10).poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::idle));
    const auto blocker = database().connect();
    lock_table(*blocker);
    insert_range(*blocker, 1, 10);
    if (postgres()) {
        ASSERT_TRUE(eventually([&] {
            return session().number("SELECT count(*) FROM pg_stat_activity WHERE datname = "
                                    "current_database() AND wait_event_type = 'Lock'") > 0;
        }));
    }
    std::jthread stopping([&] { broker.stop(); });
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::stopping));
    unlock_table(*blocker);
    stopping.join();
    EXPECT_EQ(recorder->count(BrokerEvent::Type::started), 0U);
    EXPECT_EQ(count("attempt = 1 AND locked_until IS NULL"), 10) << recorder->troubles();
    EXPECT_EQ(recorder->troubles(), "");
    auto next_told = std::make_shared<Recorder>();
    Broker next(database().url(), options().observer(next_told));
    next.subscribe(jobs(), "q", [](const std::string&) {}).poll_interval(often);
    next.start();
    EXPECT_TRUE(eventually([&] { return next_told->settled(Outcome::Type::ack) == 10; }));
    for (const RecordedEvent& recorded : next_told->all(BrokerEvent::Type::started))
        EXPECT_EQ(recorded.attempt, 1);
}

TEST_P(Stopping, is_idempotent) {
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", [](const std::string&) {});
    broker.start();
    broker.stop();
    broker.stop();
    EXPECT_EQ(recorder->count(BrokerEvent::Type::stopped), 1U);
}

TEST_P(Stopping, before_start_returns_immediately) {
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", [](const std::string&) {});
    broker.stop();
    EXPECT_EQ(recorder->all().size(), 0U);
}

TEST_P(Stopping, can_be_asked_for_by_a_handler) {
    add({.id = 1});
    add({.id = 2});
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", [&](const std::string&) { broker.request_stop(); })
        .poll_interval(often);
    broker.run();
    EXPECT_GE(recorder->settled(Outcome::Type::ack), 1U);
    EXPECT_EQ(recorder->count(BrokerEvent::Type::stopped), 1U);
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(Stopping, by_a_handler_is_refused_at_once) {
    add({.id = 1});
    std::optional<Error> error;
    Broker broker(database().url(), options().grace(soon));
    broker
        .subscribe(
            jobs(), "q", [&](const std::string&) { error = error_of([&] { broker.stop(); }); })
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
    EXPECT_EQ(recorder->count(BrokerEvent::Type::stopping), 0U);
    broker.stop();
    ASSERT_TRUE(error);
    EXPECT_EQ(error->code(), ErrorCode::invalid_config);
}

// The dead-letter subscription finds its queue empty before each new job arrives.
TEST_P(Stopping, drain_includes_subscribed_dead_letter_queues) {
    for (int id = 1; id <= 3; ++id) add({.id = id});
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [](const std::string&) {
                std::this_thread::sleep_for(20ms);
                return dead_letter();
            })
        .max_attempts(5)
        .dead_letter("failed")
        .drain();
    broker.subscribe(jobs(), "failed", [](const std::string&) {}).drain();
    broker.run();
    EXPECT_EQ(count(), 0) << recorder->troubles();
}

TEST_P(Stopping, when_drained_leaves_an_empty_queue) {
    insert_range(session(), 1, 50);
    session().run(
        "UPDATE jobs SET retry_after = " + instant_from_now(database(), 1.2) + " WHERE id = 7");
    add({.id = 51, .queue = "other"});
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", [](const std::string&) {})
        .workers(3)
        .poll_interval(often)
        .drain();
    broker.run();
    EXPECT_EQ(recorder->settled(Outcome::Type::ack), 50U);
    EXPECT_EQ(count(), 1);
}

TEST_P(Stopping, by_destruction_closes_all_connections) {
    {
        Broker broker = this->broker();
        broker.subscribe(jobs(), "q", [](const std::string&) {}).poll_interval(often);
        broker.start();
        ASSERT_TRUE(eventually_reported(BrokerEvent::Type::idle));
    }
    if (postgres()) {
        EXPECT_TRUE(eventually([&] {
            return session().number("SELECT count(*) FROM pg_stat_activity WHERE datname = "
                                    "current_database() AND pid <> pg_backend_pid()") == 0;
        })) << "connections are still open";
    }
}

TEST_P(Stopping, concurrent_calls_both_wait) {
    add({.id = 1});
    Gate gate;
    Broker broker(database().url(), options().grace(soon));
    broker.subscribe(jobs(), "q", [&](const std::string&) { gate.wait(); }).poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    std::jthread first([&] { broker.stop(); });
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::stopping));
    std::jthread opener([&] {
        std::this_thread::sleep_for(50ms);
        gate.open();
    });
    broker.stop();
    EXPECT_EQ(recorder->settled(Outcome::Type::ack), 1U) << "it returned while a handler ran";
}

TEST_P(Stopping, when_drained_waits_for_queues_that_others_filled_again) {
    insert(session(), {.id = 1, .queue = "second"});
    Broker broker = this->broker();
    std::atomic<int> passed_on{0};
    broker.subscribe(jobs(), "first", [&](const std::string&) { ++passed_on; })
        .poll_interval(often)
        .drain();
    broker
        .subscribe(
            jobs(), "second",
            [&](const std::string&) {
                // Wait until the first queue has been found empty.
                static_cast<void>(
                    eventually([&] { return recorder->count(BrokerEvent::Type::idle) > 0; }));
                for (int i = 0; i < 3; ++i)
                    static_cast<void>(Publisher<std::string>(broker, jobs(), "first").push("x"));
            })
        .poll_interval(often)
        .drain();
    broker.run();
    EXPECT_EQ(passed_on, 3);
    EXPECT_EQ(count(), 0);
}

using StoppingLeases = Stopping;

ROWQ_CASES(StoppingLeases, cases_of(ClaimStrategy::lease));

TEST_P(StoppingLeases, finishes_even_if_release_is_blocked) {
    add({.id = 1});
    Broker broker(database().url(), options().grace(200ms));
    Gate gate;
    broker.subscribe(jobs(), "q", [&](const std::string&) { gate.wait(); }).poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    lock_table(session());
    const auto begun = std::chrono::steady_clock::now();
    broker.stop();
    // stop() must not wait for the statement timeout of 30 s.
    EXPECT_LT(std::chrono::steady_clock::now() - begun, 10s) << recorder->troubles();
    unlock_table(session());
    gate.open();
    const Broker joined = std::move(broker); // joins the handler before the gate is destroyed
}

TEST_P(StoppingLeases, releases_prefetched_jobs_without_a_grace_period) {
    // Enough to grow the prefetch window, but fewer than the 2,000 unsettled jobs that stop claims.
    constexpr int quick = 1'200;
    // The window depends on measured times, and its jobs are released after a second. So a busy
    // machine may need several rounds, each of quick jobs and then one that blocks at its gate.
    constexpr int rounds = 5;
    insert_range(session(), 1, rounds * quick + 2'000);
    Broker broker(database().url(), options().grace(0ms));
    std::array<Gate, rounds> gates;
    std::atomic<int> started = 0;
    broker.subscribe(jobs(), "q", [&](const std::string&) {
        if (const int number = ++started; number % quick == 0 && number <= rounds * quick)
            gates.at(static_cast<std::size_t>(number / quick - 1)).wait();
    });
    broker.start();
    bool has_prefetched = false;
    for (int blocked = 0; auto& gate : gates) {
        blocked += quick;
        EXPECT_TRUE(eventually([&] { return started == blocked; }));
        const std::string waits = "attempt = 2 AND id > " + std::to_string(blocked);
        has_prefetched = eventually(1s, [&] { return count(waits) > 100; });
        if (has_prefetched) break;
        gate.open();
    }
    EXPECT_TRUE(has_prefetched) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(count("locked_until IS NOT NULL"), 0);
    EXPECT_LE(count("attempt = 2"), 1) << "none but the one whose handler had begun";
    for (auto& gate : gates) gate.open();
    const Broker joined = std::move(broker); // joins the handler before the gates are destroyed
}

// The first subscription has a prefetched job whose release blocks on a lock. The second must still
// receive its stop request.
TEST_P(StoppingLeases, signals_all_subscriptions_before_waiting) {
    add({.id = 1});
    add({.id = 2});
    insert(session(), {.id = 3, .queue = "second"});
    Broker broker(database().url(), options().grace(soon).statement_timeout(10 * soon));
    Gate gate;
    std::atomic<bool> second_told{false};
    broker.subscribe(jobs(), "q", [&](const std::string&) { gate.wait(); })
        .max_in_flight(2)
        .poll_interval(often);
    broker
        .subscribe(
            jobs(), "second",
            [&](const std::string&, const Delivery& delivery) {
                second_told = gate.wait_for_stop(delivery.stop_token());
                return ack();
            })
        .poll_interval(often);
    broker.start();
    // Not asserted: if the machine stalls for a second, the prefetched job is already released.
    static_cast<void>(eventually(1s, [&] { return count("locked_until IS NOT NULL") == 3; }));
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started, 2));
    session().run(
        of("BEGIN; SELECT 1 FROM jobs FOR UPDATE", "BEGIN IMMEDIATE",
           "BEGIN; SELECT 1 FROM jobs FOR UPDATE"));
    std::jthread stopping([&] { broker.stop(); });
    EXPECT_TRUE(eventually([&] { return second_told.load(); }));
    unlock_table(session());
    gate.open();
    stopping.join();
    EXPECT_EQ(recorder->settled(Outcome::Type::ack), 2U) << recorder->troubles();
    EXPECT_EQ(count("attempt = 1 AND locked_until IS NULL"), 1);
}

using StoppingDeferredJobs = QueueTest;

// The other cases would need one connection per delivery.
ROWQ_CASES(StoppingDeferredJobs, cases_where([](const Case& c) {
               return c.server == Server::sqlite || c.strategy == ClaimStrategy::lease;
           }));

// Releasing this many jobs one at a time would exceed the shutdown deadline.
TEST_P(StoppingDeferredJobs, releases_all_that_handlers_have_kept) {
    const int rows = scaled(lease() && !sqlite() ? 2'000 : 5'000);
    insert_range(session(), 1, rows);
    std::mutex mutex;
    std::vector<Delivery> kept;
    Broker broker(database().url(), options().grace(0ms));
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&, Delivery&& delivery) {
                const std::lock_guard lock(mutex);
                kept.push_back(std::move(delivery));
            })
        .max_in_flight(static_cast<std::size_t>(rows));
    broker.start();
    ASSERT_TRUE(eventually([&] {
        const std::lock_guard lock(mutex);
        return kept.size() == static_cast<std::size_t>(rows);
    }));
    broker.stop();
    EXPECT_EQ(
        recorder->all(BrokerEvent::Type::stopped).at(0).count, static_cast<std::size_t>(rows));
    EXPECT_EQ(count("locked_until IS NULL"), rows);
}

using StoppingDuringOutage = QueueTest;

ROWQ_CASES(StoppingDuringOutage, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::lease &&
                      (c.server == Server::postgres || c.server == Server::mysql);
           }));

TEST_P(StoppingDuringOutage, abandons_the_calls_that_hang_but_not_later_ones) {
    RelayTo between(database().url());
    Gate gate; // the handler outlasts stop()
    Broker broker(between.url(), options().grace(0ms).statement_timeout(1h));
    const Publisher<std::string> publisher(broker, jobs(), "other");
    add({.id = 1000});
    broker.subscribe(jobs(), "q", [&](const std::string&) { gate.wait(); });
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    publisher.push("in time");

    between.hold_answers();
    auto hanging =
        std::async(std::launch::async, [&] { return error_of([&] { publisher.push("hangs"); }); });
    broker.stop();
    EXPECT_EQ(hanging.wait_for(soon), std::future_status::ready);
    between.hold_answers(false);
    EXPECT_TRUE(hanging.get());
    EXPECT_TRUE(eventually([&] { return !error_of([&] { publisher.push("later"); }); }));
    gate.open();
}

}} // namespace rowq::test
