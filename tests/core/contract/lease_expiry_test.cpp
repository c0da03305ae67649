// Leases that expire while their jobs run. Other leases must not be affected.
#include "support/matrix.hpp"
#include "support/relay_to.hpp"

#include <atomic>
#include <mutex>
#include <optional>
#include <string>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

using LeaseExpiry = QueueTest;

ROWQ_CASES(LeaseExpiry, cases_of(ClaimStrategy::lease));

// Two brokers. Whatever happens to the lease of job 1, the first broker must keep renewing job 2 so
// that the second broker never claims it.
class ConcurrentLeases : public QueueTest {
protected:
    void SetUp() override {
        QueueTest::SetUp();
        if (IsSkipped()) return;
        for (auto* each : {&broker_, &other_}) {
            each->emplace(database().url(), options());
            (*each)
                ->subscribe(
                    jobs(), "q",
                    [this](const std::string&, const Delivery& delivery) {
                        if (delivery.id() == Id{std::int64_t{2}}) ++runs_of_2_;
                        (delivery.id() == Id{std::int64_t{1}} ? gate_1_ : gate_2_).wait();
                    })
                .workers(2)
                .poll_interval(often)
                .lease(3 * short_lease);
        }
        add({.id = 1});
        broker_->start();
        ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    }

    void TearDown() override {
        gate_1_.open();
        gate_2_.open();
    }

    // Starts job 2 and checks that it stays with its worker through two lease renewals.
    void expect_row_2_is_kept() {
        add({.id = 2});
        ASSERT_TRUE(eventually([&] { return runs_of_2_ == 1; }));
        other_->start();
        std::string end = session().one("SELECT locked_until FROM jobs WHERE id = 2");
        for (int renewals = 0; renewals < 2; ++renewals) {
            const std::string last = end;
            ASSERT_TRUE(eventually([&] {
                end = session().one("SELECT locked_until FROM jobs WHERE id = 2");
                return end != last || runs_of_2_ > 1;
            }));
        }
        EXPECT_EQ(runs_of_2_, 1);
        EXPECT_EQ(count("id = 2 AND attempt = 2"), 1);
        for (const RecordedEvent& recorded : recorder->all(BrokerEvent::Type::warning))
            EXPECT_NE(recorded.row, "2") << "renewed too late: " << recorded.text;
    }

    Gate gate_1_;
    Gate gate_2_;

private:
    std::atomic<int> runs_of_2_{0};
    std::optional<Broker> broker_;
    std::optional<Broker> other_;
};

ROWQ_CASES(ConcurrentLeases, cases_of(ClaimStrategy::lease));

TEST_P(ConcurrentLeases, lost_lease_does_not_block_other_renewals) {
    session().run("UPDATE jobs SET locked_until = " + instant_from_now(database(), 3'600));
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::lost));
    expect_row_2_is_kept();
}

using LeasesBesideLocks = ConcurrentLeases;

ROWQ_CASES(LeasesBesideLocks, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(LeasesBesideLocks, blocked_ack_does_not_block_other_renewals) {
    const auto foreign = database().connect();
    foreign->run("BEGIN; SELECT 1 FROM jobs WHERE id = 1 FOR UPDATE");
    gate_1_.open();
    expect_row_2_is_kept();
    unlock_table(*foreign);
}

TEST_P(LeasesBesideLocks, locked_row_does_not_block_other_renewals) {
    const auto foreign = database().connect();
    foreign->run("BEGIN; SELECT 1 FROM jobs WHERE id = 1 FOR UPDATE");
    expect_row_2_is_kept();
    unlock_table(*foreign);
}

using LeaseExpiryOnServers = QueueTest;

ROWQ_CASES(LeaseExpiryOnServers, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(LeaseExpiryOnServers, expiry_is_reported_and_the_job_can_still_be_settled) {
    add({.id = 1});
    Gate gate;
    std::atomic<bool> stopped{false};
    RelayTo relay(database());
    Broker broker(relay.url(), options());
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&, const Delivery& delivery) {
                stopped = gate.wait_for_stop(delivery.stop_token());
                gate.wait();
                return ack();
            })
        .poll_interval(1h)
        .lease(1s);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    relay.set_down(true);
    EXPECT_TRUE(eventually([&] { return stopped.load(); }));
    EXPECT_TRUE(eventually(
        [&] { return recorder->has_said(BrokerEvent::Type::warning, "job 1 expired"); }));
    EXPECT_EQ(recorder->count(BrokerEvent::Type::lost), 0U);
    relay.set_down(false);
    gate.open();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
}

// Simulates a slow claim: it is two hours ahead from the first claim until its release. One reading
// would not do, because services read the clock too.
class ClockOfASlowAnswer final : public Clock {
public:
    explicit ClockOfASlowAnswer(TestDatabase& database) : session_(database.connect()) {}
    Timestamp now() const override {
        const std::lock_guard lock(mutex_);
        const bool is_claimed = !passed_ && session_->one("SELECT max(attempt) FROM jobs") == "2";
        passed_ |= std::exchange(was_claimed_, is_claimed) && !is_claimed;
        return Clock::now() + (is_claimed ? 2h : 0h);
    }

private:
    mutable std::mutex mutex_;
    mutable bool was_claimed_ = false, passed_ = false;
    std::unique_ptr<Session> session_;
};

TEST_P(LeaseExpiry, expiry_during_the_claim_releases_jobs_without_spending_an_attempt) {
    add({.id = 1});
    Broker broker(
        database().url(), options().clock(std::make_shared<ClockOfASlowAnswer>(database())));
    broker.subscribe(jobs(), "q", [](const std::string&) {}).poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
    const auto errors = recorder->errors(ErrorCode::database);
    ASSERT_EQ(errors.size(), 1U);
    EXPECT_NE(errors[0].text.find("took longer than the lease"), std::string::npos);
    EXPECT_EQ(recorder->all(BrokerEvent::Type::started).at(0).attempt, 1);
}

using LeasesBesideALockedTable = QueueTest;

ROWQ_CASES(LeasesBesideALockedTable, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(LeasesBesideALockedTable, are_settled_while_it_is_locked) {
    create_table(database(), "others");
    insert_range(session(), 1, 100);
    Gate gate;
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", [&](const std::string&) { gate.wait(); })
        .workers(100)
        .poll_interval(often);
    broker.subscribe(describe(strategy(), {}, "others"), "q", [](const std::string&) {})
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started, 100));
    const auto foreign = database().connect();
    foreign->run("BEGIN; LOCK TABLE jobs IN SHARE MODE");
    gate.open();
    insert_range(session(), 1, 500, "others");
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 500)) << recorder->troubles();
    EXPECT_EQ(session().number("SELECT count(*) FROM others"), 0);
    EXPECT_EQ(count(), 100);
    unlock_table(*foreign);
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 600)) << recorder->troubles();
}

// Two subscriptions renew leases in the locked table. Each may wait for half of the other table's
// remaining lease time, so their waits must not add up.
TEST_P(LeasesBesideALockedTable, are_renewed_while_it_is_locked) {
    create_table(database(), "others");
    Gate gate;
    Broker broker = this->broker();
    const auto read = [&](const rowq::Table<void>& table, const std::string& group) {
        broker.subscribe(table, group, [&](const std::string&) { gate.wait(); })
            .poll_interval(often)
            .lease(3 * short_lease);
    };
    add({.id = 1, .queue = "a"});
    add({.id = 2, .queue = "b"});
    insert(session(), {.id = 3}, "others");
    read(jobs(), "a");
    read(jobs(), "b");
    read(describe(strategy(), {}, "others"), "q");
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started, 3));
    const auto foreign = database().connect();
    foreign->run("BEGIN; LOCK TABLE jobs");
    std::string end = session().one("SELECT locked_until FROM others");
    for (int renewals = 0; renewals < 2; ++renewals) {
        const std::string last = end;
        ASSERT_TRUE(eventually([&] {
            end = session().one("SELECT locked_until FROM others");
            return end != last;
        }));
    }
    EXPECT_FALSE(recorder->has_said(BrokerEvent::Type::warning, "expired"));
    unlock_table(*foreign);
    gate.open();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 3)) << recorder->troubles();
}

}} // namespace rowq::test
