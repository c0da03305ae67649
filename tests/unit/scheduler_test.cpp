// Decisions of the scheduler about retries and poison jobs.
#include "engine/consume/scheduler.hpp"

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
        std::int64_t id = 0; // 0: a new job
    };

    // Two workers, with a prefetch window that one fast job has opened.
    void start(int max_attempts, bool has_crash_marker = true) {
        scheduler.emplace(
            SchedulerConfig{
                .workers = 2,
                .max_prefetch = 100,
                .poison = {{max_attempts}, has_crash_marker, 2min},
                .isolation = isolation},
            now);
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
            row.id = job.id != 0 ? job.id : static_cast<std::int64_t>(rows_.size());
            row.attempt = job.attempt;
            result.jobs.push_back(std::make_shared<HeldJob>(row, job.lease_expired));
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
    std::shared_ptr<SuspectIsolation> isolation = std::make_shared<SuspectIsolation>();
    std::optional<Scheduler> scheduler;

private:
    struct HeldJob final : ScheduledJob {
        using ScheduledJob::ScheduledJob;
        [[nodiscard]] bool lost() const noexcept override { return false; }
    };
    std::deque<Content> rows_;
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

TEST_F(SchedulerTest, does_not_starve_a_suspect_that_other_jobs_overtake) {
    start(3);
    for (int i = 0; i < 4; ++i) {
        claim({{2, true, 99}});
        EXPECT_EQ(perform_releases(), 1U);
        claim({{1}});
        finish(run());
    }
    claim({{2, true, 99}});
    EXPECT_EQ(perform_releases(), 0U);
}

TEST_F(SchedulerTest, never_lets_a_job_on_its_last_attempt_wait_for_a_worker) {
    start(2);
    claim({{1}, {2}, {1}, {2}, {1}});
    EXPECT_EQ(scheduler->next_action_time(now), now + 1s) << "nothing starts before the release";
    EXPECT_EQ(perform_releases(), 2U);
    EXPECT_LE(scheduler->next_action_time(now), now);
}

TEST_F(SchedulerTest, runs_a_job_with_an_expired_lease_alone) {
    start(3);
    now += 10h;
    claim({{1}, {2, true}, {1}});
    EXPECT_EQ(perform_releases(), 2U);
    for (const Claimed next : {Claimed{2, true}, Claimed{1}}) {
        const auto task = run();
        EXPECT_EQ(scheduler->next_action_time(now), now + (next.lease_expired ? 10s : 120s));
        finish(task);
        EXPECT_EQ(claim({next}).limit, 1U);
    }
    EXPECT_FALSE(scheduler->isolating(now));
}

TEST_F(SchedulerTest, runs_suspects_one_at_a_time_beside_a_long_job) {
    start(3);
    claim({{1}, {2, true}});
    perform_releases();
    run();
    now += 10s;
    EXPECT_TRUE(claim({{2, true}}).isolated);
    EXPECT_EQ(perform_releases(), 0U);
}

TEST_F(SchedulerTest, a_suspect_waits_for_the_jobs_of_other_queues_and_then_holds_them_up) {
    start(3);
    SuspectIsolation::Member other(isolation, 2min);
    other.set_busy_until(Scheduler::Time::max());
    claim({{2, true}});
    perform_releases();
    EXPECT_GT(scheduler->next_action_time(now), now);
    other.set_busy_until({});
    claim({{2, true}});
    const auto suspect = run();
    now += 1min;
    EXPECT_FALSE(other.begin_claim(now));
    other.request(now);
    EXPECT_FALSE(other.begin_claim(now));
    finish(suspect);
    claim({{1}});
    EXPECT_EQ(perform_releases(), 1U) << "the other queue's suspect runs before ordinary jobs";
    EXPECT_EQ(other.begin_claim(now), SuspectIsolation::ClaimMode::isolated);
    other.end_turn();
    other.withdraw();
    EXPECT_LE(scheduler->next_action_time(now), now);
}

TEST_F(SchedulerTest, a_running_job_delays_the_suspect_of_another_queue) {
    start(3);
    claim({{1}});
    const auto task = run();
    SuspectIsolation::Member other(isolation, 2min);
    other.request(now);
    EXPECT_FALSE(other.begin_claim(now));
    finish(task);
    EXPECT_TRUE(other.begin_claim(now));
}

TEST_F(SchedulerTest, claims_again_if_another_queue_does_not_use_its_turn) {
    start(3);
    SuspectIsolation::Member other(isolation, 2min);
    other.request(now);
    EXPECT_GT(scheduler->next_action_time(now), now);
    now += 15s;
    claim({{1}});
    EXPECT_EQ(perform_releases(), 0U);
}

TEST_F(SchedulerTest, a_late_turn_waits_for_the_jobs_that_have_started_meanwhile) {
    start(3);
    SuspectIsolation::Member other(isolation, 2min);
    claim({{2, true}});
    perform_releases();
    now += 1min;
    other.set_busy_until(Scheduler::Time::max());
    EXPECT_FALSE(claim({{2, true}}).isolated);
    EXPECT_EQ(perform_releases(), 1U);
    EXPECT_GT(scheduler->next_action_time(now), now);
}

TEST_F(SchedulerTest, isolates_a_suspect_again_after_a_long_pause) {
    start(3);
    for (int pauses = 0; pauses < 5; ++pauses, now += 5min) {
        scheduler->set_restrictions({.open = false});
        scheduler->set_restrictions({});
        claim({{2, true, 99}});
        EXPECT_EQ(perform_releases(), 1U);
        EXPECT_TRUE(scheduler->isolating(now));
    }
}

TEST_F(SchedulerTest, gives_up_isolation_only_if_a_suspect_remains_at_the_deadline) {
    start(3);
    for (const bool remains : {false, true}) {
        claim({{2, true}});
        EXPECT_EQ(perform_releases(), 1U);
        claim({{2, true}});
        const auto task = run();
        now += 2min;
        finish(task);
        claim({{2, remains}});
        finish(run());
    }
    claim({{2, true}});
    EXPECT_EQ(perform_releases(), 0U);
}

TEST_F(SchedulerTest, isolates_a_last_attempt_after_giving_up_on_other_suspects) {
    start(3);
    claim({{2, true}});
    perform_releases();
    now += 2min;
    claim({{2, true}});
    finish(run());
    claim({{3, true}});
    ASSERT_EQ(perform_releases(), 1U);
    EXPECT_TRUE(claim({{3, true}}).isolated);
}

TEST_F(SchedulerTest, runs_a_last_attempt_although_every_claim_comes_too_late) {
    start(3);
    int claims = 0;
    do {
        ASSERT_LT(claims++, 5);
        now += 1h;
        claim({{3, true, 99}});
    } while (perform_releases() > 0);
}

TEST_F(SchedulerTest, starts_only_ordinary_jobs_beside_a_long_last_attempt) {
    using enum SuspectIsolation::ClaimMode;
    start(3);
    SuspectIsolation::Member other(isolation, 2min);
    claim({{3, true}});
    perform_releases();
    claim({{3, true}});
    const auto task = run();
    EXPECT_FALSE(other.begin_claim(now));
    now += 30min;
    EXPECT_EQ(other.begin_claim(now), guarded);
    other.request(now);
    now += 20min;
    EXPECT_FALSE(other.begin_claim(now));
    finish(task);
    EXPECT_EQ(other.begin_claim(now), isolated);
}

TEST_F(SchedulerTest, keeps_isolating_while_a_limit_holds_claims_back) {
    start(3);
    claim({{2, true}});
    perform_releases();
    const auto request = std::get<Scheduler::Claim>(scheduler->next(now));
    scheduler->claim_succeeded(request, {.blocked = true, .rescan_at = now + 1s}, now);
    now += 1s;
    EXPECT_TRUE(claim({{2, true}}).isolated);
    EXPECT_EQ(perform_releases(), 0U);
}

TEST_F(SchedulerTest, runs_a_released_suspect_however_late_the_next_claim_is) {
    start(3);
    claim({{2, true}});
    perform_releases();
    now += 1h;
    claim({{2, true}});
    ASSERT_EQ(perform_releases(), 0U);
    finish(run());
    claim({{2, true}});
    EXPECT_EQ(perform_releases(), 1U) << "the next suspect is isolated again";
}

TEST_F(SchedulerTest, without_a_crash_marker_isolates_the_last_two_attempts_after_startup) {
    start(5, false);
    claim({{3}, {4}});
    EXPECT_EQ(perform_releases(), 1U);
    finish(run());
    now += 2min;
    claim({{4}, {4}});
    EXPECT_EQ(perform_releases(), 0U);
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

}} // namespace rowq::detail::consume
