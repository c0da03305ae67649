// PostgreSQL queues whose planner statistics were collected while they were empty.
#include "support/matrix.hpp"

namespace rowq::test { namespace {

class StaleStatistics : public QueueTest {
protected:
    static constexpr long long backlog = 3'000;

    // Leaves statistics that describe many pages without any rows, then adds a backlog.
    void fill_after_analyzing_the_empty_table() {
        session().run("ALTER TABLE jobs SET (autovacuum_enabled = false)");
        insert_range(*database().connect(), 1, backlog);
        database().connect()->run("DELETE FROM jobs");
        ASSERT_TRUE(eventually([&] { return counter("n_tup_del") == backlog; }));
        session().run("ANALYZE jobs");
        insert_range(*database().connect(), backlog + 1, 2 * backlog);
    }

    // A session reports its counters at the latest when it ends.
    [[nodiscard]] long long counter(const std::string& expression) {
        return session().number(
            "SELECT " + expression + " FROM pg_stat_user_tables WHERE relname = 'jobs'");
    }
};
ROWQ_CASES(StaleStatistics, cases_of(Server::postgres));

TEST_P(StaleStatistics, are_refreshed_when_a_backlog_arrives) {
    fill_after_analyzing_the_empty_table();
    Broker broker = this->broker();
    broker.subscribe(
        jobs(), "q", [](const std::string&) { return retry_after(std::chrono::milliseconds(1)); });
    broker.start();
    EXPECT_TRUE(eventually([&] {
        return session().number("SELECT reltuples FROM pg_class WHERE relname = 'jobs'") > 1'000;
    }));
}

using StaleStatisticsOfLeases = StaleStatistics;
ROWQ_CASES(StaleStatisticsOfLeases, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(StaleStatisticsOfLeases, do_not_make_claims_and_acks_read_the_whole_table) {
    fill_after_analyzing_the_empty_table();
    session().run("UPDATE jobs SET queue = 'few' WHERE id % 100 = 0");
    const auto no_analyze = database().connect();
    no_analyze->run("BEGIN; LOCK TABLE jobs IN SHARE UPDATE EXCLUSIVE MODE");
    Broker broker = this->broker();
    broker.subscribe(jobs(), "few", [](const std::string&) {}).drain();
    broker.run();
    ASSERT_TRUE(eventually([&] { return counter("n_tup_del") == backlog + backlog / 100; }));
    EXPECT_LT(counter("idx_tup_fetch"), backlog);
}

}} // namespace rowq::test
