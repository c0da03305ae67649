// Which claimed jobs a subscription keeps: retries, last attempts and suspects, and under restrictions.
#include "support/intakes.hpp"

#include <gtest/gtest.h>

namespace rowq::detail::consume { namespace {

using namespace std::chrono_literals;

class IntakeTest : public testing::Test {
protected:
    using Rows = std::vector<test::DrivenIntake::Row>;

    // Two workers, which prefetch because one quick job has ended.
    void start(int max_attempts) {
        one.max_attempts = max_attempts;
        claim({{}});
        finish(run());
    }

    Claim claim(const Rows& rows) {
        const auto request = one.begin_claim();
        one.deliver(request, rows, true);
        return request;
    }
    JobList run() { return one.start(); }
    void finish(const JobList& task) { one.finish(task); }

    runtime::Time now{1h};
    SuspectSlot slot;
    WorkerBudget budget{2};
    test::DrivenIntake one{now, budget, {.workers = 2}, {.suspect_slot = &slot}};
    Intake& intake = one.intake;
};

TEST_F(IntakeTest, claims_again_when_a_postponed_rescan_is_due) {
    start(5);
    intake.claim_succeeded(one.begin_claim(), {.rescan_at = now + 10ms}, now);
    EXPECT_EQ(one.rules.claim_due(now), now + 10ms);
}

// Under row locks and advisory locks, the claims of several workers overlap.
TEST_F(IntakeTest, expects_jobs_after_an_empty_claim_that_began_before_the_wake_up) {
    const auto late = intake.begin_claim(1, 0, now);
    intake.pacer.wake();
    one.deliver(intake.begin_claim(1, 0, now), 1);
    one.deliver(late, 0);
    EXPECT_LE(intake.next_claim(), now);
    one.deliver(intake.begin_claim(1, 0, now), 0);
    EXPECT_EQ(intake.next_claim(), runtime::never);
}

TEST_F(IntakeTest, prefetches_ordinary_retries) {
    start(5);
    EXPECT_GT(claim({{1}, {2}, {3}, {4}, {4}}).limit, 4U);
    EXPECT_EQ(one.perform_releases(), 0U);
    EXPECT_EQ(intake.jobs.ready_tasks(), 5U);
}

TEST_F(IntakeTest, never_lets_a_job_on_its_last_attempt_wait_for_a_worker) {
    start(2);
    claim({{1}, {2}, {1}, {2}, {1}});
    EXPECT_EQ(intake.next_start(), now + 1s) << "nothing starts before the release";
    EXPECT_EQ(one.perform_releases(), 2U);
    EXPECT_TRUE(one.can_start());
}

TEST_F(IntakeTest, pauses_prefetching_after_a_last_attempt) {
    start(2);
    claim({{2}});
    finish(run());
    EXPECT_EQ(claim({{1}}).limit, 2U);
    finish(run());
    now += 1s;
    claim({{1}});
    finish(run());
    EXPECT_GT(claim({{1}}).limit, 2U);
}

TEST_F(IntakeTest, keeps_the_first_suspect_of_a_claim_and_all_ordinary_jobs) {
    start(5);
    claim({{4, true}, {4, true}, {2, true}, {1}});
    EXPECT_EQ(one.perform_releases(), 1U);
    EXPECT_TRUE(run().front()->is_suspect());
    for (int i = 0; i < 2; ++i) finish(run());
    EXPECT_EQ(claim({{1}}).suspects_above, 0);
}

TEST_F(IntakeTest, claims_waiting_suspects_one_by_one) {
    start(5);
    claim({{4, true}, {4, true}});
    one.perform_releases();
    finish(run());
    for (const auto next : Rows{{4, true}, {1}}) {
        EXPECT_EQ(claim({next}).limit, 1U);
        finish(run());
    }
    EXPECT_GT(claim({}).limit, 1U);
}

TEST_F(IntakeTest, frees_the_slot_of_a_suspect_that_is_released_or_whose_settlement_is_blocked) {
    start(5);
    claim({{4, true}});
    intake.restrict({.version = 1});
    EXPECT_EQ(one.perform_releases(), 1U);
    EXPECT_FALSE(slot.is_taken);
    claim({{4, true}});
    one.end_handler(run());
    intake.release_stale(now);
    EXPECT_TRUE(slot.is_taken);
    intake.release_stale(now + 1s);
    EXPECT_FALSE(slot.is_taken);
}

TEST_F(IntakeTest, gives_a_suspect_a_head_start_that_grows_until_it_runs_alone) {
    start(25);
    for (const auto& [attempt, time] : {std::pair(3, 1s), {4, 4s}, {7, 256s}, {8, 0s}, {24, 0s}}) {
        claim({{attempt, true}});
        const auto task = run();
        intake.release_stale(now + (time > 0s ? time : 100h) - 1ms);
        EXPECT_TRUE(slot.is_taken) << attempt;
        intake.release_stale(now + time);
        EXPECT_EQ(slot.is_taken, time == 0s) << attempt;
        finish(task);
    }
}

TEST_F(IntakeTest, starts_no_suspect_while_a_claim_of_another_queue_may_return_one) {
    start(25);
    WorkerBudget other_budget{1};
    test::DrivenIntake other{now, other_budget, {}, {.suspect_slot = &slot}};
    const auto early = other.begin_claim();
    claim({{3, true}});
    EXPECT_FALSE(one.can_start());
    EXPECT_LE(intake.next_start(), now + 1s) << "that claim may hang";
    other.deliver(early, {{3, true}}, true);
    EXPECT_FALSE(one.can_start());
    EXPECT_EQ(other.perform_releases(), 1U);
    EXPECT_TRUE(one.can_start());
}

TEST_F(IntakeTest, new_restrictions_release_waiting_jobs_only_if_their_version_differs) {
    start(25);
    claim({{}, {}});
    intake.restrict({.settles_at_once = true});
    EXPECT_EQ(one.perform_releases(), 0U);
    intake.restrict({.version = 1});
    EXPECT_EQ(one.perform_releases(), 2U);
}

TEST_F(IntakeTest, a_prefetched_job_is_released_instead_of_starting_late) {
    start(25);
    intake.restrict({.max_wait = 50ms});
    claim({{}, {}, {}});
    now += 500ms; // the first two were claimed for free workers, and have no deadline
    const auto first = run(), second = run();
    finish(first);
    EXPECT_EQ(one.perform_releases(), 1U);
}

TEST_F(IntakeTest, a_pause_releases_waiting_jobs_and_those_of_a_claim_in_progress) {
    start(25);
    claim({{}, {}});
    intake.restrict({.open = false});
    EXPECT_EQ(one.perform_releases(), 2U);
    EXPECT_EQ(one.rules.claim_due(now), runtime::never);
    intake.restrict({});
    const auto request = one.begin_claim();
    intake.restrict({.open = false});
    one.deliver(request, 1);
    EXPECT_EQ(one.perform_releases(), 1U);
}

TEST_F(IntakeTest, holds_no_job_for_a_missing_worker) {
    start(10);
    EXPECT_GT(claim({{}, {}, {}}).limit, 2U);
    budget.limit_workers(1);
    EXPECT_EQ(one.perform_releases(), 2U);
    const auto task = run();
    EXPECT_TRUE(one.waits());
    finish(task);
    EXPECT_EQ(claim({{}}).limit, 1U);
}

}} // namespace rowq::detail::consume
