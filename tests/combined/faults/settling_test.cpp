// Kills workers after a handler has returned but before the commit of its outcome is confirmed.
#include "support/postgres_driver.hpp"
#include "support/relay.hpp"
#include "support/workers.hpp"

#include <algorithm>

namespace rowq::test { namespace {

class CrashesWhileSettling : public FaultTest {
protected:
    static constexpr int rows = 20;

    // Starts one process that runs all jobs, with its handlers blocked at the gate.
    [[nodiscard]] std::unique_ptr<Worker> start_all(const std::string& url) {
        insert_range(session(), 1, rows);
        if (mysql())
            session().run(
                "CREATE TRIGGER held_up BEFORE DELETE ON jobs FOR EACH ROW SET @held_up = " +
                gate_ + " + RELEASE_LOCK(DATABASE())");
        // The extra worker finds the queue empty, so no later claim takes a connection that a
        // settlement needs.
        auto victim = start(
            {{"workers", std::to_string(rows + 1)},
             {"poll_ms", "60000"},
             {"until", gate_file()},
             {"url", url}});
        EXPECT_TRUE(eventually_running(*victim, rows));
        return victim;
    }

    // Blocks settlements until let_settlements_go(). MySQL uses a named lock in a trigger, because
    // a table lock would wait for the transactions that hold row locks.
    void hold_settlements_up() {
        if (mysql()) return session().run("DO " + gate_);
        lock_table(session(), Lock::against_writers);
    }
    void let_settlements_go() {
        if (mysql()) return session().run("DO RELEASE_LOCK(DATABASE())");
        unlock_table(session());
    }

    [[nodiscard]] bool eventually_ended() {
        open_gate();
        return eventually([&] { return history().count("end") == rows; });
    }

    // Terminates all other sessions: a server keeps executing statements after their client has
    // died.
    [[nodiscard]] bool eventually_alone() {
        return eventually([&] {
            if (sqlite()) return true;
            if (postgres())
                // Statistics are cached for the duration of a transaction.
                session().run("SELECT pg_stat_clear_snapshot()");
            return terminate_sessions(session()) == 0;
        });
    }

    void expect_the_rest_to_be_done() {
        if (lease()) session().run("UPDATE jobs SET locked_until = NULL"); // skip the 30 s wait
        const auto heir = start({{"workers", "4"}});
        ASSERT_TRUE(eventually_empty());
        heir->signal(SIGTERM);
        EXPECT_TRUE(heir->ends_well());
        EXPECT_EQ(history().problems(rows), "");
    }

private:
    const std::string gate_ = "GET_LOCK(DATABASE(), 3600)";
};

ROWQ_EVERY_CASE(CrashesWhileSettling);

TEST_P(CrashesWhileSettling, before_the_commit_run_the_rows_again) {
    const auto victim = start_all(database().url());
    hold_settlements_up();
    ASSERT_TRUE(eventually_ended());
    kill(*victim);
    ASSERT_TRUE(eventually_alone());
    let_settlements_go();
    EXPECT_EQ(count(), rows);
    EXPECT_EQ(history().count("settled"), 0U);
    expect_the_rest_to_be_done();
    EXPECT_EQ(history().count("start"), 2U * rows);
}

using CrashesBehindARelay = CrashesWhileSettling;

ROWQ_CASES(CrashesBehindARelay, cases_of(Server::postgres));

TEST_P(CrashesBehindARelay, after_the_commit_do_not_rerun_acked_jobs) {
    Relay between(option_of(database().url(), "host"), option_of(database().url(), "port"));
    const auto name = session().one("SELECT current_database()");
    const auto victim = start_all("postgresql://rowq@" + between.host_and_port() + "/" + name);
    between.hold_answers();
    ASSERT_TRUE(eventually_ended());
    // With batched settlement, the remaining outcomes wait for the first batch's reply.
    ASSERT_TRUE(eventually([&] { return count() < rows; }));
    kill(*victim);
    ASSERT_TRUE(eventually_alone());
    const auto left = session().column("SELECT id FROM jobs");
    EXPECT_EQ(history().count("settled"), 0U);
    expect_the_rest_to_be_done();
    for (int row = 1; row <= rows; ++row) {
        const auto id = std::to_string(row);
        const bool again = std::find(left.begin(), left.end(), id) != left.end();
        EXPECT_EQ(history().all("start", id).size(), again ? 2U : 1U) << "row " << id;
    }
}

}} // namespace rowq::test
