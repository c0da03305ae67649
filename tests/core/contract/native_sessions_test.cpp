// Access to the native client library handle inside a handler's transaction.
#if ROWQ_WITH_POSTGRES && ROWQ_WITH_MYSQL && ROWQ_WITH_SQLITE

#include "support/matrix.hpp"

#include <rowq/native/mysql.hpp>
#include <rowq/native/postgres.hpp>
#include <rowq/native/sqlite.hpp>

#include <string>
#include <utility>

namespace rowq::test { namespace {

class NativeSessions : public QueueTest {
protected:
    void SetUp() override {
        QueueTest::SetUp();
        if (!IsSkipped() && !HasFatalFailure())
            session().run("CREATE TABLE ledger (job bigint NOT NULL)");
    }

    template <class Handler>
    void run_one(Handler handler) {
        auto broker = this->broker();
        broker.subscribe(jobs(), "q", std::move(handler)).poll_interval(often);
        broker.start();
        ASSERT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
        broker.stop();
    }
};

ROWQ_CASES(NativeSessions, cross_section());

TEST_P(NativeSessions, native_statements_join_the_transaction) {
    add({.id = 1});
    const char* const insert = "INSERT INTO ledger VALUES (7)";
    run_one([&](const std::string&, const Delivery& delivery, Tx& tx) {
        if (postgres()) {
            PGresult* const done = PQexec(native::postgres(tx), insert);
            EXPECT_EQ(PQresultStatus(done), PGRES_COMMAND_OK);
            PQclear(done);
        } else if (sqlite()) {
            EXPECT_EQ(
                sqlite3_exec(native::sqlite(tx), insert, nullptr, nullptr, nullptr), SQLITE_OK);
        } else {
            EXPECT_EQ(mysql_query(native::mysql(tx), insert), 0);
        }
        tx.run("INSERT INTO ledger VALUES (8)");
        return delivery.attempt() < 2 ? retry() : ack();
    });
    EXPECT_EQ(session().number("SELECT count(*) FROM ledger"), 2);
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(NativeSessions, wrong_handle_type_is_rejected) {
    add({.id = 1});
    run_one([&](const std::string&, Tx& tx) {
        const auto refused = error_of([&] {
            if (sqlite())
                static_cast<void>(native::postgres(tx));
            else
                static_cast<void>(native::sqlite(tx));
        });
        EXPECT_TRUE(refused && refused->code() == ErrorCode::invalid_config);
    });
}

}} // namespace rowq::test

#endif
