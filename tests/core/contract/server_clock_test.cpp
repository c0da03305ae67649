// The client's estimate of the database server's clock.
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/server_clock.hpp"
#include "support/matrix.hpp"

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class ServerClocks : public QueueTest {
protected:
    [[nodiscard]] Timestamp server_time() {
        const auto text = session().one(
            of("SELECT to_char(clock_timestamp() AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US')",
               "", "SELECT UTC_TIMESTAMP(6)"));
        return parse_timestamp(text).value();
    }
    std::shared_ptr<detail::db::Database> opened() {
        return detail::db::open_database(database().url(), {});
    }
};

ROWQ_CASES(ServerClocks, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(ServerClocks, are_never_ahead_and_hardly_behind) {
    const auto opened = this->opened();
    const auto clock = detail::query::server_clock(opened);
    for (int i = 0; i < 100; ++i) {
        const auto before = server_time();
        const auto now = clock->now();
        EXPECT_LE(now, server_time());
        EXPECT_GT(now, before - 1s * slowdown);
    }
}

TEST_P(ServerClocks, keep_running_after_the_database_is_closed) {
    auto opened = this->opened();
    const auto clock = detail::query::server_clock(opened);
    const auto before = clock->now();
    opened->close();
    opened.reset();
    EXPECT_GE(clock->now(), before);
}

TEST_P(ServerClocks, throw_if_the_server_cannot_be_queried) {
    const auto opened = this->opened();
    const auto clock = detail::query::server_clock(opened);
    opened->close();
    for (int i = 0; i < 2; ++i) {
        const auto error = error_of([&] { static_cast<void>(clock->now()); });
        ASSERT_TRUE(error);
        EXPECT_EQ(error->code(), ErrorCode::closed);
    }
}

using ServerClocksThatAreSet = ServerClocks;

ROWQ_CASES(ServerClocksThatAreSet, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

// Simulates a clock step by shadowing clock_timestamp() through search_path.
TEST_P(ServerClocksThatAreSet, estimate_follows_a_clock_step) {
    session().run(
        "CREATE SCHEMA wrong; CREATE TABLE wrong.by(span interval); INSERT INTO wrong.by VALUES('0');"
        "CREATE FUNCTION wrong.clock_timestamp() RETURNS timestamptz LANGUAGE sql VOLATILE AS "
        "'SELECT pg_catalog.clock_timestamp() + span FROM wrong.by';"
        "ALTER DATABASE " +
        session().one("SELECT current_database()") +
        " SET search_path = wrong, pg_catalog, public");
    const auto opened = this->opened();
    const auto clock = detail::query::server_clock(opened);
    const auto before = clock->now();
    EXPECT_LE(before, server_time());
    session().run("UPDATE wrong.by SET span = '1 hour'");
    EXPECT_TRUE(eventually([&] { return clock->now() > server_time() + 59min; }));
}

}} // namespace rowq::test
