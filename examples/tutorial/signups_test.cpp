#include "jobs.hpp"

#include <rowq/testing.hpp>

#include <gtest/gtest.h>

#include <stdexcept>

using namespace std::chrono_literals;

struct Signups : testing::Test {
    rowq::TestBroker broker{rowq::TestDatabase{}};
    const rowq::AnyTable jobs = rowq::create_standard_table(broker);
    const rowq::Publisher<> publisher{broker, jobs};
};

TEST_F(Signups, a_welcome_pushes_two_emails) {
    const auto call =
        broker.run_handler(jobs, handlers(publisher, [](const Email&) {}), Welcome{"ada"});
    EXPECT_EQ(call.outcome, rowq::ack()) << call.error;

    const auto emails = broker.queued<Email>(jobs);
    ASSERT_EQ(emails.size(), 2U);
    EXPECT_EQ(emails[0].job.text, "Welcome!");
}

TEST_F(Signups, the_tips_come_a_day_later) {
    broker.subscribe(jobs, handlers(publisher, [](const Email&) {}));
    publisher.push(Welcome{"ada"});
    broker.advance(23h);
    EXPECT_EQ(broker.calls<Email>().size(), 1U);
    broker.advance(2h);
    EXPECT_EQ(broker.calls<Email>().size(), 2U);
}

TEST_F(Signups, an_email_is_tried_five_times) {
    const auto fail = [](const Email&) { throw std::runtime_error("the mail server is down"); };
    broker.subscribe(jobs, handlers(publisher, fail));
    publisher.push(Email{"ada", "Hello"});
    broker.advance(1h);
    ASSERT_EQ(broker.calls<Email>().size(), 5U);
    EXPECT_EQ(broker.calls<Email>().back().outcome, rowq::dead_letter());
}
