// Tests when PollPacer allows the next claim, using simulated time.
#include "core/engine/consume/poll_pacer.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <vector>

namespace rowq::detail::consume { namespace {

using namespace std::chrono_literals;

const PollPacer::Time start{1'000s};

bool may_claim(const PollPacer& pacer, PollPacer::Time now, std::size_t pending) {
    return pacer.next_claim(pending) <= now;
}

std::chrono::milliseconds time_to_poll(const PollPacer& pacer, PollPacer::Time now = start) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(
        pacer.next_poll().value().due - now);
}

TEST(PollPacer, StartsWithOneClaimAndDoublesThemWithEachFullOneUpToTheLimit) {
    PollPacer pacer(1s, 3);
    for (const std::size_t most : {1U, 2U, 3U, 3U}) {
        EXPECT_TRUE(may_claim(pacer, start, most - 1));
        EXPECT_FALSE(may_claim(pacer, start, most));
        pacer.claim_was_full();
    }
}

TEST(PollPacer, AWakeUpAllowsOneClaim) {
    PollPacer pacer(1h, 8);
    for (int i = 0; i < 5; ++i) pacer.claim_was_full();
    pacer.claim_was_short(start, pacer.epoch(), 0);
    pacer.wake();
    EXPECT_TRUE(may_claim(pacer, start, 0));
    EXPECT_FALSE(may_claim(pacer, start, 1));
}

TEST(PollPacer, AShortClaimWaitsForThePollIntervalLessUpToAQuarter) {
    for (const double jitter : {0.0, 0.5, 0.999}) {
        PollPacer pacer(1s, 3);
        pacer.claim_was_short(start, pacer.epoch(), jitter);
        EXPECT_FALSE(may_claim(pacer, start + 1h, 0));
        EXPECT_GE(time_to_poll(pacer), 750ms) << jitter;
        EXPECT_LE(time_to_poll(pacer), 1s) << jitter;
    }
    PollPacer early(1s, 1), late(1s, 1);
    early.claim_was_short(start, early.epoch(), 0.9);
    late.claim_was_short(start, late.epoch(), 0.1);
    EXPECT_LT(time_to_poll(early), time_to_poll(late));
}

using Waits = std::vector<std::chrono::milliseconds>;

// Returns the delays after successive empty claims, until they reach the poll interval.
Waits waits(PollPacer& pacer, std::chrono::milliseconds interval) {
    Waits result;
    do {
        pacer.claim_now();
        pacer.claim_was_short(start, pacer.epoch(), 0);
        result.push_back(time_to_poll(pacer));
    } while (result.back() < interval);
    return result;
}

TEST(PollPacer, PollsAgainSoonAfterAnEmptyWakeUp) {
    PollPacer pacer(1s, 1);
    pacer.wake();
    pacer.expect_clock_skew();
    EXPECT_EQ(waits(pacer, 1s), (Waits{25ms, 50ms, 100ms, 200ms, 400ms, 800ms, 1s}));
    pacer.wake();
    pacer.expect_clock_skew();
    pacer.found_jobs(1s);
    EXPECT_EQ(waits(pacer, 1s), Waits{1s});
}

TEST(PollPacer, WithoutNotificationsSpeedsUpAfterFindingOldJobs) {
    PollPacer pacer(2s, 1);
    pacer.poll_at_pace();
    EXPECT_EQ(waits(pacer, 2s), Waits{2s}) << "nothing was found yet";
    pacer.found_jobs(1s);
    EXPECT_EQ(waits(pacer, 2s), (Waits{80ms, 160ms, 320ms, 640ms, 1'280ms, 2s}));
    pacer.found_jobs(std::nullopt);
    pacer.claim_was_full();
    EXPECT_EQ(waits(pacer, 2s).front(), 80ms) << "the claim at once after a full one";
}

TEST(PollPacer, WithoutNotificationsSlowsDownWhileOthersKeepTheJobsYoung) {
    PollPacer pacer(1s, 1);
    pacer.poll_at_pace();
    pacer.found_jobs(1h);
    pacer.found_jobs(1ms); // the oldest job since the last poll counts
    pacer.claim_was_short(start, pacer.epoch(), 0);
    for (const auto expected : {80ms, 160ms, 320ms, 640ms, 1'000ms, 1'000ms}) {
        pacer.claim_now();
        pacer.found_jobs(1ms);
        pacer.claim_was_short(start, pacer.epoch(), 0);
        EXPECT_EQ(time_to_poll(pacer), expected);
    }
}

TEST(PollPacer, WaitsAtLeast25MillisecondsUnlessTheIntervalIsShorter) {
    PollPacer often(80ms, 1), all_the_time(5ms, 1);
    for (auto* pacer : {&often, &all_the_time}) {
        pacer->poll_at_pace();
        pacer->found_jobs(1h);
    }
    EXPECT_EQ(waits(often, 80ms), (Waits{25ms, 50ms, 80ms}));
    EXPECT_EQ(waits(all_the_time, 5ms), Waits{5ms});
}

TEST(PollPacer, PollsAQuietQueueFiveTimesASecondDuringAPauseOfNotifications) {
    PollPacer pacer(1h, 1);
    pacer.stand_in_for_notifications();
    EXPECT_EQ(waits(pacer, 200ms), (Waits{80ms, 160ms, 200ms}));
    EXPECT_EQ(waits(pacer, 200ms), Waits{200ms});
}

TEST(PollPacer, NeedsNoPollBeforeAClaimThatIsDueAnyway) {
    PollPacer pacer(1s, 1);
    pacer.claim_was_short(start, pacer.epoch(), 0);
    pacer.claim_by(start + 1'500ms);
    EXPECT_EQ(time_to_poll(pacer), 1s);
    pacer.poll_found_nothing(start + 1s, pacer.epoch(), 0);
    EXPECT_FALSE(pacer.next_poll());
    EXPECT_EQ(pacer.next_claim(), start + 1'500ms);
}

TEST(PollPacer, UsesThePollIntervalWhenNotificationsWork) {
    PollPacer pacer(1'600ms, 1);
    pacer.found_jobs(1s);
    EXPECT_EQ(waits(pacer, 1'600ms), Waits{1'600ms});
}

TEST(PollPacer, AllowsOneClaimAtATimeWhenIdle) {
    PollPacer pacer(1s, 3);
    pacer.claim_was_short(start, pacer.epoch(), 0);
    pacer.claim_now();
    EXPECT_TRUE(may_claim(pacer, start + 2s, 0));
    EXPECT_FALSE(may_claim(pacer, start + 2s, 1));
}

TEST(PollPacer, AFullClaimAllowsConcurrentClaims) {
    PollPacer pacer(1h, 2);
    pacer.claim_was_short(start, pacer.epoch(), 0);
    pacer.claim_was_full();
    EXPECT_TRUE(may_claim(pacer, start, 1));
}

TEST(PollPacer, RefusedSettlementsPauseLongerUntilOneIsAccepted) {
    PollPacer pacer(1h, 2);
    pacer.pause(start, 0);
    pacer.pause(start, 0); // another worker hits the same failure
    pacer.claim_was_full();
    pacer.wake();
    EXPECT_FALSE(may_claim(pacer, start + 99ms, 0));
    EXPECT_EQ(pacer.next_claim(), start + 100ms);
    EXPECT_TRUE(may_claim(pacer, start + 100ms, 1));
    pacer.pause(start + 1s, 0);
    EXPECT_FALSE(may_claim(pacer, start + 1'199ms, 0));
    for (auto time = start + 10s; time < start + 200s; time += 10s) pacer.pause(time, 0);
    EXPECT_FALSE(may_claim(pacer, start + 194'999ms, 0));
    EXPECT_TRUE(may_claim(pacer, start + 195s, 0));
    pacer.reset_pause_backoff();
    pacer.pause(start + 300s, 0);
    EXPECT_TRUE(may_claim(pacer, start + 300s + 100ms, 0));
}

TEST(PollPacer, ConflictBackoffStaysShortWhileSettlementsSucceed) {
    PollPacer pacer(1h, 2);
    for (auto time = start; time < start + 1s; time += 100ms) {
        pacer.pause(time, 0, PollPacer::conflict_backoff);
        EXPECT_FALSE(may_claim(pacer, time + 24ms, 0));
        EXPECT_TRUE(may_claim(pacer, time + 25ms, 0));
        pacer.reset_pause_backoff();
    }
}

TEST(PollPacer, AWakeUpEndsTheWait) {
    PollPacer pacer(1h, 1);
    pacer.claim_was_short(start, pacer.epoch(), 0);
    EXPECT_FALSE(may_claim(pacer, start, 0));
    pacer.wake();
    EXPECT_TRUE(may_claim(pacer, start, 0));
}

TEST(PollPacer, AWakeUpDuringAClaimIsRemembered) {
    PollPacer pacer(1h, 1);
    const auto epoch = pacer.epoch();
    pacer.wake();
    pacer.claim_was_short(start, epoch, 0);
    EXPECT_TRUE(may_claim(pacer, start, 0))
        << "the row that woke us may have come after the claim looked";
    pacer.claim_was_short(start, pacer.epoch(), 0);
    EXPECT_FALSE(may_claim(pacer, start, 0)) << "but once only";
}

TEST(PollPacer, FailuresBackOffFrom100MillisecondsTo3Seconds) {
    PollPacer pacer(1h, 4);
    auto last = 0ms;
    auto now = start;
    for (int i = 0; i < 100; ++i, now += last) {
        pacer.claim_failed(now, 0);
        EXPECT_GE(time_to_poll(pacer, now), std::max(last, 100ms));
        last = time_to_poll(pacer, now);
    }
    EXPECT_EQ(last, 3s);
    pacer.claim_failed(now, 0.999);
    EXPECT_GE(time_to_poll(pacer, now), 1500ms);
}

TEST(PollPacer, AWakeUpDoesNotCutABackOffShortAndSuccessEndsIt) {
    PollPacer pacer(1h, 4);
    pacer.claim_failed(start, 0);
    pacer.wake();
    EXPECT_FALSE(may_claim(pacer, start + 1h, 0));
    pacer.poll_found_jobs();
    EXPECT_FALSE(may_claim(pacer, start + 99ms, 0));
    EXPECT_TRUE(may_claim(pacer, start + 100ms, 0));
    EXPECT_FALSE(may_claim(pacer, start + 100ms, 1));
    pacer.claim_was_full();
    pacer.claim_failed(start, 0);
    EXPECT_EQ(time_to_poll(pacer), 100ms) << "counted anew";
}

TEST(PollPacer, ClaimsThatFailTogetherCountAsOneFailure) {
    PollPacer pacer(1h, 8);
    for (int i = 0; i < 8; ++i) pacer.claim_failed(start, 0);
    EXPECT_EQ(time_to_poll(pacer), 100ms);
    pacer.claim_failed(start + 100ms, 0);
    EXPECT_EQ(time_to_poll(pacer), 300ms);
}

}} // namespace rowq::detail::consume
