// Tests recovery when the server terminates sessions during handlers and claims.
#include "support/workers.hpp"

#include <rowq/log.hpp>

#include <atomic>
#include <map>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

using Outages = FaultTest;

ROWQ_CASES(Outages, cases_where([](const Case& c) { return c.server != Server::sqlite; }));

using OutagesWithLeases = Outages;

ROWQ_CASES(OutagesWithLeases, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(OutagesWithLeases, acks_are_applied_after_reconnecting) {
    insert_range(session(), 1, 50);
    const auto worker = start({{"workers", "50"}, {"until", gate_file()}, {"lease_ms", "60000"}});
    ASSERT_TRUE(eventually_running(*worker, 50));
    const std::string name = session().one("SELECT current_database()");
    const auto elsewhere = make_database(Server::postgres);
    // Reject new connections and terminate the existing ones.
    elsewhere->session().run("ALTER DATABASE " + name + " ALLOW_CONNECTIONS false");
    terminate_sessions(session());
    open_gate();
    ASSERT_TRUE(eventually([&] { return history().count("end") == 50; }));
    std::this_thread::sleep_for(2s);
    EXPECT_EQ(history().count("settled"), 0U);
    elsewhere->session().run("ALTER DATABASE " + name + " ALLOW_CONNECTIONS true");
    ASSERT_TRUE(eventually_empty()) << "acks did not land";
    ASSERT_TRUE(eventually([&] { return history().count("settled") == 50; }));
    insert_range(session(), 51, 60);
    ASSERT_TRUE(eventually_empty()) << "claims did not go on";
    worker->signal(SIGTERM);
    EXPECT_TRUE(worker->ends_well());
    EXPECT_EQ(history().problems(60), "");
    EXPECT_EQ(history().count("start"), 60U) << "a row ran twice";
}

// Counts the events that a log shows.
class LogLines final : public Observer {
public:
    void on(const BrokerEvent& event) noexcept override {
        if (event.type == BrokerEvent::Type::error) ++errors;
        if (log_level_of(event) == LogLevel::error) ++logged_errors;
        if (event.type == BrokerEvent::Type::reconnected) ++recoveries;
        if (event.type == BrokerEvent::Type::idle) ++idle_queues;
    }
    std::atomic<int> errors = 0, logged_errors = 0, recoveries = 0, idle_queues = 0;
};

TEST_P(OutagesWithLeases, are_logged_once_for_all_queues) {
    const auto log = std::make_shared<LogLines>();
    Broker broker(database().url(), options().observer(log));
    for (int queue = 0; queue < 10; ++queue)
        broker.subscribe(jobs(), std::to_string(queue), [](const std::string&) {});
    broker.start();
    // The errors of the first claims could otherwise pass for those of the polls.
    ASSERT_TRUE(eventually([&] { return log->idle_queues >= 10; }));
    const auto elsewhere = make_database(Server::postgres);
    const auto allow_connections =
        "ALTER DATABASE " + session().one("SELECT current_database()") + " ALLOW_CONNECTIONS ";
    elsewhere->session().run(allow_connections + "false");
    EXPECT_TRUE(eventually([&] { // a connection may have been on its way
        terminate_sessions(session());
        return log->errors >= 5; // the poll of all queues fails once a second
    }));
    EXPECT_LE(log->logged_errors, 2) << "a lost connection, and the refusal of a new one";
    EXPECT_GE(log->logged_errors, 1);
    elsewhere->session().run(allow_connections + "true");
    EXPECT_TRUE(eventually([&] { return log->recoveries == 1; })) << log->recoveries.load();
}

TEST_P(Outages, all_jobs_finish_despite_repeated_disconnects) {
    const int rows = scaled(3'000);
    insert_range(session(), 1, rows);
    const auto worker = start({{"workers", "4"}, {"sleep_us", "300"}, {"lease_ms", "2000"}});
    for (std::size_t round = 1; round <= 5; ++round) {
        const auto enough = static_cast<std::size_t>(rows) * round / 10;
        ASSERT_TRUE(eventually([&] { return history().count("settled") >= enough; })) << round;
        terminate_sessions(session());
    }
    ASSERT_TRUE(eventually_empty());
    worker->signal(SIGTERM);
    EXPECT_TRUE(worker->ends_well());
    // A commit whose reply was lost is missing from the history, so check only for duplicate acks.
    std::map<std::string, int> finished;
    for (const HistoryLine& line : history().all("settled")) {
        if (line.rest != "ack") continue;
        EXPECT_EQ(++finished[line.row], 1) << "row " << line.row;
    }
}

}} // namespace rowq::test
