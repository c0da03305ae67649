// Tests how many jobs a subscription prefetches.
#include "core/engine/consume/prefetch_window.hpp"

#include <gtest/gtest.h>

namespace rowq::detail::consume { namespace {

using namespace std::chrono_literals;

void claim(PrefetchWindow& ahead, int times) {
    for (int i = 0; i < times; ++i) ahead.record_claim(10, 1'000);
}

TEST(PrefetchWindowTest, IsZeroUntilAHandlerHasFinished) {
    PrefetchWindow ahead(4);
    claim(ahead, 20);
    EXPECT_EQ(ahead.size(), 0U);
}

TEST(PrefetchWindowTest, Covers100MillisecondsOfWork) {
    PrefetchWindow ahead(4);
    claim(ahead, 20);
    for (int i = 0; i < 200; ++i) ahead.record_run(10ms);
    EXPECT_GE(ahead.size(), 36U);
    EXPECT_LE(ahead.size(), 40U);
    for (int i = 0; i < 200; ++i) ahead.record_run(1min);
    EXPECT_EQ(ahead.size(), 0U);
}

TEST(PrefetchWindowTest, IsMinimalIfItOnlyHidesTheTimeOfAClaim) {
    PrefetchWindow ahead(11), alone(1);
    for (auto* window : {&ahead, &alone}) {
        claim(*window, 20);
        window->record_run(10ms);
        for (int i = 0; i < 200; ++i) window->record_claim_time(4'100us);
    }
    EXPECT_EQ(ahead.minimal_size(1s), 10U);
    EXPECT_EQ(ahead.minimal_size(5ms), 5U);
    EXPECT_EQ(alone.minimal_size(1s), 0U);
}

TEST(PrefetchWindowTest, EstimatesHandlerTimeFromTheFirstJob) {
    PrefetchWindow ahead(4);
    claim(ahead, 20);
    ahead.record_run(1ms);
    EXPECT_EQ(ahead.size(), 400U);
}

TEST(PrefetchWindowTest, GrowsFourfoldWithEachClaimUpToItsBound) {
    PrefetchWindow ahead(4);
    for (int i = 0; i < 200; ++i) ahead.record_run(1ns);
    EXPECT_EQ(ahead.size(), 0U);
    claim(ahead, 1);
    EXPECT_EQ(ahead.size(), 16U);
    claim(ahead, 2);
    EXPECT_EQ(ahead.size(), 256U);
    claim(ahead, 20);
    EXPECT_EQ(ahead.size(), PrefetchWindow::max_jobs);
    ahead.reset();
    EXPECT_EQ(ahead.size(), 0U);
}

TEST(PrefetchWindowTest, LimitsPrefetchedBytes) {
    PrefetchWindow ahead(4);
    for (int i = 0; i < 200; ++i) ahead.record_run(1ns);
    for (int i = 0; i < 20; ++i) ahead.record_claim(8, 8U << 20U);
    EXPECT_EQ(ahead.size(), 16U);
    claim(ahead, 20);
    EXPECT_EQ(ahead.size(), PrefetchWindow::max_jobs) << "large rows are forgotten in time";
}

TEST(PrefetchWindowTest, LimitsBytesPerClaim) {
    PrefetchWindow ahead(500);
    EXPECT_EQ(ahead.max_claim(), 16U) << "of unknown size";
    ahead.record_claim(8, 8U << 20U);
    EXPECT_EQ(ahead.max_claim(), 32U);
    ahead.record_claim(32, 32U << 20U);
    ahead.record_claim(64, 64U << 20U);
    EXPECT_EQ(ahead.max_claim(), 64U);
    ahead.record_claim(1, 100U << 20U);
    EXPECT_EQ(ahead.max_claim(), 1U);
    for (int i = 0; i < 30; ++i) ahead.record_claim(ahead.max_claim(), 100 * ahead.max_claim());
    EXPECT_GE(ahead.max_claim(), 500U) << "large rows are forgotten in time";
}

}} // namespace rowq::detail::consume
