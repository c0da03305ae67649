// The public test helpers, TestDatabase and TestBroker.
#include "support/matrix.hpp"

#include <rowq/json.hpp>
#include <rowq/testing.hpp>

#include <stdexcept>
#include <string>
#include <vector>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

constexpr auto mails = rowq::table("Mails")
                           .id("id", generated)
                           .queue("queue")
                           .due_at("due", generated)
                           .attempt("attempt", generated)
                           .locked_until("locked_until")
                           .headers("headers", generated)
                           .payload("payload");

class TestTools : public QueueTest {
protected:
    void SetUp() override {
        QueueTest::SetUp();
        if (IsSkipped()) return;
        place.emplace(database().url());
        place->run(of(
            "CREATE TABLE \"Mails\" (id bigserial PRIMARY KEY, queue text NOT NULL, due timestamptz "
            "DEFAULT now(), attempt integer DEFAULT 1, locked_until timestamptz, "
            "headers jsonb DEFAULT '{}', payload text)",
            "CREATE TABLE \"Mails\" (id INTEGER PRIMARY KEY, queue TEXT NOT NULL, due TEXT DEFAULT "
            "(strftime('%Y-%m-%d %H:%M:%f000', 'now')), attempt INTEGER DEFAULT 1, locked_until "
            "TEXT, headers TEXT DEFAULT '{}', payload TEXT)",
            "CREATE TABLE `Mails` (id bigint AUTO_INCREMENT PRIMARY KEY, queue varchar(20) NOT "
            "NULL, due datetime(6) DEFAULT (UTC_TIMESTAMP(6)), attempt int DEFAULT 1, "
            "locked_until datetime(6), headers json DEFAULT (JSON_OBJECT()), payload text)"));
        broker = std::make_unique<TestBroker>(*place, options());
    }
    void TearDown() override { broker.reset(); }

    std::optional<rowq::TestDatabase> place;
    std::unique_ptr<TestBroker> broker; // must be destroyed before `place`
};

ROWQ_CASES(TestTools, cases_of(ClaimStrategy::lease));

TEST_P(TestTools, wait_for_all_that_handlers_push) {
    constexpr int generations = 50;
    Publisher<int> first(*broker, mails, "first");
    Publisher<int> second(*broker, mails, "second");
    broker->subscribe(mails, "first", [&](const int& n) { second.push(n + 1); });
    broker->subscribe(mails, "second", [&](const int& n, Tx& tx) {
        if (n < generations) first.push(tx, n + 1);
    });
    first.push(1);
    broker->wait_until_quiet();
    EXPECT_EQ(broker->calls().size(), generations);
    for (const auto& call : broker->calls()) EXPECT_EQ(call.outcome, ack());
    EXPECT_EQ(broker->calls("second").back().payload_as<int>(), generations);
    EXPECT_TRUE(place->run("SELECT id FROM " + of("\"Mails\"", "\"Mails\"", "`Mails`")).empty());
}

TEST_P(TestTools, advance_makes_delayed_jobs_due) {
    broker
        ->subscribe(
            mails, "first",
            [](const std::string& text, const Delivery& delivery) {
                if (delivery.attempt() == 1) throw std::runtime_error("not yet, " + text);
            })
        .backoff(1min, 1h);
    Publisher<std::string> publisher(*broker, mails, "first");
    publisher.push("ada", {.delay = 2h, .headers = R"({"from": "alan"})"});
    broker->advance(1h);
    broker->wait_until_quiet();
    EXPECT_TRUE(broker->calls().empty());
    broker->advance(1h);
    broker->wait_until_quiet();
    ASSERT_EQ(broker->calls().size(), 1);
    const auto failed = broker->calls().front();
    EXPECT_EQ(failed.error, "not yet, ada");
    EXPECT_EQ(failed.outcome->type(), Outcome::Type::retry_after);
    EXPECT_EQ(nlohmann::json::parse(failed.headers)["from"], "alan");
    broker->advance(1min);
    broker->wait_until_quiet();
    ASSERT_EQ(broker->calls("first").size(), 2);
    EXPECT_EQ(broker->calls()[1].attempt, 2);
    EXPECT_EQ(broker->calls()[1].outcome, ack());
}

TEST_P(TestTools, advance_applies_to_later_pushes) {
    broker->subscribe(mails, "first", [](const std::string&) {});
    broker->jump(2h);
    Publisher<std::string>(*broker, mails, "first").push("ada", {.delay = 1h});
    broker->wait_until_quiet();
    EXPECT_TRUE(broker->calls().empty());
    broker->advance(1h);
    broker->wait_until_quiet();
    EXPECT_EQ(broker->calls().size(), 1);
}

TEST_P(TestTools, timeout_names_the_running_job) {
    Gate gate;
    broker->subscribe(mails, "first", [&](const std::string&) { gate.wait(); });
    const auto id = Publisher<std::string>(*broker, mails, "first").push("ada").id;
    broker->start();
    ASSERT_TRUE(eventually([&] { return !broker->calls().empty(); }));
    try {
        broker->wait_until_quiet(200ms);
        ADD_FAILURE() << "came to rest";
    } catch (const std::runtime_error& error) {
        EXPECT_EQ(
            error.what(),
            "the broker is still busy after 200 ms: job " + to_string(id) + " of first");
    }
    gate.open();
    broker->wait_until_quiet();
}

TEST_P(TestTools, leave_nothing_behind) {
    const auto places = [&] {
        return session().number(
            of("SELECT count(*) FROM pg_namespace WHERE nspname LIKE 'rowq_test_%'", "SELECT 0",
               "SELECT COUNT(*) FROM information_schema.tables WHERE table_name = 'Mails' AND "
               "table_schema LIKE 'rowq_test_%'"));
    };
    if (!sqlite()) {
        EXPECT_GE(places(), 1);
    }
    const auto url = place->url();
    broker.reset();
    place.reset();
    Broker late(url, options());
    late.subscribe(mails, "first", [](const std::string&) {});
    EXPECT_TRUE(start_error(late));
}

}} // namespace rowq::test
