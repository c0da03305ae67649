// When a subscription asks for a round, and for how many jobs.
#include "support/intakes.hpp"

#include <gtest/gtest.h>

namespace rowq::detail::consume { namespace {

using namespace std::chrono_literals;

// Eight workers, whose jobs take 200 ms.
class Rounds : public testing::Test {
protected:
    Rounds() { one.run_time = 200ms; }

    void start_all() {
        while (one.can_start()) running.push_back(one.start());
    }
    void finish_one() {
        one.finish(running.front());
        running.pop_front();
        start_all();
    }
    void pause_notifications() {
        one.intake.pacer.set_notifications(QueuePacer::Notifications::are_paused);
    }

    runtime::Time now{1h};
    WorkerBudget budget{8};
    test::DrivenIntake one{now, budget, {.workers = 8}};
    const RoundRules& rules = one.rules;
    std::deque<JobList> running;
};

TEST_F(Rounds, ask_for_the_free_workers_after_one_full_claim) {
    EXPECT_EQ(one.fill(), 8U);
    start_all();
    EXPECT_TRUE(one.waits());
    finish_one();
    EXPECT_EQ(one.begin_claim().limit, 1U);
}

TEST_F(Rounds, wait_for_most_workers_or_the_next_poll_under_steady_traffic) {
    pause_notifications();
    one.fill();
    start_all();
    for (int i = 0; i < 5; ++i) finish_one();
    EXPECT_FALSE(one.wants_claim());
    EXPECT_EQ(rules.claim_size(now), 5U) << "for a round that starts anyway";
    EXPECT_EQ(one.intake.pacer.next_poll(now).value().wait, tuning::pace);
    finish_one();
    EXPECT_EQ(one.begin_claim().limit, 6U);
}

TEST_F(Rounds, do_not_leave_short_jobs_to_the_next_poll_beside_long_ones) {
    one.run_time = 5ms;
    pause_notifications();
    one.fill();
    start_all();
    finish_one();
    EXPECT_TRUE(one.wants_claim());
}

TEST_F(Rounds, claim_one_pace_of_a_backlog_when_a_quarter_is_left) {
    one.fill();
    start_all();
    for (int i = 0; i < 5; ++i) finish_one();
    one.fill();
    start_all();
    EXPECT_EQ(one.fill(), 11U);
    for (int i = 0; i < 9; ++i) {
        EXPECT_FALSE(one.wants_claim()) << i;
        finish_one();
    }
    EXPECT_EQ(one.begin_claim().limit, 9U);
}

TEST_F(Rounds, prefetch_nothing_if_jobs_are_slow) {
    one.run_time = 1min;
    for (int i = 0; i < 20; ++i) {
        EXPECT_EQ(one.fill(), i == 0 ? 8U : 1U);
        start_all();
        finish_one();
    }
}

TEST_F(Rounds, stop_prefetching_when_jobs_have_waited_a_second_until_one_ends) {
    one.open_prefetch();
    start_all();
    now += 1'001ms;
    one.intake.release_stale(now);
    EXPECT_GT(one.perform_releases(), 0U);
    EXPECT_FALSE(one.wants_claim());
    finish_one();
    EXPECT_GT(one.begin_claim().limit, 1U);
}

TEST_F(Rounds, prefetch_at_most_1000_jobs_and_16_megabytes) {
    one.run_time = 1ns;
    for (int i = 0; i < 5'000; ++i) one.wants_claim() ? void(one.fill()) : one.finish(one.start());
    EXPECT_EQ(rules.prefetch(), 1'000U);
    EXPECT_EQ(one.intake.begin_claim(1, 0, now).max_bytes, 16U << 20U);
    one.intake.recent.record_claim(8, 8U << 20U);
    EXPECT_EQ(rules.prefetch(), 16U);
}

TEST_F(Rounds, prefetch_two_jobs_for_each_other_worker_under_a_gate) {
    one.run_time = 10ms;
    one.intake.restrict({.prefetch = admission::Restrictions::Prefetch::minimal});
    one.open_prefetch();
    EXPECT_EQ(rules.prefetch(), 14U);
}

TEST_F(Rounds, prefetch_only_jobs_that_start_at_once_under_a_reached_limit) {
    one.run_time = 1ms;
    one.open_prefetch();
    one.intake.restrict({.prefetch = admission::Restrictions::Prefetch::brief});
    EXPECT_EQ(rules.prefetch(), 16U);
}

TEST_F(Rounds, of_a_pool_take_long_turns_only_if_all_its_jobs_are_brief) {
    one.run_time = 20us;
    test::DrivenIntake other{now, budget, {.workers = 8}};
    const auto jobs_and_largest_claim = [&](std::chrono::microseconds run_time) {
        other.run_time = run_time;
        std::size_t own = 0, all = 0, largest = 0;
        while (all < 100'000) {
            for (auto* member : {&one, &other}) {
                const std::size_t jobs = member->wants_claim() ? member->fill() : 0;
                if (member->can_start()) member->finish(member->start());
                all += jobs;
                if (member == &one) own += jobs, largest = std::max(largest, jobs);
            }
        }
        return std::pair(static_cast<double>(own), largest);
    };
    const auto beside_slow_jobs = jobs_and_largest_claim(100ms);
    EXPECT_NEAR(beside_slow_jobs.first, 50'000, 1'000);
    EXPECT_LE(beside_slow_jobs.second, 24U);
    const auto beside_brief_jobs = jobs_and_largest_claim(40us);
    EXPECT_NEAR(beside_brief_jobs.first, 50'000, 1'000);
    EXPECT_GT(beside_brief_jobs.second, 200U);
}

TEST_F(Rounds, let_an_ack_wait_only_if_another_round_is_likely) {
    one.deliver(one.begin_claim(), 1);
    EXPECT_EQ(rules.acks_due(0, now, now), runtime::never);
    EXPECT_EQ(rules.acks_due(1, now, now), now);
    pause_notifications();
    EXPECT_EQ(rules.acks_due(1, now, now + 1ms), now + 250ms);
    EXPECT_EQ(rules.acks_due(200, now, now), now);
}

TEST_F(Rounds, let_no_ack_wait_under_a_reached_limit_or_in_a_stop) {
    one.open_prefetch();
    EXPECT_EQ(rules.acks_due(1, now, now), now + 250ms);
    one.intake.restrict({.settles_at_once = true});
    EXPECT_EQ(rules.acks_due(1, now, now), now);
    one.intake.restrict({});
    one.intake.stop();
    EXPECT_EQ(rules.acks_due(1, now, now), now);
}

TEST(RecentJobsTest, estimate_the_run_time_from_the_first_job) {
    Durations runs;
    EXPECT_EQ(runs.fit_into(100ms, 4), 0U);
    runs.record(1ms);
    EXPECT_EQ(runs.fit_into(100ms, 4), 400U);
    for (int i = 0; i < 200; ++i) runs.record(1min);
    EXPECT_EQ(runs.fit_into(100ms, 4), 0U);
}

TEST(RecentJobsTest, limit_the_bytes_of_a_claim) {
    RecentJobs recent;
    const auto max_claim = [&] { return recent.max_claim(64U << 20U); };
    EXPECT_EQ(max_claim(), 16U) << "of unknown size";
    recent.record_claim(8, 8U << 20U);
    EXPECT_EQ(max_claim(), 32U);
    recent.record_claim(32, 32U << 20U);
    recent.record_claim(64, 64U << 20U);
    EXPECT_EQ(max_claim(), 64U);
    recent.record_claim(1, 100U << 20U);
    EXPECT_EQ(max_claim(), 1U);
    for (int i = 0; i < 30; ++i) recent.record_claim(max_claim(), 100 * max_claim());
    EXPECT_GE(max_claim(), 500U) << "large rows are forgotten in time";
}

}} // namespace rowq::detail::consume
