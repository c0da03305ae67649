// The PostgreSQL driver's prepared statement cache and its invalidation.
#include "support/postgres_driver.hpp"

#if ROWQ_WITH_POSTGRES

#include "core/storage/db/prepared_statements.hpp"
#include "operations/admin/init.hpp"
#include "operations/admin/source.hpp"
#include "operations/sql/create_table.hpp"

#include <limits>

namespace rowq::test { namespace {

using namespace detail::db;

class PostgresStatements : public PostgresDriverTest {};

TEST_F(PostgresStatements, preparing_finds_what_the_server_refuses) {
    beside().run("CREATE TABLE t(id int PRIMARY KEY)");
    session().prepare(query("SELECT id FROM t WHERE id = $1"));
    for (const auto* text :
         {"SELEC 1", "SELECT x FROM t", "SELECT * FROM nowhere", "SELECT $1 = $2",
          "SELECT id FROM t WHERE id = 'x'::text"}) {
        const auto error = thrown_by([&] { session().prepare(query(text)); });
        // This statement is valid: PostgreSQL infers text for both parameters.
        if (std::string(text) == "SELECT $1 = $2") continue;
        ASSERT_TRUE(error) << text;
        EXPECT_EQ(error->code(), ErrorCode::schema) << error->what();
    }
    const std::vector<Query> good{Query("SELECT 1"), Query("SELECT id FROM t")};
    database->prepare(good);
    const std::vector<Query> bad{Query("SELECT 1"), Query("SELECT other FROM t")};
    const auto error = thrown_by([&] { database->prepare(bad); });
    ASSERT_TRUE(error);
    EXPECT_EQ(error->code(), ErrorCode::schema);
    EXPECT_NE(std::string(error->what()).find("other"), std::string::npos) << error->what();
}

TEST_F(PostgresStatements, statements_are_prepared_once_a_session) {
    const Query& twice = query("SELECT $1::int");
    for (int i = 0; i < 3; ++i) {
        const Call one{&twice, {std::int64_t{i}}};
        EXPECT_EQ(session().run({&one, 1}).at(0).at(0, 0), Value{std::int64_t{i}});
    }
    const Result result =
        run("SELECT count(*) FROM pg_prepared_statements WHERE statement = 'SELECT $1::int'");
    EXPECT_EQ(result.at(0, 0), Value{std::int64_t{1}});
}

// By default, a parameterized LIMIT would make PostgreSQL replan every claim.
TEST_F(PostgresStatements, are_planned_once_a_session) {
    beside().run(
        "CREATE TABLE t(id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 10000)");
    const Query& claim = query("SELECT id FROM t WHERE id > $1 ORDER BY id LIMIT $2");
    for (std::int64_t i = 0; i < 10; ++i) {
        const Call call{&claim, {i, std::int64_t{1}}};
        EXPECT_EQ(session().run({&call, 1}).at(0).at(0, 0), Value{i + 1});
    }
    EXPECT_EQ(
        run("SELECT custom_plans FROM pg_prepared_statements WHERE statement LIKE '%LIMIT $2'")
            .at(0, 0),
        Value{std::int64_t{0}});
}

TEST_F(PostgresStatements, cache_keeps_the_most_recently_used) {
    const auto most = static_cast<std::int64_t>(PreparedStatements<int>::capacity);
    const std::string count =
        "SELECT count(*), min(name) FILTER (WHERE statement = 'SELECT 0') FROM pg_prepared_statements";
    run("SELECT 0");
    const Value name = run(count).at(0, 1);
    for (std::int64_t i = 1; i < most + 50; ++i) {
        run("SELECT " + std::to_string(i));
        run("SELECT 0");
    }
    const Result kept = run(count);
    EXPECT_EQ(kept.at(0, 0), Value{most});
    EXPECT_EQ(kept.at(0, 1), name);
}

TEST_F(PostgresStatements, statements_built_per_call_are_prepared_once) {
    const detail::TableSpec table(detail::sql::init_description({}));
    detail::admin::init(*database, {});
    const auto kept = [&] { return run("SELECT count(*) FROM pg_prepared_statements").at(0, 0); };
    const auto read_once = [&] {
        EXPECT_FALSE(detail::admin::read_columns(*database, table).columns.empty());
    };
    read_once();
    connection.reset();
    const Value before = kept();
    connection.reset(); // return the only connection to the pool, so that the reads use it
    for (int i = 0; i < 1'000; ++i) read_once();
    EXPECT_EQ(kept(), before);
}

TEST_F(PostgresStatements, are_prepared_again_after_alter_table) {
    beside().run("CREATE TABLE t(id int); INSERT INTO t VALUES(1)");
    const Query& all = query("SELECT * FROM t");
    const Call one{&all, {}};
    EXPECT_EQ(session().run({&one, 1}).at(0).columns, 1U);
    beside().run("ALTER TABLE t ADD COLUMN v text DEFAULT 'x'");
    EXPECT_EQ(session().run({&one, 1}).at(0).columns, 2U);

    beside().run("ALTER TABLE t ADD COLUMN w text DEFAULT 'y'");
    const auto framed = session().run({&one, 1}, {.begin = true});
    EXPECT_EQ(framed.at(0).columns, 3U);
    EXPECT_TRUE(session().in_transaction());
    session().rollback();

    // Inside a transaction the driver cannot retry. The caller has to restart the transaction.
    run("SELECT 1", {}, {.begin = true});
    beside().run("ALTER TABLE t DROP COLUMN w");
    const auto error = thrown_by([&] { static_cast<void>(session().run({&one, 1})); });
    ASSERT_TRUE(error);
    EXPECT_EQ(error->sqlstate(), "0A000");
    EXPECT_TRUE(error->retryable());
    session().rollback();
    EXPECT_EQ(session().run({&one, 1}).at(0).columns, 2U);
}

TEST_F(PostgresStatements, are_prepared_again_after_a_column_type_change) {
    beside().run("CREATE TABLE t(v int)");
    const Query& insert = query("INSERT INTO t VALUES($1)");
    const Call wide{&insert, {std::numeric_limits<std::int64_t>::max()}};
    EXPECT_TRUE(thrown_by([&] { static_cast<void>(session().run({&wide, 1})); }));
    const Call narrow{&insert, {std::int64_t{1}}};
    static_cast<void>(session().run({&narrow, 1}));
    beside().run("ALTER TABLE t ALTER v TYPE bigint");
    // The cached statement still takes an int. Its failure makes the next call prepare it again
    // with the new type.
    static_cast<void>(thrown_by([&] { static_cast<void>(session().run({&wide, 1})); }));
    EXPECT_EQ(session().run({&wide, 1}).at(0).affected, 1);
}

TEST_F(PostgresStatements, failures_do_not_pile_up_statements_on_the_server) {
    const Query& bad = query("SELECT $1::int");
    const Call one{&bad, {std::string("x")}};
    for (int i = 0; i < 20; ++i)
        EXPECT_TRUE(thrown_by([&] { static_cast<void>(session().run({&one, 1})); }));
    EXPECT_LE(
        std::get<std::int64_t>(run("SELECT count(*) FROM pg_prepared_statements").at(0, 0)), 3);
}

TEST_F(PostgresStatements, lost_statements_are_prepared_again) {
    const Query& echo = query("SELECT $1::text");
    const Call one{&echo, {std::string("x")}};
    EXPECT_EQ(session().run({&one, 1}).at(0).at(0, 0), Value{std::string("x")});
    run("DEALLOCATE ALL"); // a handler could do this through its transaction
    EXPECT_EQ(session().run({&one, 1}).at(0).at(0, 0), Value{std::string("x")});
    run("DEALLOCATE ALL");
    EXPECT_EQ(session().run({&one, 1}, {.begin = true}).at(0).at(0, 0), Value{std::string("x")});
}

}} // namespace rowq::test

#endif
