// The claim cursor: claims do not rescan in-flight jobs or delayed jobs of higher priority, yet
// never miss a job before the cursor.
#include "support/claiming.hpp"
#include "support/matrix.hpp"
#include "support/sqlite_steps.hpp"

#include <vector>

namespace rowq::test { namespace {

class HeldRows : public QueueTest {
protected:
    [[nodiscard]] Claiming claiming(const Roles& roles = {}) {
        return {database(), jobs(roles), "q", 30};
    }
    // Claims and acks jobs, expecting the ids `first` to `last` in order.
    void drain_queue(Claiming& claims, int first, int last) {
        for (int id = first; id <= last; ++id) {
            auto held = claims.next();
            ASSERT_EQ(id_of(held), std::to_string(id));
            claims.settle(std::move(held));
        }
    }
    // Checks the claim order of 60 jobs while leaving every third one in flight.
    void expect_in_order(const Roles& roles, const std::string& change = "SELECT 1") {
        session().run("DELETE FROM jobs");
        insert_range(session(), 1, 60);
        session().run("UPDATE jobs SET priority = 7 - id % 5");
        session().run(
            "UPDATE jobs SET retry_after = '2020-01-02 00:00:00.000000' WHERE id % 3 = 0");
        session().run(change);
        std::string order = roles.priority ? "priority, " : "";
        order += roles.retry_after ? "retry_after, id" : "id";
        const auto expected = session().column("SELECT id FROM jobs ORDER BY " + order);
        // Without an index for exactly this order, MySQL would lock all rows.
        if (mysql()) {
            drop_claim_index(database());
            session().run("CREATE INDEX jobs_claim ON jobs(queue, " + order + ")");
        }
        auto claims = claiming(roles);
        std::vector<std::string> ids;
        std::vector<Claiming::HeldPtr> kept;
        while (auto held = claims.next()) {
            ids.push_back(id_of(held));
            if (ids.size() % 3 == 0)
                kept.push_back(std::move(held));
            else
                claims.settle(std::move(held));
        }
        EXPECT_EQ(ids, expected) << order;
    }
    void allow_null(const std::string& column) {
        if (postgres()) return session().run("ALTER TABLE jobs ALTER " + column + " DROP NOT NULL");
        if (mysql()) {
            const auto type = session().one(
                "SELECT column_type FROM information_schema.columns WHERE table_schema = DATABASE() "
                "AND table_name = 'jobs' AND column_name = '" +
                column + "'");
            return session().run("ALTER TABLE jobs MODIFY " + column + " " + type);
        }
        session().run("ALTER TABLE jobs RENAME TO old");
        drop_claim_index(database());
        auto ddl = session().one("SELECT sql FROM sqlite_master WHERE name = 'old'");
        ddl.replace(ddl.find("\"old\""), 5, "jobs");
        const auto not_null = ddl.find("NOT NULL", ddl.find(column));
        session().run(ddl.erase(not_null, 8));
        session().run("DROP TABLE old");
        create_claim_index(database());
    }
};

ROWQ_CASES(HeldRows, each_dialect_and_strategy());

TEST_P(HeldRows, released_jobs_are_claimed_next) {
    insert_range(session(), 1, 20);
    auto claims = claiming();
    auto first = claims.next(), second = claims.next();
    drain_queue(claims, 3, 10);
    claims.release(std::move(first));
    drain_queue(claims, 1, 1);
    claims.release(std::move(second));
    drain_queue(claims, 2, 2);
    drain_queue(claims, 11, 20);
    EXPECT_EQ(id_of(claims.next()), "none");
}

TEST_P(HeldRows, retried_jobs_are_claimed_next) {
    insert_range(session(), 1, 5);
    auto claims = claiming();
    for (int i = 0; i < 5; ++i) {
        auto held = claims.next();
        ASSERT_EQ(id_of(held), "1");
        claims.settle(std::move(held), Outcome::Type::retry);
    }
}

TEST_P(HeldRows, higher_priority_job_is_claimed_next_after_a_wake_up) {
    insert_range(session(), 1, 5);
    auto claims = claiming();
    drain_queue(claims, 1, 2);
    add({.id = 10, .priority = -1});
    claims.wake();
    drain_queue(claims, 10, 10);
    drain_queue(claims, 3, 5);
}

TEST_P(HeldRows, higher_priority_job_is_found_during_a_backlog_without_a_wake_up) {
    const int rows = 20'000;
    insert_range(session(), 1, rows);
    auto claims = claiming();
    drain_queue(claims, 1, 1);
    add({.id = rows + 1, .priority = -1});
    int before = 0;
    for (auto held = claims.next(); id_of(held) != std::to_string(rows + 1); held = claims.next()) {
        ASSERT_NE(held, nullptr);
        claims.settle(std::move(held));
        ++before;
    }
    EXPECT_LT(before, rows - 1);
}

TEST_P(HeldRows, claim_rescans_from_the_head_before_reporting_no_jobs) {
    insert_range(session(), 1, 3);
    auto claims = claiming();
    drain_queue(claims, 1, 3);
    add({.id = 10, .priority = -1});
    drain_queue(claims, 10, 10);
}

TEST_P(HeldRows, claim_order_holds_for_all_sort_columns) {
    for (const Roles& roles :
         {Roles{}, Roles{.priority = false}, Roles{.retry_after = false},
          Roles{.priority = false, .retry_after = false}, Roles{.processed_at = true}})
        expect_in_order(roles);
}

TEST_P(HeldRows, claim_order_holds_with_null_priority_or_retry_after) {
    for (const std::string column : {"priority", "retry_after"}) {
        allow_null(column);
        for (const bool priority : {true, false})
            expect_in_order(
                {.priority = priority}, "UPDATE jobs SET " + column + " = NULL WHERE id % 4 = 0");
    }
}

using HeldKeys = HeldRows;

ROWQ_CASES(HeldKeys, cases_of(ClaimStrategy::advisory));

// Uses enough jobs for the claim cursor to move past the skipped ones.
TEST_P(HeldKeys, first_job_of_a_released_key_is_claimed_next) {
    for (const int id : {1, 2, 40}) add({.id = id, .account = "busy"});
    for (int id = 3; id < 40; ++id) add({.id = id});
    auto claims = claiming();
    auto held = claims.next();
    ASSERT_EQ(id_of(held), "1");
    drain_queue(claims, 3, 30);
    claims.settle(std::move(held));
    drain_queue(claims, 2, 2);
    drain_queue(claims, 31, 40);
}

class KeptRows : public HeldRows {
protected:
    void keep(const std::string& ids) {
        session().run(
            "CREATE TRIGGER keep BEFORE UPDATE ON jobs WHEN old.id IN (" + ids +
            ") BEGIN SELECT RAISE(IGNORE); END");
    }
};

ROWQ_CASES(KeptRows, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(KeptRows, rows_whose_update_a_trigger_ignores_are_skipped) {
    insert_range(session(), 1, 5);
    keep("1, 3");
    auto claims = claiming();
    EXPECT_EQ(id_of(claims.next()), "2");
    const auto rest = claims.claim(5);
    ASSERT_EQ(rest.rows.size(), 2U);
    EXPECT_EQ(id_of(rest.rows[0]), "4");
    EXPECT_EQ(id_of(rest.rows[1]), "5");
    EXPECT_EQ(count("locked_until IS NULL"), 2);
}

using KeptKeys = KeptRows;

ROWQ_CASES(KeptKeys, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::advisory;
           }));

TEST_P(KeptKeys, rows_whose_update_a_trigger_ignores_do_not_block_their_key) {
    for (const int id : {1, 2, 3}) add({.id = id, .account = "a"});
    keep("1, 2");
    auto claims = claiming();
    const auto found = claims.claim(5);
    ASSERT_EQ(found.rows.size(), 1U);
    EXPECT_EQ(id_of(found.rows[0]), "3");
}

class HeldRowsOnSqlite : public HeldRows {
protected:
    // Returns the SQLite VM steps per claim and settlement, averaged over 100 jobs.
    [[nodiscard]] long long steps(Claiming& claims) {
        const auto before = SqliteSteps::count();
        for (int i = 0; i < 100; ++i) claims.settle(claims.next());
        return (SqliteSteps::count() - before) / 100;
    }
};

ROWQ_CASES(HeldRowsOnSqlite, cases_of(Server::sqlite));

// Rescanning would cost each claim about 20 steps per in-flight job. The bound allows for
// occasional scans from the head of the queue.
TEST_P(HeldRowsOnSqlite, are_not_rescanned_by_each_claim) {
    const int rows = scaled(1'000);
    insert_range(session(), 1, rows + 200);
    const SqliteSteps counting;
    auto claims = claiming();
    const auto without = steps(claims);
    std::vector<Claiming::HeldPtr> kept;
    for (int i = 0; i < rows; ++i) kept.push_back(claims.next());
    EXPECT_LT(steps(claims), without + rows * 10);
}

TEST_P(HeldRowsOnSqlite, delayed_jobs_of_higher_priority_are_not_scanned) {
    insert_range(session(), 1, 10'000);
    session().run(
        "UPDATE jobs SET priority = -id % 10 - 1, retry_after = '" + std::string(far_future) + "'");
    insert_range(session(), 10'001, 10'200);
    const SqliteSteps counting;
    auto claims = claiming();
    EXPECT_LT(steps(claims), 1'000);
}

using RowsOfOneKey = HeldRows;

ROWQ_CASES(RowsOfOneKey, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::advisory;
           }));

// A claim that has found a job does not scan all other jobs of that key to fill its batch. Doing so
// would cost about 20 steps per row.
TEST_P(RowsOfOneKey, are_not_all_scanned_once_one_is_claimed) {
    constexpr int rows = 10'000;
    insert_range(session(), 1, rows);
    session().run("UPDATE jobs SET account = 'one'");
    auto claims = claiming();
    const SqliteSteps counting;
    const auto before = SqliteSteps::count();
    EXPECT_EQ(claims.claim(100).rows.size(), 1U);
    EXPECT_LT(SqliteSteps::count() - before, rows);
}

class HeldRowsOnPostgres : public HeldRows {
protected:
    // Disables autovacuum, whose reads would distort the statistics.
    void SetUp() override {
        HeldRows::SetUp();
        if (!IsSkipped()) session().run("ALTER TABLE jobs SET (autovacuum_enabled = false)");
    }

    // Returns the table and index blocks accessed per claim and settlement, averaged over 100 jobs.
    [[nodiscard]] long long blocks() {
        const auto done = [&] {
            return session().number(
                "SELECT n_tup_del FROM pg_stat_user_tables WHERE relname = 'jobs'");
        };
        const auto count = [&] {
            return session().number(
                "SELECT heap_blks_hit + heap_blks_read + idx_blks_hit + idx_blks_read FROM "
                "pg_statio_user_tables WHERE relname = 'jobs'");
        };
        // Flush the statistics now to exclude the work of filling the table.
        session().run("SELECT pg_stat_force_next_flush()");
        const auto before = count(), done_before = done();
        {
            auto claims = claiming();
            for (int i = 0; i < 100; ++i) claims.settle(claims.next());
        }
        // The claiming sessions flush their statistics when they end.
        EXPECT_TRUE(eventually([&] { return done() >= done_before + 100; }))
            << done() << " of " << done_before;
        return (count() - before) / 100;
    }
};

ROWQ_CASES(HeldRowsOnPostgres, cases_of(Server::postgres));

TEST_P(HeldRowsOnPostgres, are_not_rescanned_by_each_claim) {
    if (session().number("SHOW server_version_num") < 150000) GTEST_SKIP() << "needs PostgreSQL 15";
    const int rows = scaled(10'000);
    insert_range(session(), 1, rows + 200);
    const auto other = database().connect();
    const std::string held = " FROM jobs WHERE id <= " + std::to_string(rows);
    other->run("BEGIN");
    if (advisory())
        other->run("SELECT pg_advisory_lock(hashtextextended('accounts-' || account, 0))" + held);
    else
        other->run("SELECT id" + held + " FOR UPDATE");
    EXPECT_LT(blocks(), rows / 4);
}

TEST_P(HeldRowsOnPostgres, delayed_jobs_of_higher_priority_are_not_scanned) {
    if (session().number("SHOW server_version_num") < 150000) GTEST_SKIP() << "needs PostgreSQL 15";
    session().run(
        "INSERT INTO jobs(id, priority, retry_after, payload) SELECT id, -id % 10 - 1, '" +
        std::string(far_future) + "', 'later' FROM generate_series(1, 50000) AS id");
    insert_range(session(), 50'001, 50'200);
    EXPECT_LT(blocks(), 150);
}

// The statements are planned while the table is empty, and it is never analyzed afterwards.
TEST_P(HeldRowsOnPostgres, claims_stay_cheap_when_the_table_grows_after_planning) {
    const auto entries = [&] {
        return session().number(
            "SELECT sum(idx_tup_read) FROM pg_stat_user_indexes WHERE relname = 'jobs'");
    };
    const auto before = entries();
    {
        auto claims = claiming();
        for (int id = 1; id <= 10; ++id) {
            add({.id = id});
            drain_queue(claims, id, id);
        }
        insert_range(session(), 11, 100'000);
        drain_queue(claims, 11, 110);
    }
    // Wait until the sessions have flushed their statistics.
    EXPECT_TRUE(eventually([&] {
        return session().number(
                   "SELECT n_tup_del FROM pg_stat_user_tables WHERE relname = 'jobs'") >= 110;
    }));
    EXPECT_LT(entries() - before, 110 * 100);
}

}} // namespace rowq::test
