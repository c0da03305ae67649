// When a subscription claims, and when its queue is polled.
#include "core/engine/consume/schedule/queue_pacer.hpp"

#include <gtest/gtest.h>

namespace rowq::detail::consume { namespace {

using namespace std::chrono_literals;

class Pacing : public testing::Test {
protected:
    using Notifications = QueuePacer::Notifications;

    void start(std::chrono::milliseconds interval, Notifications state) {
        pacer = QueuePacer(interval);
        pacer.set_notifications(state);
    }
    void claim(std::size_t jobs, bool full = false) {
        pacer.claim_began();
        pacer.claim_returned(jobs, full, pacer.epoch(), now);
    }
    [[nodiscard]] bool may_claim() const { return pacer.next_claim() <= now; }
    [[nodiscard]] QueuePacer::Duration poll_wait() const {
        return pacer.next_poll(now).value().wait;
    }

    QueuePacer::Time now{1'000s};
    QueuePacer pacer{1s};
};

TEST_F(Pacing, a_short_claim_waits_for_a_wake_up_or_a_poll) {
    EXPECT_TRUE(may_claim());
    claim(1, true);
    EXPECT_TRUE(may_claim());
    EXPECT_FALSE(pacer.next_poll(now));
    claim(1);
    EXPECT_EQ(pacer.next_claim(), runtime::never);
    EXPECT_EQ(poll_wait(), 1s);
    pacer.wake();
    EXPECT_TRUE(may_claim());
}

TEST_F(Pacing, a_wake_up_during_a_claim_is_remembered) {
    pacer.claim_began();
    pacer.wake();
    pacer.claim_returned(0, false, pacer.epoch() - 1, now);
    EXPECT_TRUE(may_claim()) << "the row that woke us may have come after the claim looked";
    claim(0);
    EXPECT_FALSE(may_claim()) << "but once only";
}

TEST_F(Pacing, a_backlog_is_more_than_twelve_jobs_from_full_claims_in_a_row) {
    claim(12, true);
    EXPECT_FALSE(pacer.has_backlog());
    claim(1, true);
    EXPECT_TRUE(pacer.has_backlog());
    claim(100);
    EXPECT_FALSE(pacer.has_backlog());
}

TEST_F(Pacing, no_poll_precedes_a_claim_that_is_due_anyway) {
    claim(0);
    pacer.claim_by(now + 1'500ms);
    EXPECT_EQ(poll_wait(), 1s);
    pacer.poll_found_nothing(now + 1s);
    EXPECT_FALSE(pacer.next_poll(now + 1s));
    EXPECT_EQ(pacer.next_claim(), now + 1'500ms);
}

TEST_F(Pacing, a_poll_that_was_answered_late_is_not_wanted_again_while_workers_are_busy) {
    claim(0);
    now += 1'100ms;
    pacer.claim_by(now);
    EXPECT_FALSE(pacer.next_poll(now));
}

TEST_F(Pacing, without_notifications_polls_keep_the_pace_for_five_intervals_after_a_job) {
    for (const auto interval : {1s, 30s}) {
        start(interval, Notifications::are_missing);
        claim(0);
        EXPECT_EQ(poll_wait(), interval);
        claim(1);
        now += 5 * interval - 1ms;
        EXPECT_EQ(poll_wait(), QueuePacer::Duration(interval) / 5);
        now += 1ms;
        EXPECT_EQ(poll_wait(), interval);
    }
}

TEST_F(Pacing, during_a_pause_of_notifications_even_a_quiet_queue_keeps_the_pace) {
    start(1h, Notifications::are_paused);
    claim(0);
    pacer.set_process_rate(1'000);
    EXPECT_EQ(poll_wait(), 220ms);
}

TEST_F(Pacing, a_busy_process_polls_for_five_jobs_at_a_time) {
    start(1s, Notifications::are_paused);
    claim(1);
    for (const auto& [rate, wait] : {std::pair(0, 220ms), {20, 220ms}, {50, 100ms}, {999, 40ms}}) {
        pacer.set_process_rate(rate);
        EXPECT_EQ(poll_wait(), wait) << rate;
    }
}

TEST_F(Pacing, a_shorter_interval_goes_before_the_pace) {
    for (const auto state : {Notifications::are_paused, Notifications::are_missing}) {
        start(5ms, state);
        claim(1);
        EXPECT_EQ(poll_wait(), 5ms);
    }
}

TEST_F(Pacing, a_failed_poll_is_repeated_after_a_second_whatever_the_interval) {
    for (const auto interval : {5ms, 3'600'000ms}) {
        start(interval, Notifications::arrive);
        claim(0);
        pacer.poll_failed();
        EXPECT_EQ(poll_wait(), 1s);
        pacer.poll_found_nothing(now);
        EXPECT_EQ(poll_wait(), interval);
    }
}

TEST_F(Pacing, failed_claims_back_off_from_100_ms_to_3_s) {
    for (int i = 0; i < 100; ++i, now = pacer.next_claim()) {
        pacer.claim_failed(ClaimFailure::error, now);
        pacer.claim_failed(ClaimFailure::error, now); // of another worker
        pacer.wake();
        const auto longest = std::min<std::chrono::milliseconds>(100ms * (1 << std::min(i, 5)), 3s);
        EXPECT_LE(pacer.next_claim() - now, longest) << i;
        EXPECT_GE(pacer.next_claim() - now, longest / 2) << i;
    }
    claim(1, true);
    pacer.claim_failed(ClaimFailure::error, now);
    EXPECT_LE(pacer.next_claim() - now, 100ms) << "counted anew";
}

TEST_F(Pacing, a_lock_or_a_failover_keeps_the_backoff_short) {
    for (const auto& [failure, longest] :
         {std::pair(ClaimFailure::table_locked, 100ms), {ClaimFailure::read_only, 800ms}}) {
        for (int i = 0; i < 20; ++i, now = pacer.next_claim()) {
            pacer.claim_failed(failure, now);
            EXPECT_LE(pacer.next_claim() - now, longest);
        }
    }
}

TEST_F(Pacing, refused_settlements_pause_claims_for_longer_until_one_is_accepted) {
    for (int i = 0; i < 20; ++i, now = pacer.next_claim()) {
        pacer.job_done(Feedback::failure, now);
        pacer.job_done(Feedback::failure, now); // of another worker
        pacer.wake();
        const auto longest = std::min<std::chrono::milliseconds>(100ms * (1 << std::min(i, 6)), 5s);
        EXPECT_LE(pacer.next_claim() - now, longest) << i;
        EXPECT_GE(pacer.next_claim() - now, longest / 2) << i;
    }
    pacer.job_done(Feedback::acked, now);
    pacer.job_done(Feedback::conflict, now);
    EXPECT_LE(pacer.next_claim() - now, 25ms);
}

}} // namespace rowq::detail::consume
