// A subscription to many FIFO groups must find every job through wake-ups alone, without polling.
// The tables omit retry_after: with it, a wake-up is followed by a second poll in case the job was
// not due yet, which could hide a lost wake-up.
#include "support/matrix.hpp"

#include <string>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class FifoWakes : public QueueTest {
protected:
    // Retries the first attempt immediately and acks the second, so each job runs twice.
    static Outcome second_time(const Delivery& delivery) {
        return delivery.attempt() > 1 ? ack() : retry();
    }
    [[nodiscard]] bool eventually_acked(int rows) {
        return eventually_settled(Outcome::Type::ack, static_cast<std::size_t>(rows));
    }
};

ROWQ_CASES(FifoWakes, without_advisory(cross_section()));

TEST_P(FifoWakes, find_each_row_of_each_group) {
    constexpr int rows = 400, groups = 7;
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs({.retry_after = false, .fifo = true}), all_queues,
            [](const std::string&, const Delivery& delivery) { return second_time(delivery); })
        .workers(3)
        .poll_interval(1h);
    broker.start();
    for (int id = 1; id <= rows; ++id) {
        const std::string group = "g" + std::to_string(id * id % groups);
        add({.id = id, .queue = group});
        broker.wake("jobs", group);
        if (id % 50 == 0) {
            ASSERT_TRUE(eventually_acked(id)) << recorder->troubles();
        }
    }
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(FifoWakes, find_each_row_of_each_key) {
    constexpr int rows = 100, keys = 5;
    order_by_account(database());
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs({.retry_after = false, .partition_key = true}), "q",
            [](const std::string&, const Delivery& delivery) { return second_time(delivery); })
        .workers(3)
        .order(Ordering::key_relaxed)
        .poll_interval(1h);
    broker.start();
    for (int id = 1; id <= rows; ++id) {
        add({.id = id, .account = std::to_string(id * id % keys)});
        broker.wake("jobs", "q");
        if (id % 10 == 0) {
            ASSERT_TRUE(eventually_acked(id)) << recorder->troubles();
        }
    }
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(FifoWakes, invalid_group_names_are_harmless) {
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs({.retry_after = false, .fifo = true}), all_queues, [](const std::string&) {})
        .poll_interval(1h);
    broker.start();
    for (int id = 1; id <= 5; ++id) {
        add({.id = id});
        broker.wake("jobs", std::string("no\0text", 7));
        ASSERT_TRUE(eventually_acked(id)) << recorder->troubles();
    }
    EXPECT_EQ(recorder->troubles(), "");
}

}} // namespace rowq::test
