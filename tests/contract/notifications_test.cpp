// Notifications of new jobs between processes, through PostgreSQL's LISTEN/NOTIFY.
#include "storage/db/database.hpp"
#include "support/matrix.hpp"
#include "support/relay_to.hpp"

#include <array>
#include <set>
#include <string>
#include <vector>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class Notifications : public QueueTest {
protected:
    // Sends a notification with plain SQL, like a producer that does not use rowq.
    void announce(const std::string& group) {
        session().run("SELECT pg_notify('jobs', '" + group + "')");
    }
    // Subscribes with such a long poll interval that only a notification triggers a claim.
    void never_poll(Broker& broker) const {
        broker.subscribe(jobs(), "q", [](const std::string&) {}).poll_interval(1h);
    }
};

ROWQ_CASES(Notifications, cases_of(Server::postgres));

TEST_P(Notifications, notification_starts_jobs_without_polling) {
    Broker broker = this->broker();
    never_poll(broker);
    broker.start();
    ASSERT_TRUE(eventually_reported(Event::Type::idle));
    add({.id = 1});
    announce("q");
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
    add({.id = 2});
    announce(""); // An empty payload wakes all queues.
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 2)) << recorder->troubles();
}

TEST_P(Notifications, listener_reconnects_after_each_terminated_session) {
    Broker broker = this->broker();
    never_poll(broker);
    broker.start();
    for (int id = 1; id <= 10; ++id) {
        ASSERT_TRUE(eventually([&] { return session().terminate("true") >= 1; }));
        add({.id = id});
        announce("q");
        EXPECT_TRUE(eventually_settled(Outcome::Type::ack, static_cast<std::size_t>(id)))
            << recorder->troubles();
    }
}

using SilentConnections = Notifications;

ROWQ_CASES(SilentConnections, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

// Simulates a firewall that drops the listener's connection without informing either end.
TEST_P(SilentConnections, unresponsive_listener_connection_is_replaced) {
    RelayTo between(database());
    Broker broker(between.url(), options().connect_timeout(3s));
    never_poll(broker);
    // The shortest poll interval sets how often the listener's connection is checked.
    broker.subscribe(jobs(), "other", [](const std::string&) {}).poll_interval(1s);
    broker.start();
    ASSERT_TRUE(eventually_reported(Event::Type::idle, 2));
    between.hold_answers();
    ASSERT_TRUE(eventually([&] { return !recorder->errors(ErrorCode::connect).empty(); }))
        << recorder->troubles();
    add({.id = 1}); // No notification is sent.
    between.hold_answers(false);
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
}

TEST_P(Notifications, notifications_are_coalesced_and_omit_long_queue_names) {
    const auto beside = detail::db::open_database(database().url(), {});
    const auto listener = beside->connect_unpooled();
    const detail::db::Query listen("LISTEN jobs");
    static_cast<void>(listener->run(std::array{detail::db::Call{&listen, {}}}));
    Broker broker = this->broker();
    const std::string long_name(250, 'x');
    Publisher<std::string>(broker, jobs(), "q").push_many(std::vector<std::string>(20'000, "work"));
    Publisher<std::string>(broker, jobs(), long_name).push("work");
    std::multiset<std::string> heard;
    EXPECT_TRUE(eventually([&] {
        for (const auto& one : listener->notifications()) heard.insert(one.payload);
        return heard.size() >= 2;
    }));
    EXPECT_EQ(heard, (std::multiset<std::string>{"q", ""}));
}

}} // namespace rowq::test
