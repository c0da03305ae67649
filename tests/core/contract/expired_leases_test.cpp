// A lease that expires belongs to its worker until another one takes it.
#include "support/matrix.hpp"
#include "support/relay_to.hpp"

#include <atomic>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class ExpiredLeases : public QueueTest {
protected:
    // The handler calls `work`, and gives up if it has been asked to stop by then.
    void start(Broker& broker, const std::function<void()>& work, const CustomSql& sql = {}) {
        broker
            .subscribe(
                jobs(), "q",
                [this, work](const std::string&, const Delivery& delivery) {
                    ++runs;
                    work();
                    return delivery.abort_token().stop_requested() ? retry() : ack();
                })
            .sql(sql)
            .workers(2)
            .poll_interval(often)
            .lease(short_lease);
        broker.start();
    }

    // Lets so much time pass that a lease which is not renewed has long expired.
    static void outlast_lease() { std::this_thread::sleep_for(3 * short_lease); }

    void expect_one_run() {
        EXPECT_TRUE(eventually([&] { return count() == 0; })) << recorder->troubles();
        EXPECT_EQ(runs, 1);
    }

    void outlast_table_lock(const CustomSql& sql) {
        add({.id = 1});
        Broker broker = this->broker();
        start(
            broker, [&] { gate.wait(); }, sql);
        ASSERT_TRUE(eventually([&] { return runs == 1; }));
        const auto migration = database().connect();
        lock_table(*migration);
        outlast_lease();
        unlock_table(*migration);
        gate.open();
        expect_one_run();
    }

    std::atomic<int> runs = 0;
    Gate gate;
};

ROWQ_CASES(ExpiredLeases, cases_of(ClaimStrategy::lease));

TEST_P(ExpiredLeases, do_not_stop_a_job_while_its_table_is_locked) { outlast_table_lock({}); }

TEST_P(ExpiredLeases, do_not_stop_a_job_whose_custom_renewal_meets_a_table_lock) {
    outlast_table_lock(
        {.renew =
             "UPDATE jobs SET locked_until = {expiry} WHERE id = {id} AND locked_until = {token}"});
}

// Otherwise two processes would take the job from each other, and each run would commit its work.
TEST_P(ExpiredLeases, are_not_taken_from_a_handler_that_has_locked_the_table_itself) {
    add({.id = 1});
    const auto lock_for_long = [&] {
        gate.wait();
        const auto own = database().connect();
        lock_table(*own, Lock::against_writers);
        outlast_lease();
        unlock_table(*own);
        std::this_thread::sleep_for(300ms); // the rest of its work
    };
    Broker first = broker(), second = broker();
    start(first, lock_for_long);
    start(second, lock_for_long);
    gate.open();
    expect_one_run();
}

TEST_P(ExpiredLeases, of_a_dead_worker_are_taken_over_after_a_table_lock) {
    Broker broker = this->broker();
    start(broker, [] {});
    const auto migration = database().connect();
    lock_table(*migration);
    migration->run(
        "INSERT INTO jobs(id, payload, locked_until) VALUES (1, 'x', " +
        instant_from_now(database(), 0) + ")");
    outlast_lease();
    unlock_table(*migration);
    expect_one_run();
}

using ExpiredLeasesOnServers = ExpiredLeases;

ROWQ_CASES(ExpiredLeasesOnServers, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::lease && c.server != Server::sqlite;
           }));

TEST_P(ExpiredLeasesOnServers, are_acked_after_an_outage) {
    add({.id = 1});
    RelayTo relay(database());
    Broker broker(relay.url(), options());
    start(broker, [&] { gate.wait(); });
    ASSERT_TRUE(eventually([&] { return runs == 1; }));
    relay.set_down(true);
    gate.open();
    outlast_lease();
    relay.set_down(false);
    expect_one_run();
}

TEST_P(ExpiredLeasesOnServers, are_not_acked_if_another_worker_has_taken_them) {
    add({.id = 1});
    RelayTo relay(database());
    Broker broker(relay.url(), options());
    start(broker, [&] { gate.wait(); });
    ASSERT_TRUE(eventually([&] { return runs == 1; }));
    relay.set_down(true);
    gate.open();
    outlast_lease();
    session().run("UPDATE jobs SET locked_until = " + instant_from_now(database(), 3'600));
    relay.set_down(false);
    EXPECT_TRUE(eventually([&] {
        return recorder->has_said(BrokerEvent::Type::error, "another worker claimed") ||
               recorder->has_said(BrokerEvent::Type::error, "no longer has this worker's lease");
    })) << recorder->troubles();
    EXPECT_EQ(count(), 1);
}

TEST_P(ExpiredLeasesOnServers, use_no_attempt_if_an_outage_follows_a_table_lock) {
    add({.id = 1});
    RelayTo relay(database());
    Broker broker(relay.url(), options());
    std::atomic<bool> has_stopped = false;
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&, const Delivery& delivery) {
                if (++runs > 1) return ack();
                has_stopped = gate.wait_for_stop(delivery.abort_token());
                return retry();
            })
        .lease(short_lease);
    broker.start();
    ASSERT_TRUE(eventually([&] { return runs == 1; }));
    const auto migration = database().connect();
    lock_table(*migration);
    outlast_lease();
    relay.set_down(true);
    EXPECT_TRUE(eventually([&] { return has_stopped.load(); }));
    unlock_table(*migration);
    relay.set_down(false);
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
    EXPECT_EQ(recorder->all(BrokerEvent::Type::started).back().attempt, 1);
}

using ExpiredLeasesOnPostgres = ExpiredLeases;

ROWQ_CASES(ExpiredLeasesOnPostgres, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::lease && c.server == Server::postgres;
           }));

TEST_P(ExpiredLeasesOnPostgres, are_given_up_if_their_ack_always_times_out) {
    add({.id = 1});
    session().run(
        "CREATE FUNCTION hang() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM pg_sleep(60); RETURN old; END$$;"
        "CREATE TRIGGER hang BEFORE DELETE ON jobs FOR EACH ROW EXECUTE FUNCTION hang()");
    Broker broker(database().url(), options().statement_timeout(short_lease / 2));
    start(broker, [] {});
    EXPECT_TRUE(eventually([&] {
        return recorder->has_said(BrokerEvent::Type::error, "ack failed");
    })) << recorder->troubles();
}

}} // namespace rowq::test
