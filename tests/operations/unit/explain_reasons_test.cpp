// The order and wording of the reasons that Admin::explain() derives from given facts.
#include "operations/admin/explain/reasons.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

namespace rowq::detail::admin { namespace {

using namespace std::chrono_literals;

// Job 7 is due in queue "q", which has one idle worker.
class ExplainReasons : public testing::Test {
protected:
    ExplainReasons() {
        facts.id = 7;
        facts.table = "rowq_jobs";
        facts.now = Timestamp(1'000h);
        facts.job = JobInfo{.id = 7, .queue = "q", .state = JobState::due, .attempt = 1};
        facts.live.available = true;
        add_process("web:1");
    }

    WorkerSubscription& add_process(const std::string& name) {
        facts.live.workers.push_back(
            {.name = name, .subscriptions = {{.queue = "q", .workers = 1}}});
        return facts.live.workers.back().subscriptions[0];
    }
    WorkerSubscription& subscription() { return facts.live.workers.at(0).subscriptions.at(0); }
    JobInfo& job() { return facts.job.value(); }

    [[nodiscard]] Reason first() const { return decide_reasons(facts).at(0); }
    [[nodiscard]] std::string codes() const {
        std::string all;
        for (const auto& reason : decide_reasons(facts))
            all += (all.empty() ? "" : " ") + reason.code;
        return all;
    }

    JobFacts facts;
};

TEST_F(ExplainReasons, the_history_tells_how_a_job_without_a_row_has_ended) {
    facts.job.reset();
    facts.runs = {{.outcome = RunOutcome::lost}, {.ended_at = facts.now - 3h}};
    EXPECT_EQ(first().message, "The job succeeded 3 h ago, and has left the table.");
    facts.runs = {{.outcome = RunOutcome::deleted}};
    EXPECT_EQ(codes(), "deleted");
    facts.runs = {{.outcome = RunOutcome::failed}};
    EXPECT_EQ(codes(), "missing");
}

TEST_F(ExplainReasons, repeated_crashes_are_decisive_unless_something_holds_the_job) {
    facts.runs.resize(1, {.outcome = RunOutcome::crashed});
    EXPECT_EQ(codes(), "ready crashed");
    facts.runs.resize(3, {.outcome = RunOutcome::crashed});
    EXPECT_EQ(codes(), "crash_loop ready");
    facts.live.pauses.push_back({"q", facts.now});
    EXPECT_EQ(codes(), "paused crash_loop");
}

TEST_F(ExplainReasons, a_job_starves_only_while_other_priorities_run_and_its_own_does_not) {
    facts.overtaken_by = 8;
    facts.columns.priority = 5;
    EXPECT_EQ(codes(), "ready");
    subscription().outcomes.succeeded_at = facts.now;
    EXPECT_EQ(codes(), "starved");
    facts.runs_of_queue = {{.priority = 5, .run_time = 1s}};
    EXPECT_EQ(codes(), "ready");
}

TEST_F(ExplainReasons, lists_every_obstacle_with_the_decisive_one_first) {
    EXPECT_EQ(codes(), "ready");
    facts.ahead = {10'000, Count::Accuracy::at_least};
    EXPECT_EQ(first().message, "At least 10000 jobs are ahead of it in queue q.");
    subscription().busy = 1;
    facts.row_lock.emplace();
    facts.live.pauses.push_back({"q", facts.now - 5min});
    EXPECT_EQ(codes(), "paused row_locked workers_busy jobs_ahead");
    EXPECT_EQ(first().message, "Queue q has been paused for 5 min.");
}

TEST_F(ExplainReasons, prefers_a_pause_of_the_table_because_it_must_end_first) {
    facts.live.pauses = {{"other", facts.now}};
    EXPECT_EQ(codes(), "ready");
    facts.live.pauses = {{"q", facts.now}, {std::nullopt, facts.now}};
    EXPECT_EQ(first().fix, "Run `rowq resume`.");
}

TEST_F(ExplainReasons, one_free_worker_is_enough) {
    subscription().busy = 1;
    add_process("web:2").error = "no such column";
    EXPECT_EQ(codes(), "claims_failing workers_busy");
    add_process("web:3");
    EXPECT_EQ(codes(), "ready");
}

TEST_F(ExplainReasons, one_worker_without_a_filter_is_enough) {
    subscription().filter = "tenant = 1";
    EXPECT_EQ(codes(), "worker_filter");
    add_process("web:2");
    EXPECT_EQ(codes(), "ready");
}

TEST_F(ExplainReasons, a_stopping_process_is_no_worker) {
    facts.live.workers[0].stopping = true;
    EXPECT_EQ(codes(), "no_worker");
    facts.live = {};
    EXPECT_EQ(codes(), "ready"); // without control tables, nothing is known about workers
}

TEST_F(ExplainReasons, a_fifo_head_is_decisive_only_if_it_cannot_run_either) {
    facts.live.workers.clear();
    facts.fifo_head = FifoHead{{.id = 3, .state = JobState::due}, "q", Ordering::queue};
    facts.ahead = {1};
    EXPECT_EQ(codes(), "no_worker behind_fifo_head");
    facts.fifo_head->job = {
        .id = 3, .state = JobState::scheduled, .attempt = 2, .due_at = facts.now + 30s};
    EXPECT_EQ(codes(), "behind_fifo_head no_worker");
    EXPECT_EQ(
        first().message,
        "FIFO group q waits for its head, job 3, which is backing off for another 30 s.");
}

TEST_F(ExplainReasons, a_redriven_job_is_not_backing_off) {
    job().state = JobState::scheduled;
    job().last_error = "a custom codec's own words";
    job().errors.push_back({.undecodable = true});
    EXPECT_EQ(codes(), "not_due");
    job().attempt = 2;
    EXPECT_EQ(codes(), "backing_off undecodable");
}

TEST_F(ExplainReasons, matches_a_lease_holder_by_name_or_process_id) {
    job().state = JobState::running;
    facts.columns.leased_until = facts.now + 20s;
    const auto is_live = [&](const char* worker) {
        job().worker = worker;
        return first().evidence.back().second;
    };
    EXPECT_EQ(is_live("web:1"), "yes");
    EXPECT_EQ(is_live("1"), "yes");
    EXPECT_EQ(is_live("web:2"), "no");
}

TEST_F(ExplainReasons, a_job_can_run_past_its_lease) {
    job().state = JobState::running;
    facts.columns.leased_until = facts.now - 1s;
    facts.live.running[7] = {{7, "q", facts.now - 40s}, "web:1"};
    EXPECT_EQ(first().message, "web:1 has been running the job for 40 s.");
}

TEST_F(ExplainReasons, never_advises_to_end_an_uncertain_holder_unchecked) {
    facts.row_lock = HeldLock{{{.session = "12", .terminate = "KILL 12", .certain = false}}};
    EXPECT_EQ(
        first().fix,
        "Wait for that transaction to end, or verify the holder and end it with `KILL 12`.");
}

TEST_F(ExplainReasons, quotes_names_for_the_shell) {
    facts.table = "my jobs";
    job().queue = "it's; $(reboot)";
    facts.live.pauses.push_back({job().queue, facts.now});
    EXPECT_EQ(first().fix, "Run `rowq --table 'my jobs' resume --queue 'it'\\''s; $(reboot)'`.");
}

}} // namespace rowq::detail::admin
