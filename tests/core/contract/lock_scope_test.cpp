// Jobs in flight do not block access to other rows or queues, or the insertion of new jobs.
#include "support/claiming.hpp"
#include "support/matrix.hpp"

namespace rowq::test { namespace {

class Neighbours : public QueueTest {
protected:
    void SetUp() override {
        QueueTest::SetUp();
        if (IsSkipped()) return;
        const std::string short_waits =
            of("SET lock_timeout = '1s'", "SELECT 1", "SET SESSION innodb_lock_wait_timeout = 1");
        session().run(short_waits);
        insert_range(session(), 1, 1'000);
    }
    [[nodiscard]] std::vector<Claiming::HeldPtr> held(Claiming& claims, int rows) const {
        std::vector<Claiming::HeldPtr> held;
        for (int i = 0; i < rows; ++i) held.push_back(claims.next());
        return held;
    }
};

ROWQ_EVERY_CASE(Neighbours);

TEST_P(Neighbours, jobs_in_flight_do_not_block_other_rows) {
    add({.id = 2'000, .queue = "other"});
    add({.id = 3'000, .priority = -1, .due = far_future}); // not due, so claims skip it
    Claiming claims(database(), jobs());
    auto rows = held(claims, 5);
    session().run("UPDATE jobs SET payload = 'changed' WHERE id IN (10, 3000)");
    add({.id = 2'001, .priority = -1}); // sorts before the claimed jobs
    add({.id = 2'002});                 // sorts after the claimed jobs
    Claiming others(database(), jobs(), "other");
    others.settle(others.next());
    for (auto& row : rows) claims.settle(std::move(row));
    EXPECT_EQ(count(), 1'004 - 6);
}

// A claim that finds fewer jobs than requested scans to the end of the queue. It must not leave a
// gap lock there.
TEST_P(Neighbours, partial_claim_does_not_block_inserts) {
    session().run("DELETE FROM jobs WHERE id > 3");
    Claiming claims(database(), jobs());
    auto rows = claims.claim(10).rows;
    ASSERT_FALSE(rows.empty());
    add({.id = 4});
    for (auto& row : rows) claims.settle(std::move(row));
}

using NeighboursOnServers = Neighbours;

ROWQ_CASES(NeighboursOnServers, cases_where([](const Case& c) {
               return c.server != Server::sqlite;
           }));

TEST_P(NeighboursOnServers, locked_rows_are_skipped) {
    const auto other = database().connect();
    other->run("BEGIN; SELECT id FROM jobs WHERE id IN (1, 2, 3, 4, 5, 6, 7, 8, 9) FOR UPDATE");
    Claiming claims(database(), jobs());
    EXPECT_EQ(id_of(claims.next()), "10");
    other->run("ROLLBACK");
}

using NeighboursOnMysql = Neighbours;

ROWQ_CASES(NeighboursOnMysql, cases_where([](const Case& c) {
               return c.server == Server::mysql || c.server == Server::mariadb;
           }));

// A claimed row takes up to three locks: its index entry, the row itself and possibly a neighbour.
// MariaDB also counts the rows that each claim skipped.
TEST_P(NeighboursOnMysql, only_claimed_rows_are_locked) {
    Claiming claims(database(), jobs());
    auto rows = held(claims, 5);
    EXPECT_EQ(
        session().number("SELECT COUNT(*) FROM jobs FOR UPDATE SKIP LOCKED"),
        row_lock() ? 995 : 1'000);
    const auto locked = [&] {
        return session().number(
            "SELECT COALESCE(SUM(trx_rows_locked), 0) FROM information_schema.innodb_trx WHERE "
            "trx_mysql_thread_id IN (SELECT id FROM information_schema.processlist WHERE db = "
            "DATABASE())");
    };
    const int most = row_lock() ? 5 * 3 + (1 + 2 + 3 + 4) : 0;
    EXPECT_TRUE(eventually_in_innodb([&] { return locked() <= most; })) << locked();
    for (auto& row : rows) claims.settle(std::move(row));
}

}} // namespace rowq::test
