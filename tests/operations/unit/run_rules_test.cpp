// Which patterns in the history are a problem, and which belong to a healthy system.
#include "operations/admin/explain/run_rules.hpp"

#include <gtest/gtest.h>

#include <random>

namespace rowq::detail::admin { namespace {

using namespace std::chrono_literals;

class JudgedRuns : public testing::Test {
protected:
    using Ending = RunOutcome;

    // Adds runs a second apart. Each is of a new job, unless `run` names one.
    void add(int count, RunRecord run) {
        const bool new_jobs = run.job == Id();
        if (run.worker.empty()) run.worker = "a:1";
        if (!run.run_time) run.run_time = 10ms;
        for (int i = 0; i < count; ++i) {
            if (new_jobs) run.job = std::int64_t{100} + std::ssize(runs);
            run.ended_at = rules.now += 1s;
            runs.insert(runs.begin(), run);
        }
    }
    void alternate(const RunRecord& one, const RunRecord& other) {
        for (int i = 0; i < 25; ++i) {
            add(1, one);
            add(1, other);
        }
    }
    [[nodiscard]] std::string hosts() const {
        std::string all;
        for (const auto& one : rules.judge_hosts(runs))
            all += one.code + " " + fact_of(one.evidence, "host");
        return all;
    }
    [[nodiscard]] std::string loop() const {
        return rules.judge_job(runs).value_or(Finding()).code;
    }

    RunRules rules{Timestamp(1'000h)};
    Runs runs;
};

TEST_F(JudgedRuns, a_host_fails_until_it_recovers_or_is_stopped) {
    alternate({.outcome = Ending::failed, .worker = "b:1"}, {});
    EXPECT_EQ(hosts(), "host_failing b");
    add(200,
        {.outcome = Ending::failed, .worker = "b:1"}); // failing is quick, so it gets all the jobs
    EXPECT_EQ(hosts(), "host_failing b");
    EXPECT_TRUE(RunRules{rules.now + 1h}.judge_hosts(runs).empty());
    add(10, {.worker = "b:2"});
    EXPECT_EQ(hosts(), "");
}

TEST_F(JudgedRuns, a_host_is_not_blamed_for_its_kind_or_for_a_release) {
    alternate({.kind = "fax", .outcome = Ending::failed, .worker = "b:1"}, {});
    add(50, {.outcome = Ending::failed, .worker = "successor:1"});
    EXPECT_EQ(hosts(), "");
}

TEST_F(JudgedRuns, a_host_is_slow_at_one_of_its_kinds) {
    alternate({.worker = "b:1", .run_time = 2s}, {});
    add(50, {.kind = "ping", .worker = "b:1"});
    EXPECT_EQ(hosts(), "host_slow b");
    EXPECT_EQ(rules.judge_hosts(runs).at(0).severity, Severity::info);
}

TEST_F(JudgedRuns, the_share_of_dead_and_expired_jobs_is_that_of_the_last_hundred) {
    add(4, {.outcome = Ending::dead});
    EXPECT_FALSE(rules.judge_endings(runs));
    add(186, {.outcome = Ending::expired});
    add(89, {});
    EXPECT_EQ(
        rules.judge_endings(runs).value().message, "11 of the last 100 jobs are dead or expired");
    add(1, {});
    EXPECT_FALSE(rules.judge_endings(runs));
}

TEST_F(JudgedRuns, new_jobs_show_that_a_kind_fails_and_retries_do_not) {
    add(20, {});
    add(50, {.attempt = 2, .outcome = Ending::failed});
    add(50, {.outcome = Ending::crashed});
    EXPECT_FALSE(rules.judge_failures(runs));
    alternate({.outcome = Ending::dead}, {});
    EXPECT_TRUE(rules.judge_failures(runs));
    add(10, {});
    EXPECT_FALSE(rules.judge_failures(runs));
}

TEST_F(JudgedRuns, a_rare_kind_fails_after_a_few_jobs) {
    add(1, {});
    rules.now += 1h;
    add(5, {.outcome = Ending::failed});
    EXPECT_TRUE(rules.judge_failures(runs));
    add(1, {.job = runs.front().job, .outcome = Ending::cancelled});
    EXPECT_FALSE(rules.judge_failures(runs));
}

TEST_F(JudgedRuns, a_kind_is_slower_only_than_its_slow_runs) {
    alternate({.run_time = 2s}, {});
    add(10, {.run_time = 3s});
    EXPECT_FALSE(rules.judge_speed(runs, runs));
    add(10, {.run_time = 20s});
    EXPECT_TRUE(rules.judge_speed(runs, runs));
}

TEST_F(JudgedRuns, processes_that_die_together_are_one_crash) {
    for (const char* worker : {"a:1", "a:2", "a:3"})
        add(5, {.kind = "pdf", .outcome = Ending::crashed, .worker = worker, .run_time = 30s});
    EXPECT_FALSE(rules.judge_crashes(runs));
    add(1, {.kind = "mail", .outcome = Ending::crashed, .worker = "a:4"});
    add(1, {.kind = "pdf", .outcome = Ending::crashed, .worker = "a:4"});
    EXPECT_EQ(
        fact_of(rules.judge_crashes(runs).value().evidence, "kinds running each time"), "pdf");
}

TEST_F(JudgedRuns, a_job_loops_until_it_makes_progress) {
    for (const auto& [outcome, times, code] :
         {std::tuple(Ending::crashed, 3, "crash_loop"),
          std::tuple(Ending::interrupted, 5, "interruption_loop"),
          std::tuple(Ending::snoozed, 100, "snooze_loop")}) {
        add(times - 1, {.job = 1, .outcome = outcome});
        EXPECT_EQ(loop(), "");
        add(1, {.job = 1, .outcome = outcome});
        EXPECT_EQ(loop(), code);
        add(1, {.job = 1, .outcome = Ending::suspended});
        EXPECT_EQ(loop(), "");
    }
}

TEST_F(JudgedRuns, a_job_is_not_blamed_for_crashes_that_another_explains) {
    const auto is_blamed = [&](int job) {
        Runs own = runs;
        std::erase_if(own, [&](const RunRecord& run) { return run.job != job; });
        return rules.judge_job(own, runs).has_value();
    };
    add(4, {.job = 1, .outcome = Ending::crashed});
    add(3, {.job = 2, .outcome = Ending::crashed});
    EXPECT_FALSE(is_blamed(1) || is_blamed(2));
    add(3, {.job = 2, .outcome = Ending::crashed});
    EXPECT_FALSE(is_blamed(1));
    EXPECT_TRUE(is_blamed(2));
    add(6, {.job = 1, .outcome = Ending::crashed});
    add(4, {.job = 2, .outcome = Ending::crashed});
    EXPECT_TRUE(is_blamed(1) && is_blamed(2)) << "each has crashed without the other";
}

TEST_F(JudgedRuns, a_job_that_crashes_before_a_heartbeat_stays_blamed) {
    add(5, {.job = 1, .outcome = Ending::crashed});
    for (auto& run : runs) run.worker.clear();
    add(1, {.job = 1, .outcome = Ending::crashed});
    const Runs own = runs;
    add(6, {.job = 2, .outcome = Ending::crashed});
    EXPECT_TRUE(rules.judge_job(own, runs));
}

TEST_F(JudgedRuns, a_job_may_poll_for_some_minutes) {
    add(200, {.job = 1, .outcome = Ending::snoozed});
    EXPECT_EQ(rules.judge_job(runs).value().severity, Severity::info);
    rules.now += 30 * rules.options.max_due_age;
    EXPECT_EQ(rules.judge_job(runs).value().severity, Severity::warning);
}

TEST_F(JudgedRuns, random_failures_and_run_times_are_no_problem) {
    std::mt19937 random(1);
    for (int i = 0; i < 2'000; ++i) {
        add(1, {.outcome = random() % 10 == 0 ? Ending::failed : Ending::succeeded,
                .worker = std::to_string(random() % 3) + ":1",
                .run_time = 50ms * (1U << random() % 10)});
        runs.front().job = i;
        runs.resize(std::min(runs.size(), runs_per_subject));
        ASSERT_FALSE(
            !hosts().empty() || rules.judge_failures(runs) || rules.judge_speed(runs, runs))
            << i;
    }
}

}} // namespace rowq::detail::admin
