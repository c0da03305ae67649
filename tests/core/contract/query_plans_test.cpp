// Claims return the requested number of jobs in order, even with the worst query plans.
#include "support/claiming.hpp"
#include "support/matrix.hpp"

#include <atomic>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class Plans : public QueueTest {
protected:
    // Analyzes the empty table and then fills it, so its statistics are stale. On PostgreSQL, also
    // disables the space-separated planner settings in `off` for new sessions.
    void plan_badly(const std::string& off) {
        session().run(of("ANALYZE jobs", "ANALYZE jobs", "ANALYZE TABLE jobs"));
        insert_range(session(), 1, 200);
        if (!postgres()) return;
        const std::string name = session().one("SELECT current_database()");
        session().run("ALTER TABLE jobs SET (autovacuum_enabled = false)");
        std::size_t from = 0;
        while (from < off.size()) {
            const auto end = std::min(off.find(' ', from), off.size());
            session().run(
                "ALTER DATABASE " + name + " SET " + off.substr(from, end - from) + " = off");
            from = end + 1;
        }
    }

    // Claims `n` jobs at a time until none is due, and returns the ids of each claim. No job is
    // settled in between.
    [[nodiscard]] std::vector<std::vector<std::string>> claims_of(std::size_t n) {
        Claiming claims(database(), jobs());
        std::vector<std::vector<std::string>> found;
        std::vector<detail::claim::ClaimResult> kept;
        for (;;) {
            kept.push_back(claims.claim(n));
            if (kept.back().rows.empty()) return found;
            auto& ids = found.emplace_back();
            for (const auto& held : kept.back().rows) ids.push_back(to_string(held->content.id));
        }
    }
};

ROWQ_CASES(Plans, cases_of(ClaimStrategy::lease));

const std::vector<std::string> hostile{
    "enable_hashjoin enable_mergejoin", "enable_nestloop enable_mergejoin",
    "enable_nestloop enable_hashjoin", "enable_hashjoin enable_mergejoin enable_material",
    "enable_indexscan enable_bitmapscan enable_hashjoin enable_mergejoin"};

TEST_P(Plans, never_change_how_many_rows_a_claim_takes) {
    for (const std::string& off : hostile) {
        if (postgres())
            session().run(
                "ALTER DATABASE " + session().one("SELECT current_database()") + " RESET ALL");
        session().run("DELETE FROM jobs");
        plan_badly(off);
        const auto claims = claims_of(10);
        ASSERT_EQ(claims.size(), 20U) << off;
        for (const auto& ids : claims) EXPECT_EQ(ids.size(), 10U) << off;
        session().run("UPDATE jobs SET locked_until = NULL");
        EXPECT_EQ(claims_of(1).size(), 200U) << off;
        if (!postgres()) break;
    }
}

TEST_P(Plans, never_change_the_order_of_a_claim) {
    for (const std::string& off : hostile) {
        if (postgres())
            session().run(
                "ALTER DATABASE " + session().one("SELECT current_database()") + " RESET ALL");
        session().run("DELETE FROM jobs");
        plan_badly(off);
        session().run("UPDATE jobs SET priority = 7 - id % 5");
        session().run(
            "UPDATE jobs SET retry_after = '2020-01-02 00:00:00.000000' WHERE id % 3 = 0");
        const auto expected =
            session().column("SELECT id FROM jobs ORDER BY priority, retry_after, id");
        const auto claims = claims_of(100);
        ASSERT_EQ(claims.size(), 2U) << off;
        std::vector<std::string> ids = claims[0];
        ids.insert(ids.end(), claims[1].begin(), claims[1].end());
        EXPECT_EQ(ids, expected) << off;
        if (!postgres()) break;
    }
}

using PlansOnPostgres = QueueTest;

ROWQ_CASES(PlansOnPostgres, cases_of(Server::postgres));

// Statements are planned while the table is small, and the table is not analyzed after it grows.
TEST_P(PlansOnPostgres, avoid_sequential_scans_after_the_table_grows) {
    session().run("ALTER TABLE jobs SET (autovacuum_enabled = false)");
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", [](const std::string&) {}).workers(2).poll_interval(often);
    broker.start();
    for (int id = 1; id <= 20; ++id) {
        add({.id = id});
        ASSERT_TRUE(eventually_settled(Outcome::Type::ack, static_cast<std::size_t>(id)));
    }
    const int rows = scaled(10'000);
    insert_range(session(), 21, 20 + rows);
    const auto all = 20U + static_cast<std::size_t>(rows);
    ASSERT_TRUE(eventually(3 * soon, [&] { return recorder->settled(Outcome::Type::ack) == all; }))
        << recorder->troubles();
    broker.stop();
    // Wait until the sessions have flushed their statistics.
    ASSERT_TRUE(eventually([&] {
        return session().number(
                   "SELECT n_tup_del FROM pg_stat_user_tables WHERE relname = 'jobs'") >= 20 + rows;
    }));
    EXPECT_LT(
        session().number("SELECT seq_tup_read FROM pg_stat_user_tables WHERE relname = 'jobs'"),
        rows);
}

// The statistics say that the partial index on leased jobs is empty, but it fills up with dead
// entries.
TEST_P(PlansOnPostgres, do_not_scan_the_index_of_leased_jobs) {
    session().run(
        "ALTER TABLE jobs SET (autovacuum_enabled = false);"
        "CREATE INDEX jobs_in_flight ON jobs(queue, locked_until) WHERE locked_until IS NOT NULL");
    const int rows = scaled(10'000);
    insert_range(session(), 1, rows);
    session().run("ANALYZE jobs");
    Broker broker = this->broker();
    broker.subscribe(jobs(), "q", [](const std::string&) {}).workers(2).drain();
    broker.run();
    ASSERT_EQ(count(), 0) << recorder->troubles();
    const std::string of_index = " FROM pg_stat_user_indexes WHERE indexrelname = 'jobs_";
    // Wait until the sessions have flushed their statistics.
    ASSERT_TRUE(eventually(
        [&] { return session().number("SELECT idx_tup_read" + of_index + "claim'") >= rows; }));
    EXPECT_EQ(session().number("SELECT idx_scan" + of_index + "in_flight'"), 0);
}

}} // namespace rowq::test
