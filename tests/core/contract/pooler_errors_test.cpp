// A pooler that loses its server sends an error of its own, in place of replies that may report a commit.
#if ROWQ_WITH_POSTGRES && ROWQ_WITH_MYSQL && ROWQ_WITH_SQLITE

#include "support/matrix.hpp"
#include "support/native_handles.hpp"
#include "support/postgres_database.hpp"
#include "support/relay_to.hpp"

#include <future>

namespace rowq::test { namespace {

using namespace std::string_literals;

class PoolerErrors : public QueueTest {
protected:
    // As PgBouncer words it after its query_timeout, and MaxScale after losing a server.
    [[nodiscard]] std::string error_of_pooler() const {
        const auto body = postgres() ? "SFATAL\0C08P01\0Mquery_timeout\0\0"s
                                     : "\xff\x87\x07#70100Lost connection to backend server"s;
        const auto size = static_cast<char>(body.size() + (postgres() ? 4 : 0));
        return (postgres() ? "E\0\0\0"s + size : size + "\0\0\1"s) + body;
    }

    // `write` adds one row in one round trip. Its first call prepares the statements.
    void expect_one_row_and_an_unknown_outcome(
        RelayTo& pooler, const std::function<void()>& write) {
        write();
        const auto before = count();
        pooler.hold_answers();
        auto failure = std::async(std::launch::async, [&] { return error_of(write); });
        EXPECT_TRUE(eventually([&] { return count() > before; }));
        pooler.cut(error_of_pooler());
        pooler.hold_answers(false);
        const auto error = failure.get();
        EXPECT_EQ(count(), before + 1);
        ASSERT_TRUE(error);
        EXPECT_TRUE(error->outcome_unknown()) << error->what();
    }
};
// MySQL's connections are encrypted.
ROWQ_CASES(PoolerErrors, cases_where([](const Case& c) {
               return (c.server == Server::postgres || c.server == Server::mariadb) &&
                      c.strategy == ClaimStrategy::lease;
           }));

TEST_P(PoolerErrors, do_not_repeat_a_push) {
    RelayTo pooler(database());
    Broker producer(pooler.url(), options().poll_only());
    Publisher<std::string> publisher(producer, jobs(), "q");
    expect_one_row_and_an_unknown_outcome(pooler, [&] { publisher.push("a"); });
}

TEST_P(PoolerErrors, do_not_repeat_a_transaction) {
    RelayTo pooler(database());
    const auto direct = detail::db::open_database(pooler.url(), {});
    const detail::db::Query select("SELECT 1"), insert("INSERT INTO jobs (payload) VALUES ('a')");
    expect_one_row_and_an_unknown_outcome(pooler, [&] {
        direct->write(std::array{detail::db::make_call(select), detail::db::make_call(insert)});
    });
}

using PoolerErrorsOnPostgres = PoolerErrors;
ROWQ_CASES(PoolerErrorsOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(PoolerErrorsOnPostgres, leave_a_push_on_the_applications_connection_in_doubt) {
    RelayTo pooler(database());
    Broker producer = broker();
    Publisher<std::string> publisher(producer, jobs(), "q");
    const auto own = connect_to_postgres(pooler.url());
    const auto push = [&](auto* handle) { return publisher.push(handle, "a"); };
    expect_one_row_and_an_unknown_outcome(
        pooler, [&] { with_native_handle(Server::postgres, *own, push); });
}

}} // namespace rowq::test

#endif
