// A lease is renewed while its handler runs, whatever happens to the process's other leases.
#include "support/relay_to.hpp"
#include "support/workers.hpp"

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class LeasesOfAProcess : public FaultTest {
protected:
    // Starts a process that runs job 1 and has one free worker.
    void start_keeper() {
        add({.id = 1});
        keeper_ = start(arguments_);
        ASSERT_TRUE(eventually_running(*keeper_, 1));
    }

    // Starts job 2 in keeper_ and expects it to stay there for two renewals while another process
    // competes for jobs.
    void expect_row_2_is_kept() {
        add({.id = 2});
        ASSERT_TRUE(eventually_started("2", *keeper_));
        other_ = start(arguments_);
        std::string end = end_of_row_2();
        for (int renewals = 0; renewals < 2; ++renewals) {
            const std::string last = end;
            ASSERT_TRUE(eventually([&] { return (end = end_of_row_2()) != last; }));
        }
        // Add one job more than keeper_ could take, so the other process must get one.
        add({.id = 3});
        add({.id = 4});
        ASSERT_TRUE(eventually([&] { return history().running(other_->pid()) > 0; }))
            << "it did not look for rows";
        EXPECT_EQ(history().all("start", "2").size(), 1U);
    }

    void expect_all_finished() {
        open_gate();
        ASSERT_TRUE(eventually_empty());
        for (const auto& worker : {&keeper_, &other_}) {
            (*worker)->signal(SIGTERM);
            EXPECT_TRUE((*worker)->ends_well());
        }
        EXPECT_EQ(history().problems(4), "");
        EXPECT_EQ(history().all("start", "2").size(), 1U);
    }

    [[nodiscard]] bool eventually_started(const std::string& row, const Worker& worker) const {
        return eventually([&] {
            const auto starts = history().all("start", row);
            return !starts.empty() && starts.front().pid == worker.pid();
        });
    }

private:
    [[nodiscard]] std::string end_of_row_2() {
        return session().one("SELECT locked_until FROM jobs WHERE id = 2");
    }

    const WorkerArguments arguments_{
        {"workers", "2"},
        {"until", gate_file()},
        {"lease_ms", std::to_string(3 * short_lease.count())}};
    std::unique_ptr<Worker> keeper_;
    std::unique_ptr<Worker> other_;
};

ROWQ_CASES(LeasesOfAProcess, cases_of(ClaimStrategy::lease));

TEST_P(LeasesOfAProcess, are_renewed_after_another_lease_is_lost) {
    start_keeper();
    session().run("UPDATE jobs SET locked_until = " + instant_from_now(database(), 3'600));
    ASSERT_TRUE(eventually([&] { return history().all("lost", "1").size() == 1; }));
    expect_row_2_is_kept();
    open_gate();
    ASSERT_TRUE(eventually([&] { return history().all("error", "1").size() == 1; }))
        << "its late ack was not refused";
    session().run("UPDATE jobs SET locked_until = NULL WHERE id = 1");
    expect_all_finished();
}

using LeasesBesideAnAck = LeasesOfAProcess;

ROWQ_CASES(LeasesBesideAnAck, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(LeasesBesideAnAck, are_renewed_while_an_ack_is_blocked) {
    start_keeper();
    const auto foreign = database().connect();
    foreign->run("BEGIN; SELECT 1 FROM jobs WHERE id = 1 FOR UPDATE");
    open_gate("1");
    ASSERT_TRUE(eventually([&] {
        return session().one(
                   "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() "
                   "AND wait_event_type = 'Lock' AND query LIKE 'DELETE%'") == "1";
    })) << "its ack is not blocked";
    // Wait until there is nothing left to renew, so that the next lease has to wake the renewer.
    ASSERT_TRUE(eventually(
        [&] { return count("locked_until < " + instant_from_now(database(), 0)) == 1; }));
    expect_row_2_is_kept();
    foreign->run("COMMIT");
    expect_all_finished();
}

// A worker keeps a lease that it cannot renew because the row is locked, but only while it runs.
using GuardedLease = FaultTest;

ROWQ_CASES(GuardedLease, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::lease && c.server != Server::sqlite;
           }));

TEST_P(GuardedLease, ends_when_its_worker_freezes) {
    add({.id = 1});
    const WorkerArguments arguments{
        {"until", gate_file()}, {"lease_ms", std::to_string(short_lease.count())}};
    const auto frozen = start(arguments);
    ASSERT_TRUE(eventually_running(*frozen, 1));
    const auto holder = database().connect();
    holder->run("BEGIN; SELECT 1 FROM jobs FOR UPDATE");
    ASSERT_TRUE(
        eventually([&] { return count(seconds_until(database(), "locked_until") + " < 0") == 1; }));
    frozen->signal(SIGSTOP);
    holder->run("COMMIT");
    const auto other = start(arguments);
    EXPECT_TRUE(eventually_running(*other, 1));
}

// A worker's host disappears between two round trips of a transaction that has locked the job's row.
class VanishedWorker : public FaultTest {
protected:
    void start_worker(WorkerArguments arguments) {
        if (!relay_) relay_.emplace(database());
        arguments.emplace_back("url", relay_->url());
        arguments.emplace_back("lease_ms", std::to_string(short_lease.count()));
        worker_ = start(arguments);
    }

    void vanish_once_the_row_is_locked() {
        relay_->go_silent_when([probe = std::shared_ptr(database().connect())] {
            return probe->one("SELECT count(*) FROM jobs") == "1" &&
                   probe->one(
                       "SELECT count(*) FROM (SELECT id FROM jobs FOR UPDATE SKIP LOCKED) AS free") ==
                       "0";
        });
    }

    void expect_another_worker_to_finish_the_job(std::chrono::seconds bound = soon) {
        ASSERT_TRUE(eventually([&] { return relay_->is_silent(); }));
        kill(*worker_);
        const auto other = start({});
        EXPECT_TRUE(eventually(bound, [&] { return count() == 0; }));
    }

    void TearDown() override {
        worker_.reset();
        relay_.reset();
        FaultTest::TearDown();
    }

    std::optional<RelayTo> relay_;
    std::unique_ptr<Worker> worker_;
};

ROWQ_CASES(VanishedWorker, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::lease && c.server != Server::sqlite;
           }));

TEST_P(VanishedWorker, loses_a_job_that_it_was_claiming) {
    start_worker({{"fifo", "all"}, {"batch", "2"}}); // several round trips on PostgreSQL too
    vanish_once_the_row_is_locked();
    add({.id = 1});
    expect_another_worker_to_finish_the_job();
}

TEST_P(VanishedWorker, loses_a_job_that_it_was_acking_with_its_writes) {
    session().run("CREATE TABLE ledger(job bigint, worker bigint, attempt bigint)");
    add({.id = 1});
    start_worker({{"ledger", "1"}, {"until", gate_file()}});
    ASSERT_TRUE(eventually_running(*worker_, 1));
    vanish_once_the_row_is_locked();
    open_gate();
    expect_another_worker_to_finish_the_job();
}

// The server cannot send the rest of the result, so the session is not idle.
TEST_P(VanishedWorker, loses_a_job_whose_large_payload_it_was_receiving) {
    if (database().postgres()) { // a Unix socket has no send timeout
        ROWQ_SKIP_IF(missing_tcp());
        relay_.emplace(with_database(
            std::getenv("ROWQ_TEST_POSTGRES_TCP"), session().one("SELECT current_database()")));
    }
    start_worker({});
    vanish_once_the_row_is_locked();
    session().run("INSERT INTO jobs (id, payload) VALUES (1, repeat('x', 12000000))");
    constexpr std::chrono::seconds longest_send_timeout{60}; // MySQL's default net_write_timeout
    expect_another_worker_to_finish_the_job(longest_send_timeout + soon);
}

// PostgreSQL renews leases in one round trip.
using VanishedWorkerOnMysql = VanishedWorker;

ROWQ_CASES(VanishedWorkerOnMysql, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::lease &&
                      (c.server == Server::mysql || c.server == Server::mariadb);
           }));

TEST_P(VanishedWorkerOnMysql, loses_a_job_whose_lease_it_was_renewing) {
    add({.id = 1});
    start_worker({{"until", gate_file()}});
    ASSERT_TRUE(eventually_running(*worker_, 1));
    vanish_once_the_row_is_locked();
    expect_another_worker_to_finish_the_job();
}

}} // namespace rowq::test
