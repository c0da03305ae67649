// Many delayed jobs must cost the claims and polls of their queue little, whatever their priorities.
#include "support/matrix.hpp"
#include "support/required.hpp"
#include "support/server_reads.hpp"

#include <rowq/standard_table.hpp>

#include <iostream>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class DelayedFloods : ServerReads, public QueueTest {
protected:
    void SetUp() override {
        ROWQ_SKIP_IF(missing(GetParam().server));
        count_reads_of(GetParam().server);
        QueueTest::SetUp();
        auto console = broker();
        table_ = create_standard_table(console, {.name = "t", .claim = strategy()});
    }

    // `priority` is SQL, in which i is the job's number.
    void add_for_tomorrow(const std::string& queue, int jobs, const std::string& priority) {
        session().run(
            "INSERT INTO t (queue, kind, payload, priority, retry_after) "
            "WITH RECURSIVE n(d) AS (SELECT 0 UNION ALL SELECT d + 1 FROM n WHERE d < 299) SELECT " +
            literal(queue) + ", 'mail', '', " + priority + ", " + literal(far_future) +
            " FROM (SELECT a.d * 300 + b.d AS i FROM n a, n b) AS numbers WHERE i < " +
            std::to_string(jobs));
    }

    [[nodiscard]] Broker start_worker(const std::string& queue) {
        auto worker = broker();
        Kinds kinds;
        kinds.add("mail", [](const std::string&) {});
        worker.subscribe(table_.value(), queue, kinds).workers(2).poll_interval(often);
        worker.start();
        return worker;
    }

    // Only a poll can find the job.
    void run_job(const std::string& queue, int priority = 0) {
        const auto acks = recorder->settled(Outcome::Type::ack);
        session().run(
            "INSERT INTO t (queue, kind, payload, priority) VALUES (" + literal(queue) +
            ", 'mail', '', " + std::to_string(priority) + ")");
        ASSERT_TRUE(eventually_settled(Outcome::Type::ack, acks + 1)) << recorder->troubles();
    }

    // On PostgreSQL, these are the pages of indexes, because it counts no entry that it rejects there.
    [[nodiscard]] long long reads_per_job(const std::string& queue) {
        constexpr int jobs = 60;
        const auto all_reads = [&] {
            if (!postgres()) return reads(session());
            return session().number(
                "SELECT idx_blks_hit + idx_blks_read FROM pg_statio_user_tables WHERE relname = 't'");
        };
        const auto end_sessions = [&] {
            if (!postgres()) return;
            EXPECT_TRUE(eventually([&] { return terminate_sessions(session()) == 0; }));
            database().forget_session();
        };
        end_sessions();
        long long before = 0;
        {
            const auto worker = start_worker(queue);
            for (int i = 0; i < 20; ++i) run_job(queue); // MySQL has to learn the priorities first
            before = all_reads();
            for (int i = 0; i < jobs; ++i) run_job(queue);
        }
        end_sessions();
        return (all_reads() - before) / jobs;
    }

private:
    std::optional<rowq::Table<void>> table_;
};

ROWQ_EVERY_CASE(DelayedFloods);

TEST_P(DelayedFloods, cost_claims_and_polls_little) {
    add_for_tomorrow("flooded", 60'000, "-7");
    add_for_tomorrow("flooded", 20'000, "0");
    session().run(of("ANALYZE", "SELECT 1", "ANALYZE TABLE t"));
    const auto alone = reads_per_job("calm"), beside_them = reads_per_job("flooded");
    std::cout << "reads per job: " << alone << " alone, " << beside_them << " beside them\n";
    EXPECT_LE(beside_them, 3 * alone);
}

TEST_P(DelayedFloods, of_more_priorities_than_get_their_own_scan_hide_no_job) {
    add_for_tomorrow("q", 6'000, "i % 150");
    const auto worker = start_worker("q");
    for (const int priority : {-1, 0, 70, 99, 100, 149, 150}) run_job("q", priority);
    EXPECT_EQ(recorder->troubles(), "");
}

}} // namespace rowq::test
