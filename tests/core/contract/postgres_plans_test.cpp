// PostgreSQL claims with the worst query plans, and with concurrent changes to the candidate rows.
#include "support/described_tables.hpp"
#include "support/eventually.hpp"
#include "support/job_table.hpp"
#include "support/required.hpp"
#include "support/statement_runner.hpp"

#include <gtest/gtest.h>

#include <future>

namespace rowq::test { namespace {

using detail::sql::Parameter;

const std::string fixed_time = "2026-01-01 12:00:00.000000";

class PostgresPlans : public testing::Test {
protected:
    void SetUp() override {
        ROWQ_SKIP_IF(missing(Server::postgres));
        database_ = make_database(Server::postgres);
        create_table(*database_);
        session().run("ALTER TABLE jobs SET (autovacuum_enabled = false); ANALYZE jobs");
    }

    [[nodiscard]] Session& session() { return database_->session(); }
    [[nodiscard]] std::unique_ptr<Session> connect() const { return database_->connect(); }

    template <class Plan>
    [[nodiscard]] Plan statements(ClaimStrategy strategy, const Roles& roles = {}) {
        const detail::TableSpec table(detail::Access::description(describe(strategy, roles)));
        return std::get<Plan>(detail::sql::dialect_for(Server::postgres)
                                  .plan(table, read_catalog(session(), Server::postgres, table), "")
                                  .claim);
    }
    static Rows claim(Session& by, const detail::sql::ClaimQuery& query, std::size_t limit) {
        return execute(
            by, Server::postgres, query.from_head,
            {{Parameter::queue, "q"},
             {Parameter::now, fixed_time},
             {Parameter::limit, std::to_string(limit)},
             {Parameter::expiry, "2026-01-01 12:00:30.000000"}});
    }
    static std::vector<std::string> column(const Rows& rows, std::size_t number) {
        std::vector<std::string> values;
        for (const auto& row : rows) values.push_back(row.at(number));
        return values;
    }
    // Inserts 200 due jobs, whose claim order differs from their id order, and 200 finished jobs.
    void fill() {
        session().run("DELETE FROM jobs");
        insert_range(session(), 1, 400);
        session().run("UPDATE jobs SET processed_at = now() WHERE id > 200");
        session().run(
            "UPDATE jobs SET priority = 7 - id % 5, retry_after = retry_after + (id % 3) * "
            "interval '1 second'");
    }
    [[nodiscard]] std::vector<std::string> in_order() {
        return session().column("SELECT id FROM jobs WHERE processed_at IS NULL ORDER BY priority, "
                                "retry_after, id");
    }
    [[nodiscard]] static long long keys_held(Session& by) {
        return by.number("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND database = "
                         "(SELECT oid FROM pg_database WHERE datname = current_database())");
    }

private:
    std::unique_ptr<TestDatabase> database_;
};

const std::vector<std::vector<std::string>> hostile_settings{
    {},
    {"enable_hashjoin", "enable_mergejoin"},
    {"enable_nestloop", "enable_mergejoin"},
    {"enable_nestloop", "enable_hashjoin"},
    {"enable_hashjoin", "enable_mergejoin", "enable_material", "enable_memoize"},
    {"enable_indexscan", "enable_indexonlyscan", "enable_bitmapscan"},
    {"enable_seqscan", "enable_sort"}};

// Runs `body` with each entry of hostile_settings, using both custom and generic plans.
template <class Body>
void under_hostile_plans(Session& session, Body body) {
    for (const char* mode : {"force_custom_plan", "force_generic_plan"}) {
        for (const auto& settings : hostile_settings) {
            session.run("RESET ALL; SET plan_cache_mode = " + std::string(mode));
            std::string trace = mode;
            for (const auto& setting : settings) {
                session.run("SET " + setting + " = off");
                trace += " " + setting;
            }
            SCOPED_TRACE(trace);
            body();
        }
    }
}

TEST_F(PostgresPlans, lease_claim_respects_limit_and_order) {
    const auto s = statements<detail::sql::LeasePlan>(ClaimStrategy::lease, {.processed_at = true});
    fill();
    const auto order = in_order();
    const auto worker = connect();
    under_hostile_plans(*worker, [&] {
        for (const std::size_t limit : {std::size_t{1}, std::size_t{10}, std::size_t{100}}) {
            session().run("UPDATE jobs SET locked_until = NULL");
            const auto ids = column(
                claim(
                    *worker, std::get<detail::sql::LeasePlan::UpdateReturning>(s.method).claim,
                    limit),
                0);
            const auto end = order.begin() + static_cast<std::ptrdiff_t>(limit);
            EXPECT_EQ(ids, std::vector<std::string>(order.begin(), end));
            EXPECT_EQ(
                session().number("SELECT count(*) FROM jobs WHERE locked_until IS NOT NULL"),
                static_cast<long long>(limit));
        }
    });
}

TEST_F(PostgresPlans, row_lock_claims_respect_the_limit_and_do_not_overlap) {
    const auto s =
        statements<detail::sql::RowLockPlan>(ClaimStrategy::row_lock, {.processed_at = true});
    fill();
    const auto order = in_order();
    const auto first = connect(), second = connect();
    under_hostile_plans(*first, [&] {
        for (Session* each : {first.get(), second.get()}) each->run("BEGIN");
        auto ids = column(claim(*first, s.claim, 10), 0);
        const auto others = column(claim(*second, s.claim, 10), 0);
        ids.insert(ids.end(), others.begin(), others.end());
        EXPECT_EQ(ids, std::vector<std::string>(order.begin(), order.begin() + 20));
        for (Session* each : {first.get(), second.get()}) each->run("ROLLBACK");
    });
}

TEST_F(PostgresPlans, advisory_claim_locks_only_the_first_free_key) {
    for (const bool counts : {true, false}) {
        SCOPED_TRACE(counts ? "with attempt" : "without attempt");
        const auto s = statements<detail::sql::AdvisoryPlan>(
            ClaimStrategy::advisory, {.attempt = counts, .processed_at = true});
        fill();
        const auto order = in_order();
        const auto worker = connect(), other = connect();
        other->run(
            "SELECT pg_advisory_lock(hashtextextended('accounts-' || account, 0)) FROM jobs WHERE id "
            "IN (" +
            order[0] + "," + order[1] + "," + order[2] + ")");
        under_hostile_plans(*worker, [&] {
            const auto rows = claim(*worker, s.claim, 64);
            ASSERT_EQ(rows.size(), 1U);
            EXPECT_EQ(rows[0].at(1), "NULL") << "none are counted";
            EXPECT_EQ(rows[0].at(3), order[3]);
            EXPECT_EQ(keys_held(session()), 3 + 1);
            EXPECT_EQ(
                execute(*worker, Server::postgres, s.unlock, {{Parameter::lock, rows[0].at(0)}}),
                (Rows{{"t"}}));
            EXPECT_EQ(keys_held(session()), 3);
        });
        other->run("SELECT pg_advisory_unlock_all()");
    }
}

TEST_F(PostgresPlans, no_key_is_locked_where_all_are_held) {
    const auto s =
        statements<detail::sql::AdvisoryPlan>(ClaimStrategy::advisory, {.processed_at = true});
    fill();
    const auto worker = connect(), other = connect();
    other->run("SELECT pg_advisory_lock(hashtextextended('accounts-' || account, 0)) FROM jobs");
    const auto held = keys_held(session());
    const auto rows = claim(*worker, s.claim, 64);
    ASSERT_EQ(rows.size(), 1U) << "always one row, that says how many were looked at";
    EXPECT_EQ(rows[0].at(0), "NULL");
    EXPECT_EQ(rows[0].at(1), "64");
    EXPECT_EQ(rows[0].at(3), "NULL");
    EXPECT_EQ(keys_held(session()), held);
    EXPECT_EQ(session().number("SELECT max(attempt) FROM jobs"), 1);
}

TEST_F(PostgresPlans, an_empty_queue_locks_no_key) {
    const auto s = statements<detail::sql::AdvisoryPlan>(ClaimStrategy::advisory);
    const auto rows = claim(session(), s.claim, 64);
    ASSERT_EQ(rows.size(), 1U);
    EXPECT_EQ(rows[0].at(0), "NULL");
    EXPECT_EQ(rows[0].at(1), "0");
    EXPECT_EQ(keys_held(session()), 0);
}

// Another session commits a change after the claim has taken its snapshot, while the claim is
// computing lock keys.
class PostgresRaces : public PostgresPlans, public testing::WithParamInterface<bool> {
protected:
    // Pauses a claim, commits `change` in another session, and returns the claim's only result row.
    std::vector<std::string> claim_under(const std::string& change) {
        const auto s = statements<detail::sql::AdvisoryPlan>(
            ClaimStrategy::advisory, {.attempt = GetParam(), .processed_at = true});
        insert_range(session(), 1, 1);
        session().run(
            "CREATE TYPE slow AS (name text);"
            "CREATE FUNCTION slow_text(slow) RETURNS text LANGUAGE plpgsql AS 'BEGIN PERFORM "
            "pg_advisory_lock_shared(1), pg_advisory_unlock_shared(1); RETURN $1.name; END';"
            "CREATE CAST (slow AS text) WITH FUNCTION slow_text(slow);"
            "ALTER TABLE jobs ALTER account DROP DEFAULT, ALTER account TYPE slow USING "
            "CAST(ROW(account) AS slow)");
        const auto settler = connect(), worker = connect();
        settler->run("SELECT pg_advisory_lock(1)");
        auto claimed = std::async(std::launch::async, [&] { return claim(*worker, s.claim, 64); });
        EXPECT_TRUE(eventually([&] {
            return session().number("SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = "
                                    "'Lock' AND datname = current_database()") == 1;
        })) << "the claim waits, its snapshot taken";
        settler->run(change);
        settler->run("SELECT pg_advisory_unlock(1)");
        const auto rows = claimed.get();
        EXPECT_EQ(rows.size(), 1U);
        EXPECT_EQ(keys_held(session()), rows.at(0).at(3) == "NULL" ? 0 : 1);
        return rows.at(0);
    }
};

INSTANTIATE_TEST_SUITE_P(Attempts, PostgresRaces, testing::Bool(), [](const auto& each) {
    return each.param ? "counted" : "not_counted";
});

TEST_P(PostgresRaces, concurrently_delayed_job_is_not_claimed) {
    EXPECT_EQ(claim_under("UPDATE jobs SET retry_after = '2100-01-01'").at(3), "NULL");
    EXPECT_EQ(session().number("SELECT attempt FROM jobs"), 1);
}

TEST_P(PostgresRaces, concurrently_finished_job_is_not_claimed) {
    EXPECT_EQ(claim_under("UPDATE jobs SET processed_at = now()").at(3), "NULL");
    EXPECT_EQ(session().number("SELECT attempt FROM jobs"), 1);
}

TEST_P(PostgresRaces, a_row_moved_meanwhile_is_not_taken) {
    EXPECT_EQ(claim_under("UPDATE jobs SET queue = 'failed'").at(3), "NULL");
}

TEST_P(PostgresRaces, a_row_deleted_meanwhile_is_not_taken) {
    EXPECT_EQ(claim_under("DELETE FROM jobs").at(3), "NULL");
}

TEST_P(PostgresRaces, a_row_that_is_still_due_is_read_as_it_is_now) {
    const auto row = claim_under("UPDATE jobs SET attempt = 5, payload = 'new'");
    EXPECT_EQ(row.at(3), "1");
    EXPECT_EQ(row.at(row.size() - 3), "new") << "before priority and retry_after";
    if (GetParam()) {
        EXPECT_EQ(row.at(4), "5");
    }
    EXPECT_EQ(session().number("SELECT attempt FROM jobs"), GetParam() ? 6 : 5);
}

}} // namespace rowq::test
