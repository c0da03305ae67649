// Claims do not read a long head of finished or waiting jobs again and again, yet miss no job in it.
#include "core/foundation/base/value_conversions.hpp"
#include "support/claiming.hpp"
#include "support/matrix.hpp"
#include "support/old_snapshot.hpp"
#include "support/sqlite_steps.hpp"

#include <algorithm>
#include <atomic>
#include <thread>
#include <vector>

namespace rowq::test { namespace {

long long median_count(std::vector<long long> counts) {
    std::ranges::sort(counts);
    return counts[counts.size() / 2];
}

// The rows that the connection of `claims` has read so far.
long long mysql_rows_read(const Claiming& claims) {
    const detail::sql::Statement status("SHOW SESSION STATUS LIKE 'Handler_read%'");
    const auto counters = detail::query::fetch(claims.queue().database, status, {});
    long long sum = 0;
    for (std::size_t i = 0; i < counters.rows(); ++i)
        sum += detail::as_integer(counters.at(i, 1)).value_or(0);
    return sum;
}

using FinishedHead = QueueTest;
ROWQ_CASES(FinishedHead, cases_of(Server::postgres));

TEST_P(FinishedHead, is_not_read_by_claims_and_hides_no_job) {
    if (session().number("SHOW server_version_num") < 150000) GTEST_SKIP() << "needs PostgreSQL 15";
    long long id = 100'000;
    OldSnapshot snapshot(database(), id);
    const auto late = database().connect();
    late->run("BEGIN");
    insert(*late, {.id = ++id});

    auto worker = broker();
    worker.subscribe(jobs().where(OldSnapshot::counting), "q", [](const std::string&) {})
        .workers(2);
    worker.start();
    std::size_t acks = 0;
    const auto runs = [&] { return eventually_settled(Outcome::Type::ack, ++acks); };
    const auto entries_per_claim = [&] {
        std::vector<long long> entries;
        while (entries.size() < 31 && !HasFailure()) {
            add({.id = ++id});
            worker.wake("jobs");
            EXPECT_TRUE(runs());
            entries.push_back(snapshot.entries());
        }
        return entries.empty() ? 0 : median_count(entries);
    };
    ASSERT_TRUE(eventually([&] { return entries_per_claim() < 2'000; })) << snapshot.entries();

    late->run("COMMIT");
    worker.wake("jobs");
    EXPECT_TRUE(runs()) << "a late commit";
    add({.id = ++id, .due = "2019-01-01 00:00:00"});
    EXPECT_TRUE(runs()) << "a backdated job";
    add({.id = ++id, .priority = -1});
    worker.wake("jobs");
    EXPECT_TRUE(runs()) << "an urgent job";
    EXPECT_LT(entries_per_claim(), 2'000);
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(FinishedHead, lets_few_jobs_of_a_backlog_overtake_an_urgent_one) {
    if (session().number("SHOW server_version_num") < 150000) GTEST_SKIP() << "needs PostgreSQL 15";
    OldSnapshot snapshot(database(), 100'000);
    insert_range(session(), 100'001, 101'000);
    std::atomic<int> starts = 0, urgent_start = 0;
    auto worker = broker();
    const auto handler = [&](const std::string&, const Delivery& job) {
        const int start = ++starts;
        if (job.id().integer() > 101'000) urgent_start = start;
        std::this_thread::sleep_for(std::chrono::milliseconds(150));
    };
    worker.subscribe(jobs().where(OldSnapshot::counting), "q", handler).max_in_flight(1);
    worker.start();
    ASSERT_TRUE(eventually([&] { return starts > 16 && snapshot.entries() < 2'000; }));

    std::vector<long long> overtaken;
    for (long long id = 101'001; id <= 101'003; ++id) {
        ASSERT_TRUE(eventually([&] { return starts > urgent_start + 1; })) << "back in the backlog";
        urgent_start = 0;
        add({.id = id, .priority = -1});
        const int before = starts;
        ASSERT_TRUE(eventually([&] { return urgent_start > 0; }));
        overtaken.push_back(urgent_start - before - 1);
    }
    EXPECT_LE(median_count(overtaken), 10);
}

// claim_cursor_test.cpp covers the other databases.
using WaitingHead = QueueTest;
ROWQ_CASES(WaitingHead, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::advisory && c.server != Server::postgres &&
                      c.server != Server::sqlite;
           }));

TEST_P(WaitingHead, is_not_read_by_each_claim_and_runs_when_its_key_is_free) {
    insert_range(session(), 1, 30'100);
    session().run("UPDATE jobs SET account = id % 2 WHERE id <= 30000");
    Claiming holder(database(), jobs()), claims(database(), jobs(), "q", 2);
    auto first = holder.next(), second = holder.next();
    std::vector<long long> rows;
    for (int id = 30'001; id <= 30'041; ++id) {
        const auto before = mysql_rows_read(claims);
        auto claimed = claims.send({});
        ASSERT_EQ(claimed.rows.size(), 1U);
        ASSERT_EQ(id_of(claimed.rows.front()), std::to_string(id));
        claims.settle(std::move(claimed.rows.front()));
        rows.push_back(mysql_rows_read(claims) - before);
    }
    EXPECT_GT(rows.front(), 29'000);
    EXPECT_LT(median_count(rows), 100);

    holder.settle(std::move(first));
    for (auto held = claims.next(); id_of(held) != "3"; held = claims.next()) {
        ASSERT_NE(held, nullptr);
        claims.settle(std::move(held));
    }
}

using LongGroup = QueueTest;
ROWQ_CASES(LongGroup, cases_of(ClaimStrategy::lease));

TEST_P(LongGroup, is_not_read_by_the_claim_of_a_batch) {
    if (postgres() && session().number("SHOW server_version_num") < 150000)
        GTEST_SKIP() << "needs PostgreSQL 15";
    insert_range(session(), 1, 20'000);
    session().run(
        "UPDATE jobs SET priority = -1, retry_after = " + literal(far_future) +
        " WHERE id <= 10000");
    // On MySQL and MariaDB, any search for the head reads the delayed jobs before it.
    if (mysql()) session().run("UPDATE jobs SET priority = 0");
    session().run("CREATE INDEX jobs_leased ON jobs(queue, locked_until)");
    session().run(of("VACUUM ANALYZE jobs", "ANALYZE", "ANALYZE TABLE jobs"));
    const SqliteSteps counting;
    detail::SubscriptionOptions options;
    options.batch = 10;
    Claiming claims(database(), jobs({.fifo = true}), "q", 2, options);
    const auto work = [&]() -> long long {
        if (mysql()) return mysql_rows_read(claims);
        if (sqlite()) return SqliteSteps::count();
        const std::string flush = "SELECT pg_stat_force_next_flush()";
        static_cast<void>(detail::query::fetch(claims.queue().database, {flush}, {}));
        session().run(flush);
        return session().number(
            "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 'jobs'");
    };
    const auto before = work();
    EXPECT_EQ(claims.claim(10).rows.size(), 10U);
    EXPECT_LT(work() - before, 9'000);
}

}} // namespace rowq::test
