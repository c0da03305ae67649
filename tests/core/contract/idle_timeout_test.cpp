// rowq's own transactions have an idle timeout, which must not outlast them: the connection's next user may be a handler.
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/database.hpp"
#include "support/matrix.hpp"
#include "support/relay_to.hpp"

namespace rowq::test { namespace {

class IdleTimeouts : public QueueTest {
protected:
    // Returns the session's timeout in seconds.
    [[nodiscard]] std::int64_t timeout_in(detail::db::Transaction& transaction) {
        const detail::db::Query query(
            database().postgres()
                ? "SELECT setting::bigint / 1000 FROM pg_settings WHERE name = 'idle_in_transaction_session_timeout'"
                : "SELECT @@wait_timeout");
        transaction.run({});
        const auto results = transaction.run(std::array{detail::db::make_call(query)});
        return detail::as_integer(results.front().at(0, 0)).value();
    }

    [[nodiscard]] std::int64_t timeout_for(detail::db::Database& open, detail::db::Use use) {
        std::int64_t timeout = 0;
        const auto work = [&](detail::db::Transaction& transaction) {
            timeout = timeout_in(transaction);
            return transaction.finish({});
        };
        open.transact(work, {.use = use});
        return timeout;
    }
};

ROWQ_CASES(IdleTimeouts, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::lease && c.server != Server::sqlite;
           }));

TEST_P(IdleTimeouts, end_with_a_commit_or_a_rollback) {
    using detail::db::Use;
    const auto open = detail::db::open_database(database().url(), {.pool_size = 1});
    const auto unlimited = timeout_for(*open, Use::application);
    EXPECT_NE(unlimited, 30);
    EXPECT_EQ(timeout_for(*open, Use::engine), 30);
    EXPECT_EQ(timeout_for(*open, Use::application), unlimited);

    const detail::db::Query invalid("SELECT * FROM no_such_table");
    const auto fail = [&](detail::db::Transaction& transaction) {
        transaction.run({});
        return transaction.finish(std::array{detail::db::make_call(invalid)});
    };
    EXPECT_THROW(open->transact(fail), Error);
    EXPECT_EQ(timeout_for(*open, Use::application), unlimited);

    const auto give_up = [](detail::db::Transaction& transaction) -> detail::db::Results {
        transaction.run({});
        throw std::range_error("not a database error");
    };
    EXPECT_THROW(open->transact(give_up), std::range_error);
    EXPECT_EQ(timeout_for(*open, Use::application), unlimited);
}

using IdleTimeoutsOnGalera = IdleTimeouts;

ROWQ_CASES(IdleTimeoutsOnGalera, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::lease && c.server == Server::mariadb;
           }));

// Galera gets each statement in a round trip of its own.
TEST_P(IdleTimeoutsOnGalera, cover_a_fixed_list_of_statements) {
    RelayTo relay(database());
    relay.replace("wsrep_on\3OFF", "wsrep_on\3YES");
    relay.replace("wsrep_provider\4none", "wsrep_provider\4g.so");
    const auto open = detail::db::open_database(relay.url(), {.pool_size = 1});
    const detail::db::Query query("SELECT @@wait_timeout");
    const auto call = detail::db::make_call(query);
    EXPECT_EQ(detail::as_integer(open->write(std::array{call, call}).front().at(0, 0)), 30);
    EXPECT_GT(timeout_for(*open, detail::db::Use::application), 30);
}

}} // namespace rowq::test
