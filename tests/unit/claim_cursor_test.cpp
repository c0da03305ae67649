// Tests where ClaimCursor starts each claim, using simulated time.
#include "claim/claim_cursor.hpp"

#include <gtest/gtest.h>

namespace rowq::detail::claim { namespace {

using namespace std::chrono_literals;

const ClaimCursor::Time begun{1'000s};

Position row(std::int64_t id) { return {std::int64_t{0}, std::string("2020"), Id{id}}; }

// Returns the id after which a claim starts, or 0 for the head of the queue.
std::int64_t after(const ClaimCursor::Start& start) {
    return start.after ? std::get<std::int64_t>(start.after->id) : 0;
}

// Returns a cursor on a long queue whose latest scan from the head found row `id`.
ClaimCursor after_finding(std::int64_t id, std::chrono::milliseconds took = 0ms) {
    ClaimCursor cursor;
    for (int i = 0; i < ClaimCursor::min_streak; ++i)
        cursor.found(cursor.begin(begun), row(1), begun);
    cursor.found(cursor.begin(begun), row(id), begun + took);
    return cursor;
}

TEST(ClaimCursor, StartsAtTheHeadThenResumesAfterTheLastRow) {
    ClaimCursor cursor;
    for (int i = 0; i <= ClaimCursor::min_streak; ++i) {
        const auto start = cursor.begin(begun);
        EXPECT_EQ(after(start), 0);
        cursor.found(start, row(7), begun);
    }
    const auto next = cursor.begin(begun);
    EXPECT_EQ(after(next), 7);
    cursor.found(next, row(8), begun);
    EXPECT_EQ(after(cursor.begin(begun)), 8);
}

TEST(ClaimCursor, FollowsArrivalsWhileScansFromTheHeadAreSlow) {
    ClaimCursor cursor;
    auto now = begun;
    int head_scans = 0;
    std::optional<ClaimCursor::Time> rescan_at;
    for (int id = 1; id <= 900; ++id) {
        cursor.request_rescan();
        const auto start = cursor.begin(now);
        head_scans += start.after ? 0 : 1;
        now += start.after ? 20ms : 1s;
        rescan_at = cursor.caught_up(start, row(id), now);
        ASSERT_EQ(rescan_at.has_value(), start.after.has_value());
    }
    EXPECT_EQ(head_scans, 4 + 4) << "four at first, then one per 4 s of arrivals";

    EXPECT_EQ(rescan_at, now + ClaimCursor::interval);
    EXPECT_EQ(cursor.caught_up(cursor.begin(now), {}, now + 1ms), rescan_at);
    EXPECT_FALSE(cursor.caught_up(cursor.begin(*rescan_at), {}, *rescan_at));
    EXPECT_EQ(after(cursor.begin(*rescan_at)), 0) << "arrivals have paused";
}

TEST(ClaimCursor, RescansTheHeadOncePerInterval) {
    auto cursor = after_finding(7);
    EXPECT_EQ(after(cursor.begin(begun + ClaimCursor::interval - 1us)), 7);
    const auto rescan = cursor.begin(begun + ClaimCursor::interval);
    EXPECT_EQ(after(rescan), 0);
    EXPECT_EQ(after(cursor.begin(begun + 10s)), 7) << "the others go on meanwhile";
    cursor.found(rescan, row(3), begun + 10s);
    EXPECT_EQ(after(cursor.begin(begun + 10s)), 3);
}

TEST(ClaimCursor, AFreedRowTriggersAHeadScan) {
    auto cursor = after_finding(7);
    cursor.request_rescan();
    const auto rescan = cursor.begin(begun);
    EXPECT_EQ(after(rescan), 0);
    EXPECT_EQ(after(cursor.begin(begun)), 7);
    cursor.request_rescan();
    cursor.found(rescan, row(3), begun);
    EXPECT_EQ(after(cursor.begin(begun)), 0) << "it came free when that look had passed";
}

TEST(ClaimCursor, AnEmptyClaimResetsTheCursor) {
    auto cursor = after_finding(7);
    cursor.ended(cursor.begin(begun), begun);
    const auto first = cursor.begin(begun);
    EXPECT_EQ(after(first), 0);
    EXPECT_EQ(after(cursor.begin(begun)), 0);
    cursor.found(first, row(9), begun);
    EXPECT_EQ(after(cursor.begin(begun)), 0);
}

TEST(ClaimCursor, StaleClaimsDoNotOverrideAHeadScan) {
    auto cursor = after_finding(7);
    const auto slow = cursor.begin(begun), empty = cursor.begin(begun);
    cursor.request_rescan();
    const auto rescan = cursor.begin(begun);
    const auto beside = cursor.begin(begun);
    cursor.found(rescan, row(3), begun);
    cursor.found(slow, row(8), begun);
    EXPECT_EQ(after(cursor.begin(begun)), 3);
    cursor.found(beside, row(9), begun);
    EXPECT_EQ(after(cursor.begin(begun)), 3);
    cursor.ended(empty, begun);
    EXPECT_EQ(after(cursor.begin(begun)), 3);
}

TEST(ClaimCursor, ASlowHeadScanDelaysTheNextOne) {
    auto cursor = after_finding(7, 50ms);
    EXPECT_EQ(after(cursor.begin(begun + 249ms)), 7);
    EXPECT_EQ(after(cursor.begin(begun + 250ms)), 0);
    cursor = after_finding(7, 50ms);
    cursor.request_rescan();
    EXPECT_EQ(after(cursor.begin(begun + 50ms)), 0) << "it is worth one that is not that long";
    cursor = after_finding(7, 200ms);
    cursor.request_rescan();
    EXPECT_EQ(after(cursor.begin(begun + 999ms)), 7);
    EXPECT_EQ(after(cursor.begin(begun + 1s)), 0);
}

}} // namespace rowq::detail::claim
