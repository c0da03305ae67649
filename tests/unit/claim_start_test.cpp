// Tests where ClaimCursor starts each claim, using simulated time.
#include "claim/claim_cursor.hpp"

#include <gtest/gtest.h>

namespace rowq::detail::claim { namespace {

using namespace std::chrono_literals;

const ClaimCursor::Time begun{1'000s};

Position row(std::int64_t id) { return {std::int64_t{0}, std::string("2020"), Id{id}}; }

// Returns the id after which a claim starts, or 0 for the head of the queue.
std::int64_t behind(const ClaimCursor::Start& start) {
    return start.behind ? std::get<std::int64_t>(start.behind->id) : 0;
}

// Returns a cursor on a long queue whose latest scan from the head found row `id`.
ClaimCursor after_finding(std::int64_t id, std::chrono::milliseconds took = 0ms) {
    ClaimCursor starts;
    for (int i = 0; i < ClaimCursor::few; ++i) starts.found(starts.begin(begun), row(1), begun);
    starts.found(starts.begin(begun), row(id), begun + took);
    return starts;
}

TEST(ClaimCursor, StartsAtTheHeadThenResumesAfterTheLastRow) {
    ClaimCursor starts;
    for (int i = 0; i <= ClaimCursor::few; ++i) {
        const auto start = starts.begin(begun);
        EXPECT_EQ(behind(start), 0);
        starts.found(start, row(7), begun);
    }
    const auto next = starts.begin(begun);
    EXPECT_EQ(behind(next), 7);
    starts.found(next, row(8), begun);
    EXPECT_EQ(behind(starts.begin(begun)), 8);
}

TEST(ClaimCursor, RescansTheHeadOncePerInterval) {
    auto starts = after_finding(7);
    EXPECT_EQ(behind(starts.begin(begun + ClaimCursor::interval - 1us)), 7);
    const auto look = starts.begin(begun + ClaimCursor::interval);
    EXPECT_EQ(behind(look), 0);
    EXPECT_EQ(behind(starts.begin(begun + 10s)), 7) << "the others go on meanwhile";
    starts.found(look, row(3), begun + 10s);
    EXPECT_EQ(behind(starts.begin(begun + 10s)), 3);
}

TEST(ClaimCursor, AFreedRowTriggersAHeadScan) {
    auto starts = after_finding(7);
    starts.freed();
    const auto look = starts.begin(begun);
    EXPECT_EQ(behind(look), 0);
    EXPECT_EQ(behind(starts.begin(begun)), 7);
    starts.freed();
    starts.found(look, row(3), begun);
    EXPECT_EQ(behind(starts.begin(begun)), 0) << "it came free when that look had passed";
}

TEST(ClaimCursor, AnEmptyClaimResetsTheCursor) {
    auto starts = after_finding(7);
    starts.ended(starts.begin(begun), begun);
    const auto first = starts.begin(begun);
    EXPECT_EQ(behind(first), 0);
    EXPECT_EQ(behind(starts.begin(begun)), 0);
    starts.found(first, row(9), begun);
    EXPECT_EQ(behind(starts.begin(begun)), 0);
}

TEST(ClaimCursor, StaleClaimsDoNotOverrideAHeadScan) {
    auto starts = after_finding(7);
    const auto slow = starts.begin(begun), empty = starts.begin(begun);
    starts.freed();
    const auto look = starts.begin(begun);
    const auto beside = starts.begin(begun);
    starts.found(look, row(3), begun);
    starts.found(slow, row(8), begun);
    EXPECT_EQ(behind(starts.begin(begun)), 3);
    starts.found(beside, row(9), begun);
    EXPECT_EQ(behind(starts.begin(begun)), 3);
    starts.ended(empty, begun);
    EXPECT_EQ(behind(starts.begin(begun)), 3);
}

TEST(ClaimCursor, ASlowHeadScanDelaysTheNextOne) {
    auto starts = after_finding(7, 50ms);
    EXPECT_EQ(behind(starts.begin(begun + 249ms)), 7);
    EXPECT_EQ(behind(starts.begin(begun + 250ms)), 0);
    starts = after_finding(7, 50ms);
    starts.freed();
    EXPECT_EQ(behind(starts.begin(begun + 50ms)), 0) << "it is worth one that is not that long";
    starts = after_finding(7, 200ms);
    starts.freed();
    EXPECT_EQ(behind(starts.begin(begun + 999ms)), 7);
    EXPECT_EQ(behind(starts.begin(begun + 1s)), 0);
}

}} // namespace rowq::detail::claim
