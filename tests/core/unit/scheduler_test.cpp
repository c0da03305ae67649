// Decisions of the scheduler about retries and suspects.
#include "core/engine/consume/scheduler.hpp"

#include <gtest/gtest.h>

#include <deque>
#include <vector>

namespace rowq::detail::consume { namespace {

using namespace std::chrono_literals;

class SchedulerTest : public testing::Test {
protected:
    struct Claimed {
        int attempt = 1;
        bool lease_expired = false;
    };

    // Two workers, with a prefetch window that one fast job has opened.
    void start(int max_attempts) {
        max_attempts_ = max_attempts;
        scheduler.emplace(
            SchedulerConfig{.workers = 2, .max_prefetch = 100, .suspect_slot = &slot});
        claim({{}});
        const auto refill = scheduler->next(now);
        finish(std::get<Scheduler::Run>(refill).jobs);
    }
    Scheduler::Claim claim(const std::vector<Claimed>& jobs) {
        const auto request = std::get<Scheduler::Claim>(scheduler->next(now));
        deliver(request, jobs);
        return request;
    }
    void deliver(const Scheduler::Claim& request, const std::vector<Claimed>& jobs) {
        Scheduler::ClaimResult result{.full = true};
        for (const auto& job : jobs) {
            Content& row = rows_.emplace_back();
            row.id = static_cast<std::int64_t>(rows_.size());
            row.attempt = job.attempt;
            row.lease_expired = job.lease_expired;
            result.jobs.push_back(std::make_shared<HeldJob>(row, max_attempts_));
        }
        scheduler->claim_succeeded(request, std::move(result), now);
    }
    JobList run() { return std::get<Scheduler::Run>(scheduler->next(now)).jobs; }
    void finish(const JobList& task) {
        scheduler->job_settling(*task.front(), now);
        scheduler->task_finished(task, 1ms);
        scheduler->job_done(*task.front(), Scheduler::Feedback::acked, now);
    }
    std::size_t perform_releases() {
        const auto jobs = scheduler->take_releases();
        for (const auto& job : jobs) scheduler->job_done(*job, Scheduler::Feedback::none, now);
        return jobs.size();
    }

    Scheduler::Time now{1h};
    SuspectSlot slot;
    std::optional<Scheduler> scheduler;

private:
    struct HeldJob final : ScheduledJob {
        using ScheduledJob::ScheduledJob;
        [[nodiscard]] bool lost() const noexcept override { return false; }
    };
    std::deque<Content> rows_;
    int max_attempts_ = 0;
};

TEST_F(SchedulerTest, settlements_share_commits_during_a_burst) {
    start(5);
    EXPECT_FALSE(scheduler->expects_settlements());
    claim(std::vector<Claimed>(20));
    EXPECT_FALSE(scheduler->pacer().has_backlog());
    EXPECT_TRUE(scheduler->expects_settlements());
}

TEST_F(SchedulerTest, claims_again_when_a_postponed_rescan_is_due) {
    start(5);
    const auto request = std::get<Scheduler::Claim>(scheduler->next(now));
    scheduler->claim_succeeded(request, {.rescan_at = now + 10ms}, now);
    EXPECT_EQ(std::get<Scheduler::Wait>(scheduler->next(now)).until, now + 10ms);
}

TEST_F(SchedulerTest, prefetches_ordinary_retries) {
    start(5);
    EXPECT_GT(claim({{1}, {2}, {3}, {4}, {4}}).limit, 4U);
    EXPECT_EQ(perform_releases(), 0U);
    EXPECT_EQ(scheduler->jobs().ready_tasks(), 5U);
}

TEST_F(SchedulerTest, runs_a_ready_job_before_it_prefetches_again) {
    start(5);
    claim({{1}});
    EXPECT_TRUE(std::holds_alternative<Scheduler::Run>(scheduler->next(now)));
}

TEST_F(SchedulerTest, never_lets_a_job_on_its_last_attempt_wait_for_a_worker) {
    start(2);
    claim({{1}, {2}, {1}, {2}, {1}});
    EXPECT_EQ(scheduler->next_action_time(now), now + 1s) << "nothing starts before the release";
    EXPECT_EQ(perform_releases(), 2U);
    EXPECT_LE(scheduler->next_action_time(now), now);
}

TEST_F(SchedulerTest, pauses_prefetching_after_a_last_attempt) {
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

TEST_F(SchedulerTest, keeps_the_first_suspect_of_a_claim_and_all_ordinary_jobs) {
    start(5);
    claim({{4, true}, {4, true}, {3, true}, {1}});
    EXPECT_EQ(perform_releases(), 1U);
    EXPECT_TRUE(run().front()->is_suspect());
    for (int i = 0; i < 2; ++i) finish(run());
    EXPECT_TRUE(claim({{1}}).skips_suspects);
}

TEST_F(SchedulerTest, claims_waiting_suspects_one_by_one) {
    start(5);
    claim({{4, true}, {4, true}});
    perform_releases();
    finish(run());
    for (const Claimed next : {Claimed{4, true}, Claimed{1}}) {
        EXPECT_EQ(claim({next}).limit, 1U);
        finish(run());
    }
    EXPECT_GT(claim({}).limit, 1U);
}

TEST_F(SchedulerTest, frees_the_slot_of_a_suspect_that_is_released_or_being_settled) {
    start(5);
    claim({{4, true}});
    scheduler->set_restrictions({.version = 1});
    EXPECT_EQ(perform_releases(), 1U);
    EXPECT_TRUE(slot.is_free());
    claim({{4, true}});
    const auto task = run();
    EXPECT_FALSE(slot.is_free());
    scheduler->job_settling(*task.front(), now);
    EXPECT_TRUE(slot.is_free());
}

TEST_F(SchedulerTest, new_restrictions_release_waiting_jobs_only_if_their_version_differs) {
    start(25);
    claim({{}, {}});
    scheduler->set_restrictions({.settles_at_once = true});
    EXPECT_EQ(perform_releases(), 0U);
    scheduler->set_restrictions({.version = 1});
    EXPECT_EQ(perform_releases(), 2U);
}

TEST_F(SchedulerTest, a_prefetched_job_is_released_instead_of_starting_late) {
    start(25);
    scheduler->set_restrictions({.max_wait = 50ms});
    claim({{}, {}, {}});
    scheduler->set_restrictions({.prefetch = admission::Restrictions::Prefetch::none});
    now += 1s; // the first two were claimed for free workers, and have no deadline
    const auto first = run(), second = run();
    finish(first);
    EXPECT_EQ(std::get<Scheduler::Release>(scheduler->next(now)).jobs.size(), 1U);
}

TEST_F(SchedulerTest, a_pause_releases_waiting_jobs_and_those_of_a_claim_in_progress) {
    start(25);
    claim({{}, {}});
    scheduler->set_restrictions({.open = false});
    EXPECT_EQ(perform_releases(), 2U);
    EXPECT_EQ(std::get<Scheduler::Wait>(scheduler->next(now)).until, Scheduler::Time::max());
    scheduler->set_restrictions({});
    const auto request = std::get<Scheduler::Claim>(scheduler->next(now));
    scheduler->set_restrictions({.open = false});
    deliver(request, {{}});
    EXPECT_EQ(perform_releases(), 1U);
}

TEST_F(SchedulerTest, holds_no_job_for_a_missing_worker) {
    start(10);
    EXPECT_GT(claim({{}, {}, {}}).limit, 2U);
    scheduler->limit_workers(1);
    const auto surplus = std::get<Scheduler::Release>(scheduler->next(now)).jobs;
    EXPECT_EQ(surplus.size(), 2U);
    for (const auto& job : surplus) scheduler->job_done(*job, Scheduler::Feedback::none, now);
    const auto task = run();
    EXPECT_EQ(scheduler->next_action_time(now), Scheduler::Time::max());
    finish(task);
    EXPECT_EQ(claim({{}}).limit, 1U);
}

}} // namespace rowq::detail::consume
