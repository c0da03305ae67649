// In-memory backoff and attempt counts.
#include "core/engine/consume/deliver/redelivery_backoff.hpp"

#include <gtest/gtest.h>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class RedeliveryTracking : public testing::Test {
protected:
    using Tracker = detail::consume::RedeliveryBackoff;

    Tracker tracker;
    Tracker::Time now = Tracker::Time{} + 1h;
    const Id job = std::int64_t{-1};
};

TEST_F(RedeliveryTracking, delays_double_after_five_returns_and_are_reported_once) {
    for (int i = 0; i < 5; ++i) EXPECT_FALSE(tracker.record_return(job, now));
    EXPECT_FALSE(tracker.advance(now));
    for (const auto delay : {20ms, 40ms, 80ms, 160ms, 320ms, 640ms, 1000ms, 1000ms}) {
        EXPECT_EQ(tracker.record_return(job, now), delay == 20ms);
        EXPECT_TRUE(tracker.advance(now + delay - 1ns));
        EXPECT_TRUE(tracker.excludes(job));
        EXPECT_TRUE(tracker.advance(now += delay));
        EXPECT_FALSE(tracker.excludes(job));
    }
}

TEST_F(RedeliveryTracking, a_skipped_job_is_excluded_but_not_waited_for) {
    tracker.skip(job, now + 5min);
    EXPECT_EQ(tracker.exclusions().all, std::vector{job});
    EXPECT_EQ(tracker.exclusions().skipped, std::vector{job});
    EXPECT_FALSE(tracker.has_delayed());
    EXPECT_EQ(tracker.next_expiry(), now + 5min);
}

TEST_F(RedeliveryTracking, history_ends_with_the_job_or_with_time) {
    tracker.set_min_attempt(job, 3, now, 41);
    EXPECT_EQ(tracker.min_attempt(job, 42), 0) << "another job with the same id";
    tracker.forget(job);
    EXPECT_TRUE(tracker.empty());
    tracker.set_min_attempt(job, 3, now);
    static_cast<void>(tracker.advance(now + Tracker::retention));
    EXPECT_EQ(tracker.min_attempt(job), 3);
    static_cast<void>(tracker.advance(now + 2 * Tracker::retention));
    EXPECT_TRUE(tracker.empty());
}

TEST_F(RedeliveryTracking, memory_is_bounded_but_a_looping_job_is_kept) {
    const Id quiet = std::int64_t{-2};
    tracker.set_min_attempt(quiet, 3, now);
    tracker.set_min_attempt(job, 3, now);
    for (std::size_t i = 0; i < 3 * Tracker::max_jobs; ++i)
        tracker.record_return(i % 1'000 == 0 ? job : Id{static_cast<std::int64_t>(i)}, now);
    EXPECT_EQ(tracker.min_attempt(job), 3);
    EXPECT_EQ(tracker.min_attempt(quiet), 0);
}

}} // namespace rowq::test
