// The two tokens of a delivery, and what becomes of a job whose handler returns after one was triggered.
#include "support/gate.hpp"
#include "support/matrix.hpp"

#include <span>
#include <string>
#include <utility>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class GivingUp : public QueueTest {
protected:
    using Text = const std::string&;

    // Runs one job, which times out. Returns whether it is acked.
    template <class Handler>
    [[nodiscard]] bool acks_after_timeout(Handler handler) {
        add({.id = 1});
        Broker worker = broker();
        worker.subscribe(jobs(), "q", std::move(handler)).timeout(20ms, 1h).backoff(1h, 1h);
        worker.start();
        EXPECT_TRUE(eventually_reported(BrokerEvent::Type::settled)) << recorder->troubles();
        if (recorder->settled(Outcome::Type::ack) == 1) return true;
        EXPECT_TRUE(recorder->has_said(BrokerEvent::Type::failed, "timed out after 20 ms"));
        EXPECT_EQ(count("attempt = 2"), 1);
        return false;
    }
    // Runs one job, and stops its broker. Returns whether the job is acked.
    template <class Handler>
    [[nodiscard]] bool acks_in_shutdown(Handler handler, std::chrono::milliseconds grace = soon) {
        add({.id = 1});
        {
            Broker worker(database().url(), options().grace(grace));
            worker.subscribe(jobs(), "q", std::move(handler));
            worker.start();
            EXPECT_TRUE(eventually_reported(BrokerEvent::Type::started));
        }
        if (recorder->settled(Outcome::Type::ack) == 1) return true;
        EXPECT_EQ(count("attempt = 1 AND locked_until IS NULL"), 1) << recorder->troubles();
        return false;
    }

    Gate gate;
};

ROWQ_CASES(GivingUp, each_strategy());

TEST_P(GivingUp, by_a_return_after_the_abort_token_fails_the_attempt_and_rolls_back) {
    session().run("CREATE TABLE ledger (n integer)");
    EXPECT_FALSE(acks_after_timeout([&](Text, const Delivery& job, Tx& tx) {
        EXPECT_TRUE(gate.wait_for_stop(job.abort_token()));
        tx.run("INSERT INTO ledger VALUES (1)");
    }));
    EXPECT_EQ(session().number("SELECT count(*) FROM ledger"), 0);
}

TEST_P(GivingUp, by_a_return_after_the_stop_token_fails_the_attempt) {
    EXPECT_FALSE(acks_after_timeout(
        [&](Text, const Delivery& job) { gate.wait_for_stop(job.stop_token()); }));
}

TEST_P(GivingUp, by_a_return_after_seeing_the_reason_fails_the_attempt) {
    EXPECT_FALSE(acks_after_timeout([&](Text, const Delivery& job) {
        EXPECT_TRUE(eventually([&] { return job.timed_out(); }));
    }));
}

TEST_P(GivingUp, by_a_return_works_in_a_batch) {
    EXPECT_FALSE(
        acks_after_timeout([&](std::span<const std::string>, std::span<const Delivery> all) {
            gate.wait_for_stop(all.front().abort_token());
        }));
}

TEST_P(GivingUp, is_not_assumed_of_a_handler_that_never_looks) {
    EXPECT_TRUE(acks_after_timeout([&](Text, const Delivery&) {
        EXPECT_TRUE(eventually_reported(BrokerEvent::Type::timed_out));
    }));
}

TEST_P(GivingUp, is_not_assumed_of_an_explicit_ack) {
    EXPECT_TRUE(acks_after_timeout([&](Text, const Delivery& job) {
        gate.wait_for_stop(job.abort_token());
        return ack();
    }));
}

TEST_P(GivingUp, by_a_return_after_the_stop_token_of_a_shutdown_releases_the_job) {
    EXPECT_FALSE(
        acks_in_shutdown([&](Text, const Delivery& job) { gate.wait_for_stop(job.stop_token()); }));
}

TEST_P(GivingUp, is_not_asked_for_by_the_abort_token_during_the_grace_period) {
    EXPECT_TRUE(acks_in_shutdown([&](Text, const Delivery& job) {
        const auto token = job.abort_token();
        EXPECT_TRUE(eventually_reported(BrokerEvent::Type::stopping));
        EXPECT_FALSE(eventually(100ms, [&] { return token.stop_requested(); }));
    }));
}

TEST_P(GivingUp, is_asked_for_by_the_abort_token_when_the_grace_period_ends) {
    EXPECT_FALSE(acks_in_shutdown(
        [&](Text, const Delivery& job) { EXPECT_TRUE(gate.wait_for_stop(job.abort_token())); },
        10ms));
}

}} // namespace rowq::test
