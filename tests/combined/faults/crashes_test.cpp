// Tests worker processes that are killed, suspended or crash with jobs in flight.
#include "support/workers.hpp"

#include <sys/wait.h>

#include <algorithm>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class Crashes : public FaultTest {
protected:
    // A worker that is frozen with SQLite's write lock would block everyone else.
    void freeze(const Worker& worker) {
        if (sqlite()) session().run("BEGIN IMMEDIATE");
        worker.signal(SIGSTOP);
        siginfo_t stopped{};
        waitid(P_PID, static_cast<id_t>(worker.pid()), &stopped, WSTOPPED | WEXITED | WNOWAIT);
        if (sqlite()) session().run("COMMIT");
    }
};

ROWQ_EVERY_CASE(Crashes);

TEST_P(Crashes, redeliver_running_jobs_to_other_workers) {
    insert_range(session(), 1, 20);
    const auto victim = start({{"workers", "20"}, {"until", gate_file()}, {"lease_ms", "5000"}});
    ASSERT_TRUE(eventually_running(*victim, 20));
    const auto heir = start({{"workers", "4"}, {"lease_ms", "5000"}});
    kill(*victim);
    ASSERT_TRUE(eventually_empty()) << "rows stay lost";
    heir->signal(SIGTERM);
    EXPECT_TRUE(heir->ends_well());
    EXPECT_EQ(history().problems(20), "");
    for (const HistoryLine& line : history().all("start")) {
        if (line.pid == heir->pid()) {
            EXPECT_EQ(line.attempt, row_lock() ? 1 : 2) << "row " << line.row;
        }
    }
}

TEST_P(Crashes, redeliver_running_jobs_after_a_restart) {
    insert_range(session(), 1, 20);
    const WorkerArguments arguments{{"workers", "5"}, {"until", gate_file()}, {"lease_ms", "1000"}};
    for (int round = 0; round < 3; ++round) {
        const auto victim = start(arguments);
        ASSERT_TRUE(eventually_running(*victim, 5));
        kill(*victim);
    }
    open_gate();
    const auto last = start(arguments);
    ASSERT_TRUE(eventually_empty());
    last->signal(SIGTERM);
    EXPECT_TRUE(last->ends_well());
    EXPECT_EQ(history().problems(20), "");
}

TEST_P(Crashes, in_the_middle_of_the_work_lose_and_repeat_nothing) {
    const int rows = scaled(3'000);
    insert_range(session(), 1, rows);
    const WorkerArguments arguments{{"workers", "4"}, {"sleep_us", "300"}, {"lease_ms", "5000"}};
    for (int round = 1; round <= 4; ++round) {
        const auto victim = start(arguments);
        // Measure progress in the table: a kill just after a commit leaves jobs out of the history.
        ASSERT_TRUE(eventually([&] { return count() <= rows - rows * round / 8; }));
        kill(*victim);
    }
    const auto last = start(arguments);
    ASSERT_TRUE(eventually_empty());
    last->signal(SIGTERM);
    EXPECT_TRUE(last->ends_well());
    EXPECT_EQ(history().problems(rows), "");
    EXPECT_EQ(history().count("error"), 0U) << history().all("error")[0].rest;
}

using CrashesWithKeys = Crashes;

ROWQ_CASES(CrashesWithKeys, cases_of(ClaimStrategy::advisory));

TEST_P(CrashesWithKeys, never_leave_a_key_blocked) {
    for (int id = 1; id <= 6; ++id) push({.id = id, .account = id % 2 == 0 ? "even" : "odd"});
    const auto victim = start({{"workers", "4"}, {"until", gate_file()}});
    ASSERT_TRUE(eventually_running(*victim, 2));
    const auto heir = start({{"workers", "4"}});
    kill(*victim);
    ASSERT_TRUE(eventually_empty()) << "a key is still held";
    heir->signal(SIGTERM);
    EXPECT_TRUE(heir->ends_well());
    const History history = this->history();
    EXPECT_EQ(history.problems(6), "");
    EXPECT_EQ(history.group_problems(false), "");
}

using CrashesThatSpendAnAttempt = Crashes;

ROWQ_CASES(CrashesThatSpendAnAttempt, cases_where([](const Case& c) {
               return c.strategy != ClaimStrategy::row_lock;
           }));

TEST_P(CrashesThatSpendAnAttempt, poison_job_is_dead_lettered_and_others_finish) {
    insert_range(session(), 1, 30);
    const WorkerArguments arguments{
        {"workers", "1"},
        {"abort_on", "7"},
        {"max_attempts", "2"},
        {"dead_letter", "failed"},
        {"lease_ms", "1000"}};
    for (int round = 0; round < 2; ++round) {
        const auto victim = start(arguments);
        EXPECT_FALSE(victim->ends_well());
        const auto lines = history().all("start", "7");
        ASSERT_EQ(lines.size(), static_cast<std::size_t>(round + 1));
        died(*victim, lines.back().at);
    }
    const auto survivor = start(arguments);
    ASSERT_TRUE(eventually_empty("queue = 'q'")) << "the third process died too, or rows are stuck";
    survivor->signal(SIGTERM);
    EXPECT_TRUE(survivor->ends_well());
    EXPECT_EQ(session().column("SELECT id FROM jobs"), std::vector<std::string>{"7"});
    EXPECT_EQ(history().all("start", "7").size(), 2U);
    EXPECT_EQ(history().problems(30), "");
}

// Every job of a batch spends an attempt when the process dies.
TEST_P(CrashesThatSpendAnAttempt, poison_job_does_not_dead_letter_its_batch) {
    insert_range(session(), 1, 30);
    const WorkerArguments arguments{
        {"batch", "10"},
        {"abort_on", "7"},
        {"max_attempts", "4"},
        {"dead_letter", "failed"},
        {"lease_ms", "1000"}};
    for (std::size_t round = 1; round <= 4; ++round) {
        const auto victim = start(arguments);
        EXPECT_FALSE(victim->ends_well());
        const auto lines = history().all("start", "7");
        ASSERT_EQ(lines.size(), round);
        died(*victim, lines.back().at);
    }
    const auto survivor = start(arguments);
    ASSERT_TRUE(eventually_empty("queue = 'q'")) << "the fifth process died too, or rows are stuck";
    survivor->signal(SIGTERM);
    EXPECT_TRUE(survivor->ends_well());
    EXPECT_EQ(session().column("SELECT id FROM jobs"), std::vector<std::string>{"7"});
    EXPECT_EQ(history().all("start", "7").size(), 4U);
}

using CrashesWithLeases = Crashes;

ROWQ_CASES(CrashesWithLeases, cases_of(ClaimStrategy::lease));

// The jobs that were in flight during the first crash come back together, and are all suspects.
TEST_P(CrashesWithLeases, poison_jobs_do_not_dead_letter_other_suspects) {
    for (int id = 1; id <= 12; ++id)
        add({.id = id, .queue = id % 2 == 0 ? "q" : "other", .attempt = 2});
    session().run("UPDATE jobs SET locked_until = retry_after");
    const WorkerArguments arguments{
        {"other_queue", "other"},
        {"workers", "4"},
        {"sleep_us", "50000"},
        {"abort_on", "3,8"},
        {"abort_after_us", "300000"},
        {"max_attempts", "3"},
        {"dead_letter", "failed"},
        {"lease_ms", "1000"},
        {"drain", "1"}};
    int crashes = 0;
    while (!start(arguments)->ends_well()) ASSERT_LT(crashes++, 4);
    const std::vector<std::string> to_blame{"3", "8"};
    EXPECT_EQ(session().column("SELECT id FROM jobs ORDER BY id"), to_blame);
}

// A process that is suspended until its leases expire does not know that it has lost its jobs.
TEST_P(CrashesWithLeases, suspended_worker_cannot_ack_after_takeover) {
    insert_range(session(), 1, 5);
    const auto sleeper = start({{"workers", "5"}, {"until", gate_file()}, {"lease_ms", "3000"}});
    ASSERT_TRUE(eventually_running(*sleeper, 5));
    const auto stopped_at = monotonic_ns();
    freeze(*sleeper);
    const auto other = start({{"workers", "5"}, {"lease_ms", "3000"}});
    open_gate(); // both processes share the gate
    ASSERT_TRUE(eventually_empty());
    sleeper->signal(SIGCONT);
    ASSERT_TRUE(eventually([&] {
        return history().count("error") + history().count("lost") >= 5 &&
               history().running(sleeper->pid()) == 0;
    })) << "its late acks were not refused";
    for (const auto& worker : {&sleeper, &other}) {
        (*worker)->signal(SIGTERM);
        EXPECT_TRUE((*worker)->ends_well());
    }
    History history = this->history();
    history.stopped(sleeper->pid(), stopped_at, monotonic_ns());
    EXPECT_EQ(history.problems(5), "");
    for (const HistoryLine& line : history.all("settled")) EXPECT_EQ(line.pid, other->pid());
}

// No worker took over the suspended job, but its FIFO group continued with a higher-priority one.
TEST_P(CrashesWithLeases, suspended_worker_loses_its_fifo_group) {
    push({.id = 1});
    const WorkerArguments arguments{{"fifo", "one"}, {"until", gate_file()}, {"lease_ms", "3000"}};
    const auto sleeper = start(arguments);
    ASSERT_TRUE(eventually_running(*sleeper, 1));
    const auto stopped_at = monotonic_ns();
    freeze(*sleeper);
    push({.id = 2, .priority = -1});
    const auto other = start(arguments);
    ASSERT_TRUE(eventually_running(*other, 1));
    sleeper->signal(SIGCONT);
    ASSERT_TRUE(eventually([&] { return history().all("lost", "1").size() == 1; }))
        << "it renewed its lease beside the other";
    const auto told_at = monotonic_ns();
    open_gate();
    ASSERT_TRUE(eventually_empty());
    for (const auto& worker : {&sleeper, &other}) {
        (*worker)->signal(SIGTERM);
        EXPECT_TRUE((*worker)->ends_well());
    }
    History history = this->history();
    history.stopped(sleeper->pid(), stopped_at, told_at);
    EXPECT_EQ(history.problems(2), "");
    EXPECT_EQ(history.group_problems(true), "");
}

using CrashesWithoutLeases = Crashes;

ROWQ_CASES(CrashesWithoutLeases, cases_where([](const Case& c) {
               return c.strategy != ClaimStrategy::lease;
           }));

TEST_P(CrashesWithoutLeases, suspended_worker_keeps_its_locks) {
    insert_range(session(), 1, 3);
    const auto sleeper = start({{"workers", "3"}, {"until", gate_file()}});
    ASSERT_TRUE(eventually_running(*sleeper, 3));
    freeze(*sleeper);
    const auto other = start({{"workers", "3"}});
    insert_range(session(), 4, 6);
    ASSERT_TRUE(eventually([&] { return history().count("settled") == 3; }));
    sleeper->signal(SIGCONT);
    open_gate();
    ASSERT_TRUE(eventually_empty());
    for (const auto& worker : {&sleeper, &other}) {
        (*worker)->signal(SIGTERM);
        EXPECT_TRUE((*worker)->ends_well());
    }
    EXPECT_EQ(history().problems(6), "");
    EXPECT_EQ(history().count("start"), 6U);
}

TEST_P(Crashes, handler_exception_does_not_affect_other_jobs) {
    insert_range(session(), 1, 10);
    const auto worker = start({{"workers", "10"}, {"fail_on", "4"}});
    ASSERT_TRUE(eventually_empty("id <> 4"));
    EXPECT_TRUE(eventually([&] { return !history().all("settled", "4").empty(); }));
    worker->signal(SIGTERM);
    EXPECT_TRUE(worker->ends_well());
    EXPECT_EQ(count("id = 4 AND attempt >= 2 AND locked_until IS NULL"), 1);
}

}} // namespace rowq::test
