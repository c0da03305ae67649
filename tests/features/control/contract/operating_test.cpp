// Pausing, cancelling and heartbeats: what workers and operators share through the control tables.
#include "core/engine/broker/broker_core.hpp"
#include "support/claiming.hpp"
#include "support/matrix.hpp"
#include "support/relay_to.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>
#include <rowq/schedule.hpp>

#include <array>
#include <atomic>
#include <condition_variable>
#include <map>
#include <mutex>
#include <random>
#include <set>
#include <thread>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

// Blocks until the delivery's stop token fires.
void wait_for_stop_token(const Delivery& delivery) {
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any().wait(lock, delivery.stop_token(), [] { return false; });
}

class Operating : public QueueTest {
protected:
    void SetUp() override {
        QueueTest::SetUp();
        if (IsSkipped() || HasFatalFailure()) return;
        session().run(
            "ALTER TABLE jobs ADD failed_at " + of("timestamptz", "text", "datetime(6)") +
            "; ALTER TABLE jobs ADD last_error text");
        console_.emplace(database().url());
        migrate(*console_, {.table = "jobs"});
    }

    [[nodiscard]] rowq::Table<void> mortal_jobs(const Roles& roles = {}) const {
        return jobs(roles).failed_at("failed_at").last_error("last_error");
    }
    [[nodiscard]] Admin admin() { return {*console_, mortal_jobs()}; }
    [[nodiscard]] Broker& console() { return *console_; }
    [[nodiscard]] long long cancelled_rows() {
        return count("failed_at IS NOT NULL AND last_error = 'cancelled by an operator'");
    }
    [[nodiscard]] bool has_no_requests() {
        return session().number("SELECT count(*) FROM rowq_cancel_requests") == 0;
    }

private:
    std::optional<Broker> console_;
};

ROWQ_CASES(Operating, cross_section());

TEST_P(Operating, workers_delete_a_keys_pause_an_hour_after_its_end) {
    const auto keyed = mortal_jobs({.partition_key = true});
    const Admin of_keys(console(), keyed);
    for (const char* key : {"old", "recent", "paused"}) of_keys.pause("q", {.partition_key = key});
    for (const char* key : {"old", "recent"}) of_keys.resume("q", key);
    session().run(
        "UPDATE rowq_rules SET until_ms = until_ms - 3660000 WHERE partition_key = 'old'");
    const auto rows = [&](const std::string& key) {
        return session().number(
            "SELECT count(*) FROM rowq_rules WHERE partition_key = '" + key + "'");
    };
    ASSERT_GT(rows("old"), 0);

    auto worker = broker();
    worker.subscribe(keyed, "q", [](const std::string&) {});
    worker.start();
    EXPECT_TRUE(eventually([&] { return rows("old") == 0; }));
    EXPECT_GT(rows("recent"), 0);
    EXPECT_EQ(of_keys.pauses().size(), 1U);
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_rules WHERE subject = 'version'"), 1);
}

TEST_P(Operating, a_pause_releases_prefetched_jobs_and_outlives_the_worker) {
    insert_range(session(), 1, 300);
    std::atomic<int> runs = 0;
    std::atomic<bool> proceed = false;
    const auto handler = [&](const std::string&) {
        if (++runs == 100) static_cast<void>(eventually([&] { return proceed.load(); }));
    };
    {
        auto worker = broker();
        worker.subscribe(mortal_jobs(), "q", handler).poll_interval(often);
        worker.start();
        ASSERT_TRUE(eventually([&] { return runs == 100; }));
        EXPECT_TRUE(admin().pause("q"));
        EXPECT_FALSE(admin().pause("q"));
        ASSERT_TRUE(eventually_reported(BrokerEvent::Type::paused));
        proceed = true;
        ASSERT_TRUE(eventually([&] { return worker.health().subscriptions[0].in_flight == 0; }));
        EXPECT_TRUE(worker.health().ready);
        EXPECT_EQ(count("attempt = 1 AND locked_until IS NULL"), 200);
    }
    add({.id = 1'000, .queue = "other"});
    auto restarted = broker();
    restarted.subscribe(mortal_jobs(), "q", handler).poll_interval(often);
    restarted.subscribe(mortal_jobs(), "other", [](const std::string&) {});
    restarted.start();
    ASSERT_TRUE(eventually([&] { return count("queue = 'other'") == 0; }));
    EXPECT_EQ(runs, 100);
    EXPECT_TRUE(admin().resume("q"));
    EXPECT_TRUE(eventually([&] { return count() == 0; }));
    EXPECT_EQ(runs, 300);
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(Operating, cancel_interrupts_a_running_job_and_it_does_not_run_again) {
    add({.id = 1});
    add({.id = 2});
    std::atomic<int> runs = 0, interrupted = 0;
    auto worker = broker();
    worker
        .subscribe(
            mortal_jobs(), "q",
            [&](const std::string&, const Delivery& delivery) {
                ++runs;
                wait_for_stop_token(delivery);
                if (delivery.cancelled()) ++interrupted;
                throw std::runtime_error("gave up");
            })
        .workers(2)
        .poll_interval(often);
    worker.start();
    ASSERT_TRUE(eventually([&] { return runs == 2; }));
    EXPECT_EQ(admin().delete_job(2, 0ms), CancelResult::requested);
    EXPECT_EQ(admin().cancel("1", soon), CancelResult::cancelled);
    EXPECT_TRUE(eventually([&] { return count() == 1 && has_no_requests(); }));
    EXPECT_EQ(cancelled_rows(), 1);
    EXPECT_EQ(interrupted, 2);
    EXPECT_EQ(runs, 2);
    EXPECT_EQ(recorder->count(BrokerEvent::Type::cancelled), 2U);
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(Operating, a_cancelled_job_is_done_if_its_handler_acks_anyway) {
    add({.id = 1});
    auto worker = broker();
    worker.subscribe(mortal_jobs(), "q", [](const std::string&, const Delivery& delivery) {
        wait_for_stop_token(delivery);
        return ack();
    });
    worker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    EXPECT_EQ(admin().cancel(1, 0ms), CancelResult::requested);
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack));
    EXPECT_EQ(count(), 0);
}

TEST_P(Operating, a_cancel_is_carried_out_if_its_handler_sees_it_and_returns_nothing) {
    add({.id = 1});
    auto worker = broker();
    worker.subscribe(mortal_jobs(), "q", [](const std::string&, const Delivery& delivery) {
        EXPECT_TRUE(eventually([&] { return delivery.cancelled(); }));
    });
    worker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    EXPECT_EQ(admin().cancel(1, soon), CancelResult::cancelled);
    EXPECT_EQ(cancelled_rows(), 1);
}

TEST_P(Operating, an_interrupted_job_does_not_move_to_a_process_that_reads_the_request_later) {
    add({.id = 1});
    const auto handler = [](const std::string&, const Delivery& delivery) {
        wait_for_stop_token(delivery);
        return retry();
    };
    auto first = broker(), second = broker();
    first.subscribe(mortal_jobs(), "q", handler);
    second.subscribe(jobs().where("failed_at IS NULL"), "q", handler).poll_interval(1ms);
    first.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    std::this_thread::sleep_for(300ms); // widens the gap between their reads of the requests
    second.start();
    EXPECT_EQ(admin().cancel(1, 0ms), CancelResult::requested);
    ASSERT_TRUE(eventually([&] { return has_no_requests(); }));
    EXPECT_EQ(cancelled_rows(), 1) << "a description without a dead state must not delete it";
    EXPECT_EQ(recorder->count(BrokerEvent::Type::started), 1U);
}

TEST_P(Operating, cancel_and_remove_need_no_worker_for_a_waiting_job) {
    insert_range(session(), 1, 3);
    EXPECT_EQ(admin().cancel(1), CancelResult::cancelled);
    EXPECT_EQ(admin().cancel(1), CancelResult::finished);
    EXPECT_EQ(cancelled_rows(), 1);
    EXPECT_EQ(admin().delete_job(1), CancelResult::deleted);
    EXPECT_EQ(admin().delete_job(1), CancelResult::not_found);
    EXPECT_EQ(admin().delete_job("2b"), CancelResult::not_found);
    EXPECT_EQ(Admin(console(), jobs()).cancel(2), CancelResult::deleted) << "no dead state";
    EXPECT_EQ(Admin(console(), jobs({.processed_at = true})).cancel(3), CancelResult::cancelled);
    EXPECT_EQ(session().column("SELECT id FROM jobs WHERE processed_at IS NOT NULL").at(0), "3");
    EXPECT_EQ(count(), 1);
}

TEST_P(Operating, bulk_actions_skip_a_running_job_that_no_heartbeat_reports) {
    add({.id = 1});
    Broker worker(database().url(), options().use_control_tables(false));
    worker.subscribe(mortal_jobs(), "q", [](const std::string&, const Delivery& delivery) {
        wait_for_stop_token(delivery);
    });
    worker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    for (const int id : {2, 3}) add({.id = id, .queue = "other", .account = "shared"});
    EXPECT_EQ(admin().cancel_all({.all = true}), 2);
    EXPECT_EQ(admin().delete_all({.all = true}), 2);
    EXPECT_EQ(count("id = 1 AND failed_at IS NULL"), 1);
}

TEST_P(Operating, a_request_spares_a_later_job_with_the_same_id) {
    add({.id = 1, .payload = "old"});
    std::atomic<int> step = 0;
    auto worker = broker();
    worker
        .subscribe(
            mortal_jobs(), "q",
            [&](const std::string&) {
                ++step;
                static_cast<void>(eventually([&] { return step >= 2; }));
            })
        .sync_settle();
    worker.start();
    ASSERT_TRUE(eventually([&] { return step == 1; }));
    ASSERT_EQ(admin().delete_job(1, 0ms), CancelResult::requested);
    ++step;
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack)) << "an ack stands";
    add({.id = 1, .payload = "new", .due = far_future});
    ASSERT_TRUE(eventually([&] { return has_no_requests(); }));
    EXPECT_EQ(count("payload = 'new'"), 1);
}

TEST_P(Operating, heartbeats_show_workers_running_jobs_and_activity) {
    add({.id = 1, .payload = "fails"});
    add({.id = 2, .payload = "works"});
    add({.id = 3, .payload = "waits"});
    auto worker = broker();
    worker
        .subscribe(
            mortal_jobs(), "q",
            [&](const std::string& payload, const Delivery& delivery) {
                if (payload == "waits") wait_for_stop_token(delivery);
                if (payload != "fails") return ack();
                return delivery.attempt() == 1 ? retry() : dead_letter();
            })
        .workers(2);
    worker.start();
    const auto runs_only_job_3 = [&] {
        const auto workers = admin().workers();
        if (workers.size() != 1) return false;
        const auto& one = workers[0].subscriptions.at(0);
        return one.serves("q") && one.workers == 2 && one.busy == 1 && one.running.size() == 1 &&
               one.running[0].id == Id(3) && one.running[0].started_at >= workers[0].started_at;
    };
    EXPECT_TRUE(eventually(soon, runs_only_job_3, 50ms));
    ASSERT_TRUE(eventually_settled(Outcome::Type::dead_letter));
    worker.stop();
    EXPECT_TRUE(eventually([&] { return admin().workers().empty(); }));

    const auto minutes = admin().activity("q", 3min);
    ASSERT_EQ(minutes.size(), 3U);
    std::array<std::int64_t, 4> sums{};
    for (const auto& one : minutes) {
        sums = {
            sums[0] + one.started, sums[1] + one.succeeded, sums[2] + one.retried,
            sums[3] + one.dead};
        if (one.started == 0) continue;
        EXPECT_GT(one.mean_wait, 24h) << "the jobs have been due for years";
    }
    EXPECT_EQ(sums, (std::array<std::int64_t, 4>{4, 2, 1, 1}));
    EXPECT_EQ(admin().activity("other", 1min).at(0).started, 0);
    EXPECT_FALSE(recorder->has_said(BrokerEvent::Type::warning, "cannot"));
}

TEST_P(Operating, a_pause_of_the_whole_table_ends_only_as_a_whole) {
    EXPECT_TRUE(admin().pause() && admin().pause("q"));
    EXPECT_EQ(admin().pauses().size(), 2U);
    EXPECT_EQ(error_of([&] { admin().resume("q"); }).value().code(), ErrorCode::invalid_config);
    EXPECT_TRUE(admin().resume());
    EXPECT_FALSE(admin().resume());
}

// Each handler runs until a few more operations have been made, so that many hit a job in flight.
TEST_P(Operating, random_cancels_deletes_and_retries_stop_no_worker_and_lose_no_other_job) {
    constexpr int total = 600, operations = 1'000;
    insert_range(session(), 1, total);
    std::mutex mutex;
    std::condition_variable_any progressed;
    std::set<std::int64_t> active, acked, targeted;
    std::atomic<std::int64_t> latest = 1;
    std::atomic<int> made = 0;
    std::atomic<bool> overlapped = false;
    const auto handler = [&](const std::string&, const Delivery& delivery) {
        const auto id = delivery.id().integer();
        std::unique_lock lock(mutex);
        if (!active.insert(id).second) overlapped = true;
        latest = id;
        const int until = std::min(made + 12, operations);
        progressed.wait_for(lock, delivery.stop_token(), soon, [&] { return made >= until; });
        active.erase(id);
        if (made < operations && id % 5 < 3) return retry_after(300ms);
        acked.insert(id);
        return ack();
    };
    auto first = broker(), second = broker();
    for (auto* worker : {&first, &second}) {
        worker->subscribe(mortal_jobs(), "q", handler).workers(4).poll_interval(often);
        worker->start();
    }
    std::minstd_rand random(7);
    int in_flight = 0;
    for (int i = 0; i < operations; ++i) {
        const auto id = std::max<std::int64_t>(1, latest - static_cast<int>(random() % 8));
        if (id % 3 == 0 || i % 3 == 0) { // leaves a third of the jobs to finish
            admin().retry_now({.ids = {id}});
        } else {
            targeted.insert(id);
            const auto result = i % 3 == 1 ? admin().cancel(id, 0ms) : admin().delete_job(id, 0ms);
            if (result == CancelResult::requested) ++in_flight;
        }
        const std::lock_guard lock(mutex);
        ++made;
        progressed.notify_all();
    }
    ASSERT_TRUE(eventually([&] { return count("failed_at IS NULL") == 0 && has_no_requests(); }));
    EXPECT_TRUE(first.health().live && second.health().live);
    first.stop();
    second.stop();
    EXPECT_GT(in_flight, 0);
    EXPECT_FALSE(overlapped);
    for (std::int64_t id = 1; id <= total; ++id)
        EXPECT_TRUE(targeted.contains(id) || acked.contains(id)) << "job " << id << " was lost";
    EXPECT_EQ(recorder->troubles(), "");
}

// Blocks the thread that reports a pause, so that its broker reads no more directives.
class StallsOnPause final : public Observer {
public:
    explicit StallsOnPause(std::shared_ptr<Recorder> recorder) : recorder_(std::move(recorder)) {}
    void on(const BrokerEvent& event) noexcept override {
        recorder_->on(event);
        if (event.type == BrokerEvent::Type::paused) gate.wait();
    }
    Gate gate;

private:
    std::shared_ptr<Recorder> recorder_;
};

// `late` is a broker whose reading of the directives hangs.
class Cancelling : public Operating {
protected:
    void TearDown() override {
        if (stall_) stall_->gate.open();
        late.reset();
    }
    template <class Handler>
    void start_late_broker(Handler handler) {
        stall_ = std::make_shared<StallsOnPause>(recorder);
        late.emplace(database().url(), options().observer(stall_));
        late->subscribe(mortal_jobs(), "q", handler).poll_interval(often);
        late->subscribe(mortal_jobs(), "witness", [](const std::string&) {});
        late->start();
        admin().pause("witness");
        ASSERT_TRUE(eventually_reported(BrokerEvent::Type::paused));
    }
    void expect_cancelled(long long jobs, std::size_t runs) {
        EXPECT_TRUE(eventually([&] {
            return recorder->count(BrokerEvent::Type::started) > runs ||
                   (cancelled_rows() == jobs && has_no_requests());
        }));
        EXPECT_EQ(recorder->count(BrokerEvent::Type::started), runs);
        EXPECT_EQ(recorder->troubles(), "");
    }

    std::optional<Broker> late;

private:
    std::shared_ptr<StallsOnPause> stall_;
};

ROWQ_CASES(Cancelling, each_dialect_and_strategy());

TEST_P(Cancelling, the_holder_ends_the_job_without_releasing_it) {
    add({.id = 1});
    auto holder = broker();
    holder.subscribe(mortal_jobs(), "q", [](const std::string&, const Delivery& delivery) {
        wait_for_stop_token(delivery);
        return retry();
    });
    holder.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    start_late_broker([](const std::string&) {});
    EXPECT_EQ(admin().cancel(1, 0ms), CancelResult::requested);
    expect_cancelled(1, 1);
    EXPECT_EQ(recorder->count(BrokerEvent::Type::released), 0U);
    EXPECT_EQ(count("attempt = 1 AND locked_until IS NULL"), 1);
}

TEST_P(Cancelling, holds_however_the_holder_lets_go_before_it_has_polled) {
    std::mutex mutex;
    std::optional<Delivery> kept;
    start_late_broker([&](const std::string&, Delivery&& delivery) {
        const std::lock_guard lock(mutex);
        kept = std::move(delivery);
    });
    int id = 0;
    for (const auto outcome : {std::optional(retry()), std::optional(snooze(0ms)), {}}) {
        add({.id = ++id});
        std::optional<Delivery> delivery;
        ASSERT_TRUE(eventually([&] {
            const std::lock_guard lock(mutex);
            return (delivery = std::exchange(kept, std::nullopt)).has_value();
        }));
        EXPECT_EQ(admin().cancel(id, 0ms), CancelResult::requested);
        if (outcome) delivery.value().settle_async(*outcome);
        delivery.reset();
        expect_cancelled(id, static_cast<std::size_t>(id));
    }
    TearDown(); // the handler refers to locals
}

TEST_P(Cancelling, holds_if_the_holder_stops) {
    add({.id = 1});
    auto holder = broker();
    holder.subscribe(mortal_jobs(), "q", [](const std::string&, const Delivery& delivery) {
        wait_for_stop_token(delivery);
        return retry();
    });
    holder.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    start_late_broker([](const std::string&) {});
    EXPECT_EQ(admin().cancel(1, 0ms), CancelResult::requested);
    holder.stop();
    expect_cancelled(1, 1);
}

TEST_P(Cancelling, holds_if_the_holder_crashes) {
    add({.id = 1});
    Claiming holder(database(), mortal_jobs());
    auto held = holder.next();
    start_late_broker([](const std::string&) {});
    EXPECT_EQ(admin().cancel(1, 0ms), CancelResult::requested);
    // A crash leaves no trace in the row under a row lock, so only the bound of 2 s applies.
    if (row_lock()) std::this_thread::sleep_for(2s);
    held.reset();
    if (lease()) session().run("UPDATE jobs SET locked_until = '2001-01-01 00:00:00'");
    expect_cancelled(1, 0);
}

TEST_P(Cancelling, interrupts_and_heartbeats_do_not_wait_for_the_directives) {
    start_late_broker([](const std::string&, const Delivery& delivery) {
        wait_for_stop_token(delivery);
        return retry();
    });
    add({.id = 1});
    EXPECT_TRUE(eventually([&] {
        const auto workers = admin().workers();
        return !workers.empty() && !workers[0].subscriptions.at(0).running.empty();
    }));
    EXPECT_EQ(admin().cancel(1, soon), CancelResult::cancelled);
}

TEST_P(Cancelling, the_holder_spares_a_job_that_a_stale_request_names) {
    add({.id = 1});
    session().run("INSERT INTO rowq_cancel_requests VALUES ('jobs', 'r', '1', 'remove', 12, 0)");
    auto worker = broker();
    worker.subscribe(mortal_jobs(), "q", [](const std::string&) {});
    worker.start();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack));
    EXPECT_TRUE(has_no_requests());
}

TEST_P(Cancelling, a_batch_keeps_its_other_outcomes) {
    insert_range(session(), 1, 3);
    auto worker = broker();
    worker
        .subscribe(
            mortal_jobs(), "q",
            [](std::span<const std::string>, std::span<const Delivery> deliveries) {
                std::vector<Outcome> outcomes;
                for (const auto& delivery : deliveries) {
                    if (delivery.id() == Id(2)) wait_for_stop_token(delivery);
                    outcomes.push_back(delivery.cancelled() ? retry() : ack());
                }
                return outcomes;
            })
        .batch(3);
    worker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started, 3));
    EXPECT_EQ(admin().cancel(2, 0ms), CancelResult::requested);
    expect_cancelled(1, 3);
    EXPECT_TRUE(eventually([&] { return count() == 1; }));
}

TEST_P(Cancelling, a_request_uses_the_description_of_its_jobs_queue) {
    add({.id = 1, .due = far_future});
    session().run("INSERT INTO rowq_cancel_requests VALUES ('jobs', 'r', '1', 'mark_dead', 0, 0)");
    auto worker = broker();
    worker.subscribe(jobs(), "other", [](const std::string&) {});
    worker.subscribe(mortal_jobs(), "q", [](const std::string&) {});
    worker.start();
    expect_cancelled(1, 0);
}

// The other worker uses row locks, so the holder must use another strategy.
using CancellingBesideRowLocks = Cancelling;
ROWQ_CASES(CancellingBesideRowLocks, cases_where([](const Case& c) {
               return c.strategy != ClaimStrategy::row_lock;
           }));

TEST_P(CancellingBesideRowLocks, a_worker_of_another_queue_does_not_overlook_a_claim) {
    add({.id = 1});
    Claiming holder(database(), mortal_jobs());
    const auto held = holder.next();
    EXPECT_EQ(admin().delete_job(1, 0ms), CancelResult::requested);
    auto worker = broker();
    worker.subscribe(describe(ClaimStrategy::row_lock), "other", [](const std::string&) {});
    worker.start();
    worker.stop(); // completes what requests it can
    EXPECT_EQ(count(), 1);
}

// In these cells, the row does not show the claim.
using CancellingHiddenClaims = Cancelling;
ROWQ_CASES(CancellingHiddenClaims, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::advisory ||
                      (c.strategy == ClaimStrategy::row_lock && c.server == Server::sqlite);
           }));

// So it looks to an action that read the time just before the job became due.
TEST_P(CancellingHiddenClaims, a_claimed_job_that_looks_delayed_is_not_changed) {
    add({.id = 1, .account = "ada"});
    add({.id = 2, .due = far_future, .account = "ada"});
    Claiming holder(database(), mortal_jobs());
    const auto held = holder.next();
    session().run(
        "UPDATE jobs SET retry_after = " + instant_from_now(database(), 8) + " WHERE id = 1");
    EXPECT_EQ(admin().delete_all({.queue = "q"}), 1);
    EXPECT_EQ(admin().delete_job(1, 0ms), CancelResult::requested);
    EXPECT_EQ(count("id = 1"), 1);
}

using OperatingServices = Operating;

ROWQ_CASES(OperatingServices, cases_where([](const Case& c) {
               return c.server != Server::sqlite;
           }));

TEST_P(OperatingServices, settling_does_not_wait_for_the_database_unless_asked_to) {
    insert_range(session(), 1, 4);
    RelayTo relay(database());
    std::mutex mutex;
    std::map<Id, Delivery> kept;
    Broker worker(relay.url(), options());
    worker
        .subscribe(
            mortal_jobs(), "q",
            [&](const std::string&, Delivery&& delivery) {
                const std::lock_guard lock(mutex);
                const auto id = delivery.id();
                if (!kept.contains(id)) kept.emplace(id, std::move(delivery));
                if (delivery) delivery.settle_async(ack());
            })
        .max_in_flight(4);
    worker.start();
    ASSERT_TRUE(eventually([&] {
        const std::lock_guard lock(mutex);
        return kept.size() == 4;
    }));
    EXPECT_EQ(admin().cancel(1, 0ms), CancelResult::requested);
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::cancelled));
    relay.hold_answers();
    kept.at(1).settle_async(retry());
    kept.at(2).settle_async(ack());
    kept.at(3).settle_async(snooze(0ms));
    kept.at(4) = std::move(kept.at(3));
    EXPECT_EQ(
        recorder->count(BrokerEvent::Type::settled) + recorder->count(BrokerEvent::Type::error),
        0U);
    relay.hold_answers(false);
    EXPECT_TRUE(eventually([&] { return count() == 1 && cancelled_rows() == 1; }));
    EXPECT_EQ(recorder->troubles(), "");
}

// This cell has exactly one round trip per job.
using OperatingRoundTrips = OperatingServices;
ROWQ_CASES(OperatingRoundTrips, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::row_lock;
           }));

TEST_P(OperatingRoundTrips, looking_for_requests_costs_a_first_attempt_no_round_trip) {
    insert_range(session(), 1, 200);
    RelayTo relay(database());
    Broker worker(relay.url(), options());
    int trips = 0;
    std::chrono::steady_clock::duration time{};
    const auto measure = [&](const std::string& payload) {
        const int sign = payload == "50" ? -1 : payload == "150" ? 1 : 0;
        trips += sign * relay.round_trips();
        time += sign * std::chrono::steady_clock::now().time_since_epoch();
    };
    worker.subscribe(mortal_jobs(), "q", measure).drain();
    worker.run();
    // The allowance is for the services, which may have to open connections.
    EXPECT_LE(trips, 100 + 40 + 10 * std::chrono::floor<std::chrono::seconds>(time).count());
}

using OperatingServicesOnPostgres = OperatingServices;
ROWQ_CASES(OperatingServicesOnPostgres, cases_of(Server::postgres));

TEST_P(OperatingServicesOnPostgres, a_blocked_heartbeat_delays_no_pause) {
    session().run("CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql AS"
                  " 'BEGIN PERFORM pg_sleep(60); RETURN NEW; END';"
                  "CREATE TRIGGER stall BEFORE INSERT ON rowq_workers FOR EACH ROW"
                  " EXECUTE FUNCTION stall()");
    const auto first_stall = [&] {
        return session().column(
            "SELECT min(query_start) FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND"
            " datname = current_database() HAVING min(query_start) > now() - interval '5 s'");
    };
    auto worker = broker();
    worker.subscribe(mortal_jobs(), "q", [](const std::string&) {});
    worker.start();
    ASSERT_TRUE(eventually([&] { return !first_stall().empty(); }));
    const auto stall = first_stall();
    admin().pause("q");
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::paused));
    EXPECT_EQ(first_stall(), stall) << "the heartbeat gives up after 5 s";
}

TEST_P(OperatingServices, a_schedule_uses_the_description_of_its_queue) {
    admin().add_schedule({.name = "s", .every = 1s, .queue = "q", .payload = "x", .priority = 7});
    auto worker = broker();
    worker.subscribe(jobs({.priority = false}), "other", [](const std::string&) {});
    worker.subscribe(mortal_jobs(), "q", [](const std::string&) {});
    worker.start();
    EXPECT_TRUE(eventually([&] {
        return recorder->settled(Outcome::Type::ack) > 0 ||
               recorder->has_said(BrokerEvent::Type::warning, "schedule");
    }));
    EXPECT_FALSE(recorder->has_said(BrokerEvent::Type::warning, "schedule"));
}

class SettlementEffects : public Operating {
protected:
    using Finished = detail::claim::FinishedJob;

    void SetUp() override {
        Operating::SetUp();
        if (IsSkipped() || HasFatalFailure()) return;
        session().run("CREATE TABLE ended (id integer PRIMARY KEY)");
    }
    [[nodiscard]] static detail::claim::Effect record(const std::string& id) {
        return {detail::db::Query("INSERT INTO ended VALUES (" + id + ")"), {}};
    }
    // Claims `count` jobs, and gives each an effect that records its id.
    [[nodiscard]] static std::vector<Finished> finish(
        Claiming& worker, std::size_t count, Outcome::Type kind = Outcome::Type::ack) {
        std::vector<Finished> jobs;
        while (jobs.size() < count) {
            auto claimed = worker.claim(count - jobs.size());
            if (claimed.rows.empty()) break;
            for (auto& held : claimed.rows) {
                detail::claim::Settlement settlement{
                    .kind = kind, .effects = {record(id_of(held))}};
                jobs.push_back({std::move(held), std::move(settlement), nullptr});
            }
        }
        return jobs;
    }
    [[nodiscard]] static detail::SubscriptionOptions batches_of(std::size_t size) {
        detail::SubscriptionOptions options;
        if (size > 1) options.batch = size;
        return options;
    }
    [[nodiscard]] std::string ended() {
        std::string ids;
        for (const auto& id : session().column("SELECT id FROM ended ORDER BY id")) ids += id;
        return ids;
    }
};

ROWQ_EVERY_CASE(SettlementEffects);

TEST_P(SettlementEffects, commit_with_every_outcome_that_ends_a_job) {
    using Type = Outcome::Type;
    create_table(database(), "graves");
    int id = 0;
    for (const std::string way : {"ack", "drop", "dead", "queue", "table", "custom", "writes"}) {
        add({.id = ++id});
        detail::SubscriptionOptions options;
        if (way == "queue" || way == "table") options.max_attempts = 3;
        if (way == "queue") options.dead_letter = "failed";
        if (way == "custom") options.custom.ack = "DELETE FROM jobs WHERE id = {id}";
        if (way == "table") {
            options.dead_letter = "graves";
            session().run("DELETE FROM jobs WHERE id < 5; ALTER TABLE jobs DROP failed_at;"
                          "ALTER TABLE jobs DROP last_error");
        }
        const auto described = way == "dead" ? mortal_jobs() : jobs({.queue = way != "table"});
        Claiming worker(database(), described, way == "table" ? "" : "q", 10, options);
        const bool dies = way == "dead" || !options.dead_letter.empty();
        auto jobs = finish(
            worker, 1,
            dies            ? Type::dead_letter
            : way == "drop" ? Type::drop
                            : Type::ack);
        if (way == "writes") {
            jobs.at(0).held->open_transaction();
            static_cast<void>(jobs[0].held->transaction->run(
                "INSERT INTO ended VALUES (9)", std::vector<Value>()));
        }
        EXPECT_EQ(worker.settle_all(std::move(jobs)), std::vector{true}) << way;
        if (way == "dead") session().run("DELETE FROM jobs");
    }
    EXPECT_EQ(ended(), "12345679");
}

TEST_P(SettlementEffects, fail_only_their_own_settlement_and_roll_it_back) {
    session().run("INSERT INTO ended VALUES (2)");
    for (const std::size_t batch : {1U, 3U}) {
        session().run("DELETE FROM jobs; DELETE FROM ended WHERE id <> 2");
        insert_range(session(), 1, 3);
        Claiming worker(database(), jobs(), "q", 10, batches_of(batch));
        auto jobs = finish(worker, 3);
        EXPECT_EQ(worker.settle_all(std::move(jobs)), (std::vector{true, false, true}));
        EXPECT_EQ(ended(), "123");
        EXPECT_EQ(session().column("SELECT id FROM jobs"), std::vector<std::string>{"2"});
    }
}

// A server's row lock keeps the row from being deleted.
using SettlementEffectsOfUnlockedRows = SettlementEffects;
ROWQ_CASES(SettlementEffectsOfUnlockedRows, cases_where([](const Case& c) {
               return c.strategy != ClaimStrategy::row_lock || c.server == Server::sqlite;
           }));

TEST_P(SettlementEffectsOfUnlockedRows, do_not_run_if_the_job_is_no_longer_there) {
    for (const std::size_t batch : {1U, 3U}) {
        session().run("DELETE FROM ended");
        insert_range(session(), 1, 3);
        Claiming worker(database(), jobs(), "q", 10, batches_of(batch));
        auto jobs = finish(worker, 3);
        session().run("DELETE FROM jobs WHERE id = 2");
        EXPECT_EQ(worker.settle_all(std::move(jobs)), (std::vector{true, false, true}));
        EXPECT_EQ(ended(), "13");
    }
}

using OperatingFifo = Operating;

ROWQ_CASES(OperatingFifo, without_advisory(cross_section()));

TEST_P(OperatingFifo, a_paused_group_does_not_hold_up_the_others) {
    add({.id = 1, .queue = "a"});
    add({.id = 2, .queue = "a"});
    add({.id = 3, .queue = "b"});
    admin().pause("a");
    auto worker = broker();
    worker.subscribe(mortal_jobs({.fifo = true}), all_queues, [](const std::string&) {})
        .poll_interval(often);
    worker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack));
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::idle));
    EXPECT_EQ(count("queue = 'a'"), 2);
    admin().resume();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 3));
    std::string order;
    for (const auto& event : recorder->all(BrokerEvent::Type::started))
        order += event.row + "/" + std::to_string(event.attempt) + " ";
    EXPECT_EQ(order, "3/1 1/1 2/1 ");
}

TEST_P(OperatingFifo, the_next_job_waits_until_a_cancelled_head_has_returned) {
    add({.id = 1});
    add({.id = 2});
    std::atomic<bool> proceed = false;
    auto worker = broker();
    worker
        .subscribe(
            mortal_jobs({.fifo = true}), "q",
            [&](const std::string&, const Delivery& delivery) {
                if (delivery.id() == Id(2)) return proceed ? ack() : dead_letter();
                static_cast<void>(eventually([&] { return proceed.load(); }));
                return retry();
            })
        .workers(2)
        .poll_interval(often);
    worker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    EXPECT_EQ(admin().cancel(1, 0ms), CancelResult::requested);
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::cancelled));
    EXPECT_EQ(admin().cancel(1, 200ms), CancelResult::requested);
    proceed = true;
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack));
    EXPECT_EQ(cancelled_rows(), 1);
    EXPECT_EQ(recorder->count(BrokerEvent::Type::started), 2U);
}

using OperatingOnMysql = Operating;

ROWQ_CASES(OperatingOnMysql, cases_where([](const Case& c) {
               return c.server != Server::postgres && c.server != Server::sqlite &&
                      c.strategy == ClaimStrategy::lease;
           }));

TEST_P(OperatingOnMysql, a_pause_follows_the_collation_of_the_queue_column) {
    admin().pause("Q");
    for (const std::string collation : {"utf8mb4_bin", "utf8mb4_general_ci"}) {
        session().run("ALTER TABLE jobs MODIFY queue varchar(50) NOT NULL COLLATE " + collation);
        auto worker = broker();
        worker.subscribe(mortal_jobs(), "q", [](const std::string&) {});
        worker.start();
        EXPECT_EQ(worker.health().subscriptions.at(0).paused, collation.ends_with("_ci"));
    }
}

TEST_P(OperatingOnMysql, a_pause_ignores_trailing_spaces_if_the_queue_column_does) {
    session().run("ALTER TABLE jobs MODIFY queue varchar(50) NOT NULL COLLATE utf8mb4_bin");
    admin().pause("q");
    auto worker = broker();
    worker.subscribe(mortal_jobs(), "q ", [](const std::string&) {});
    worker.start();
    EXPECT_TRUE(worker.health().subscriptions.at(0).paused);
}

// The control tables lose their rows or disappear, as while a dump is restored.
class Restoring : public Operating {
protected:
    // Returns once the worker has read its directives again, which a pause of another queue shows.
    void wait_for_a_reading(const Broker& worker) {
        for (const bool paused : {true, false}) {
            paused ? admin().pause("witness") : admin().resume("witness");
            ASSERT_TRUE(
                eventually([&] { return worker.health().subscriptions.at(1).paused == paused; }));
        }
    }
    [[nodiscard]] Broker started_worker(std::size_t workers = 1) {
        auto worker = broker();
        worker.subscribe(mortal_jobs(), "q", [this](const std::string&) { gate.wait(); })
            .workers(workers)
            .poll_interval(often);
        worker.subscribe(mortal_jobs(), "witness", [](const std::string&) {});
        worker.start();
        return worker;
    }
    [[nodiscard]] static bool is_paused(const Broker& worker) {
        return worker.health().subscriptions.at(0).paused;
    }
    [[nodiscard]] bool eventually_warns(const std::string& text) {
        return eventually([&] { return recorder->has_said(BrokerEvent::Type::warning, text); });
    }

    Gate gate;
};

ROWQ_CASES(Restoring, cases_of(ClaimStrategy::lease));

TEST_P(Restoring, only_a_resume_ends_a_pause_whose_rows_are_gone) {
    gate.open();
    admin().pause("q");
    admin().resume("q");
    session().run("CREATE TABLE old_dump AS SELECT * FROM rowq_pauses");
    admin().pause("q");
    add({.id = 1});
    const auto worker = started_worker();
    session().run("DELETE FROM rowq_pauses");
    session().run("INSERT INTO rowq_pauses SELECT * FROM old_dump");
    wait_for_a_reading(worker);
    ASSERT_TRUE(is_paused(worker));
    EXPECT_TRUE(eventually_warns("the pause of queue q is missing"));
    EXPECT_TRUE(eventually([&] { return admin().explain(1).reasons.front().code == "paused"; }));
    EXPECT_EQ(recorder->count(BrokerEvent::Type::started), 0U);
    admin().resume();
    EXPECT_TRUE(eventually([&] { return count() == 0; }));
}

TEST_P(Restoring, only_a_resume_ends_the_pause_of_a_key_whose_row_is_gone) {
    const auto keyed = mortal_jobs({.partition_key = true});
    const Admin of_keys(console(), keyed);
    of_keys.pause("q", {.partition_key = "a"});
    add({.id = 1, .account = "a"});
    auto worker = broker();
    for (const char* queue : {"q", "witness"})
        worker.subscribe(keyed, queue, [](const std::string&) {}).poll_interval(often);
    worker.start();
    session().run("DELETE FROM rowq_rules");
    wait_for_a_reading(worker);
    add({.id = 2, .account = "b"});
    ASSERT_TRUE(eventually([&] { return count("id = 2") == 0; }));
    EXPECT_EQ(count(), 1);
    of_keys.resume("q", "a");
    EXPECT_TRUE(eventually([&] { return count() == 0; }));
}

TEST_P(Restoring, a_pause_outlasts_its_table) {
    gate.open();
    admin().pause("q");
    add({.id = 1});
    const auto worker = started_worker();
    session().run("ALTER TABLE rowq_pauses RENAME TO old_pauses");
    EXPECT_TRUE(eventually([&] {
        return !is_paused(worker) || recorder->has_said(BrokerEvent::Type::warning, "last read");
    }));
    ASSERT_TRUE(is_paused(worker));
    session().run("DROP TABLE old_pauses");
    migrate(console(), {.table = "jobs"});
    wait_for_a_reading(worker);
    EXPECT_EQ(recorder->count(BrokerEvent::Type::started), 0U);
    admin().resume("q");
    EXPECT_TRUE(eventually([&] { return count() == 0; }));
}

TEST_P(Restoring, only_its_removal_ends_a_limit_whose_rows_are_gone) {
    admin().set_limit({.queue = "q", .concurrency = 1});
    insert_range(session(), 1, 3);
    const auto worker = started_worker(3);
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    session().run("DELETE FROM rowq_limits");
    wait_for_a_reading(worker);
    EXPECT_EQ(recorder->count(BrokerEvent::Type::started), 1U);
    admin().delete_limit("q");
    EXPECT_TRUE(eventually_reported(BrokerEvent::Type::started, 3));
    gate.open();
}

TEST_P(Restoring, a_new_worker_waits_for_a_missing_table) {
    for (const std::string table : {"rowq_pauses", "rowq_wakeups", "rowq_limits"}) {
        session().run("DROP TABLE " + table);
        const auto worker = started_worker();
        ASSERT_TRUE(is_paused(worker)) << table;
        EXPECT_TRUE(recorder->has_said(BrokerEvent::Type::warning, table + " is missing"));
        migrate(console(), {.table = "jobs"});
        EXPECT_TRUE(eventually([&] { return !is_paused(worker); }));
    }
    if (!postgres()) return;
    session().run("ALTER TABLE rowq_pauses DROP CONSTRAINT rowq_pauses_pkey");
    EXPECT_TRUE(is_paused(started_worker())) << "pg_restore adds the keys after the rows";
}

using DeadLetterNames = Operating;

ROWQ_CASES(DeadLetterNames, cases_of(ClaimStrategy::lease));

TEST_P(DeadLetterNames, must_differ_from_the_queue_as_its_column_compares_them) {
    struct Column {
        std::string type, same, other;
    };
    std::vector<Column> columns{
        {"text COLLATE NOCASE", "CAFE", "cafe "}, {"text COLLATE RTRIM", "cafe ", "CAFE"}};
    if (mysql())
        columns = {
            {"varchar(9) COLLATE utf8mb4_general_ci", "CAFÉ", "dead"},
            {"varchar(9) CHARACTER SET latin1", "CAFE", "dead"},
            {"varchar(9) COLLATE utf8mb4_bin", "cafe ", "CAFE"},
            {"char(9)", "cafe ", "dead"},
            {"varchar(4)", "cafe-dead", "dead"}};
    if (postgres()) {
        columns = {{"char(9)", "cafe ", "CAFE"}, {"varchar(4)", "cafe ", "CAFE"}};
        if (session().number("SELECT count(*) FROM pg_collation WHERE collprovider = 'i'")) {
            session().run("CREATE COLLATION lax (provider = icu, locale = 'und-u-ks-level1',"
                          " deterministic = false)");
            columns.push_back({"text COLLATE lax", "CAFÉ", "dead"});
        }
    }
    auto tasks = table("tasks").id("id").queue("queue").payload("payload");
    for (const auto& column : columns) {
        session().run(
            "DROP TABLE IF EXISTS tasks; CREATE TABLE tasks (id integer PRIMARY KEY, queue " +
            column.type + " NOT NULL, payload text)");
        const auto start = [&](const std::string& destination) {
            auto worker = broker();
            worker.subscribe(tasks, "cafe", [](const std::string&) {})
                .max_attempts(1)
                .dead_letter(destination);
            return start_error(worker).value_or(Error(ErrorCode::closed, "accepted"));
        };
        EXPECT_EQ(start(column.same).code(), ErrorCode::invalid_config) << column.type;
        EXPECT_EQ(start(column.other).text(), "accepted") << column.type;
        const Admin operator_of(console(), tasks);
        EXPECT_TRUE(error_of([&] { operator_of.redrive_from("cafe", {}, {}, column.same); }))
            << column.type;
        EXPECT_EQ(operator_of.redrive_from("cafe", {}, {}, column.other), 0) << column.type;
    }
}

TEST_P(DeadLetterNames, must_not_be_another_spelling_of_the_job_table) {
    std::vector names{session().one(
        of("SELECT 'public.jobs'", "SELECT 'main.JOBS'", "SELECT CONCAT(DATABASE(), '.jobs')"))};
    if (postgres()) {
        session().run("CREATE TABLE heir () INHERITS (jobs)");
        names.emplace_back("heir");
    }
    for (const auto& name : names) {
        auto worker = broker();
        worker.subscribe(jobs({.queue = false}), [](const std::string&) {})
            .max_attempts(1)
            .dead_letter(name);
        const auto error = start_error(worker);
        EXPECT_TRUE(error && error->code() == ErrorCode::invalid_config) << name;
        const Admin operator_of(console(), jobs({.queue = false}));
        EXPECT_TRUE(error_of([&] { operator_of.redrive_from(name); })) << name;
    }
}

using WithoutControlTables = QueueTest;

ROWQ_CASES(WithoutControlTables, cases_of(ClaimStrategy::lease));

TEST_P(WithoutControlTables, features_ask_for_a_migration_which_running_workers_notice) {
    auto worker = broker();
    worker.subscribe(jobs(), "q", [](const std::string&) {});
    worker.start();
    const Admin admin(worker, jobs());
    const auto error = error_of([&] { admin.pause(); });
    ASSERT_TRUE(error);
    EXPECT_NE(std::string(error->what()).find("rowq migrate --table jobs"), std::string::npos);
    EXPECT_TRUE(admin.pauses().empty());
    migrate(worker, {.table = "jobs"});
    admin.pause();
    EXPECT_TRUE(eventually_reported(BrokerEvent::Type::paused));
    EXPECT_EQ(recorder->troubles(), "");
}

}} // namespace rowq::test
