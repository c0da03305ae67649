// The rules that release a unique key's follower and free the key.
#include "control/key_record.hpp"

#include <gtest/gtest.h>

namespace rowq::detail::control { namespace {

using namespace std::chrono_literals;

class KeyReview : public testing::Test {
protected:
    const Timestamp now{1'000'000s};
    const TwinRef first{Id(1), 11}, second{Id(2), 22};
    KeyState state{
        .record = {.job = first, .next = second, .next_due = now - 5s, .held_until = now + 50s},
        .job = {Twin::Phase::running},
        .next = {Twin::Phase::waiting, now + 50s}};
};

TEST_F(KeyReview, renews_the_hold_when_half_of_it_has_passed) {
    EXPECT_EQ(review_key(state, now).record, state.record);
    const auto update = review_key(state, now + 30s);
    EXPECT_EQ(update.follower_due, now + 90s);
    EXPECT_EQ(update.record.value().held_until, now + 90s);
    EXPECT_FALSE(review_key(state, now + 50s).follower_due) << "it may be running";
}

TEST_F(KeyReview, holds_the_follower_while_the_twin_backs_off) {
    state.job.phase = Twin::Phase::waiting;
    EXPECT_EQ(review_key(state, now).record, state.record);
}

TEST_F(KeyReview, releases_the_follower_at_its_own_due_time) {
    for (const auto phase : {Twin::Phase::gone, Twin::Phase::dead}) {
        state.job.phase = phase;
        const auto update = review_key(state, now);
        EXPECT_EQ(update.follower_due, now - 5s);
        EXPECT_EQ(update.record.value().job, second);
        EXPECT_FALSE(update.record.value().next);
    }
}

TEST_F(KeyReview, keeps_a_due_time_that_someone_else_has_set) {
    state.next.due_at = now + 10s;
    EXPECT_FALSE(review_key(state, now + 30s).follower_due);
    state.job.phase = Twin::Phase::gone;
    EXPECT_FALSE(review_key(state, now).follower_due);
}

TEST_F(KeyReview, forgets_a_cancelled_follower) {
    state.next.phase = Twin::Phase::dead;
    const auto update = review_key(state, now);
    EXPECT_EQ(update.record.value().job, first);
    EXPECT_FALSE(update.record.value().next || update.follower_due);
}

TEST_F(KeyReview, deletes_a_key_after_its_job_and_its_window) {
    state.record.next.reset();
    for (const auto phase : {Twin::Phase::waiting, Twin::Phase::running, Twin::Phase::dead}) {
        state.job.phase = phase;
        EXPECT_GT(review_key(state, now).record.value().check_at, now);
    }
    state.job.phase = Twin::Phase::gone;
    state.record.window_end = now + 1h;
    EXPECT_EQ(review_key(state, now).record.value().check_at, now + 1h);
    EXPECT_FALSE(review_key(state, now + 1h).record);
}

TEST(KeyFingerprints, ignore_a_half_that_one_side_lacks) {
    EXPECT_TRUE(fingerprints_match(0x1'0000'0002, 0x2));
    EXPECT_TRUE(fingerprints_match(0x1'0000'0002, 0));
    EXPECT_FALSE(fingerprints_match(0x1'0000'0002, 0x3));
    EXPECT_FALSE(fingerprints_match(0x1'0000'0002, 0x3'0000'0002));
}

}} // namespace rowq::detail::control
