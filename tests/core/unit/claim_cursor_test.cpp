// Tests where ClaimCursor starts each claim, using simulated time.
#include "core/engine/claim/claim_cursor.hpp"

#include <gtest/gtest.h>

namespace rowq::detail::claim { namespace {

using namespace std::chrono_literals;

const ClaimCursor::Time begun{1'000s};

Position row(std::int64_t id) { return {std::int64_t{0}, std::string("2020"), Id{id}}; }

// Returns the id after which a claim starts, or 0 for the head of the queue.
std::int64_t after(const ClaimCursor::Start& start) {
    return start.after ? start.after->id.integer() : 0;
}

// Returns a cursor on a long queue whose latest scan from the head found row `id`.
ClaimCursor after_finding(std::int64_t id, std::chrono::milliseconds took = 0ms) {
    ClaimCursor cursor;
    for (int i = 0; i < ClaimCursor::min_streak; ++i)
        cursor.finish(cursor.begin(begun), row(1), true, begun);
    cursor.finish(cursor.begin(begun), row(id), true, begun + took);
    return cursor;
}

TEST(ClaimCursor, StartsAtTheHeadThenResumesAfterTheLastRow) {
    ClaimCursor cursor;
    for (int i = 0; i <= ClaimCursor::min_streak; ++i) {
        const auto start = cursor.begin(begun);
        EXPECT_EQ(after(start), 0);
        cursor.finish(start, row(7), true, begun);
    }
    const auto next = cursor.begin(begun);
    EXPECT_EQ(after(next), 7);
    cursor.finish(next, row(8), true, begun);
    EXPECT_EQ(after(cursor.begin(begun)), 8);
}

// Returns a cursor at row 7, whose probe took 50 ms and found the head bloated.
ClaimCursor behind_bloat() {
    ClaimCursor cursor;
    for (int i = 0; i < ClaimCursor::min_slow_scans; ++i) {
        EXPECT_EQ(cursor.next_probe(), ClaimCursor::Time::max());
        cursor.finish(cursor.begin(begun - 50ms), row(7), false, begun);
    }
    EXPECT_LE(cursor.next_probe(), begun);
    cursor.begin_probe();
    EXPECT_FALSE(cursor.finish_probe({}, true, begun - 50ms, begun));
    return cursor;
}

TEST(ClaimCursor, LeavesABloatedHeadToProbesEvenWhenIdle) {
    auto cursor = behind_bloat();
    cursor.finish(cursor.begin(begun), row(8), true, begun);
    cursor.finish(cursor.begin(begun), {}, false, begun);
    EXPECT_EQ(cursor.next_probe(), begun + 7s);
    cursor.request_rescan();
    cursor.finish(cursor.begin(begun), {}, false, begun);
    EXPECT_EQ(cursor.next_probe(), begun + 200ms) << "a wake-up has found nothing";
    EXPECT_EQ(after(cursor.begin(begun + 1h)), 8);
}

TEST(ClaimCursor, LooksForUrgentJobsBehindABacklog) {
    auto cursor = behind_bloat();
    for (const int id : {8, 9}) cursor.finish(cursor.begin(begun), row(id), true, begun);
    EXPECT_EQ(cursor.next_probe(), begun + 400ms);
}

TEST(ClaimCursor, FutileProbesBackOffUntilOneFindsAJob) {
    auto cursor = behind_bloat();
    const auto pause_after_miss = [&](const Cursor& found) {
        cursor.request_rescan();
        cursor.finish(cursor.begin(begun), {}, false, begun);
        const auto pause = cursor.next_probe() - begun;
        cursor.begin_probe();
        static_cast<void>(cursor.finish_probe(found, true, begun, begun));
        return pause;
    };
    for (int i = 0; i < 4; ++i) EXPECT_LT(pause_after_miss({}), 7s);
    EXPECT_EQ(pause_after_miss(row(3)), 7s);
    EXPECT_EQ(pause_after_miss({}), ClaimCursor::interval);
}

TEST(ClaimCursor, AProbeMovesTheCursorBeforeTheFirstDueJob) {
    auto cursor = behind_bloat();
    const auto stale = cursor.begin(begun);
    EXPECT_TRUE(cursor.finish_probe(row(3), true, begun, begun));
    cursor.finish(stale, row(8), true, begun);
    EXPECT_EQ(after(cursor.begin(begun)), 2);
    EXPECT_TRUE(cursor.finish_probe(Position{.id = "text"}, true, begun, begun));
    EXPECT_FALSE(cursor.begin(begun).after);
}

TEST(ClaimCursor, ReturnsToTheHeadWhenTheBloatIsGone) {
    auto cursor = behind_bloat();
    EXPECT_TRUE(cursor.finish_probe({}, false, begun, begun));
    EXPECT_EQ(after(cursor.begin(begun)), 0);
}

TEST(ClaimCursor, RescansTheHeadOncePerInterval) {
    auto cursor = after_finding(7);
    EXPECT_EQ(after(cursor.begin(begun + ClaimCursor::interval - 1us)), 7);
    const auto rescan = cursor.begin(begun + ClaimCursor::interval);
    EXPECT_EQ(after(rescan), 0);
    EXPECT_EQ(after(cursor.begin(begun + 10s)), 7) << "the others go on meanwhile";
    cursor.finish(rescan, row(3), true, begun + 10s);
    EXPECT_EQ(after(cursor.begin(begun + 10s)), 3);
}

TEST(ClaimCursor, AFreedRowTriggersAHeadScan) {
    auto cursor = after_finding(7);
    cursor.request_rescan();
    const auto rescan = cursor.begin(begun);
    EXPECT_EQ(after(rescan), 0);
    EXPECT_EQ(after(cursor.begin(begun)), 7);
    cursor.request_rescan();
    cursor.finish(rescan, row(3), true, begun);
    EXPECT_EQ(after(cursor.begin(begun)), 0) << "it came free when that look had passed";
}

TEST(ClaimCursor, AnEmptyClaimResetsTheCursor) {
    auto cursor = after_finding(7);
    cursor.finish(cursor.begin(begun), {}, false, begun);
    const auto first = cursor.begin(begun);
    EXPECT_EQ(after(first), 0);
    EXPECT_EQ(after(cursor.begin(begun)), 0);
    cursor.finish(first, row(9), true, begun);
    EXPECT_EQ(after(cursor.begin(begun)), 0);
}

TEST(ClaimCursor, StaleClaimsDoNotOverrideAHeadScan) {
    auto cursor = after_finding(7);
    const auto slow = cursor.begin(begun), empty = cursor.begin(begun);
    cursor.request_rescan();
    const auto rescan = cursor.begin(begun);
    const auto beside = cursor.begin(begun);
    cursor.finish(rescan, row(3), true, begun);
    cursor.finish(slow, row(8), true, begun);
    EXPECT_EQ(after(cursor.begin(begun)), 3);
    cursor.finish(beside, row(9), true, begun);
    EXPECT_EQ(after(cursor.begin(begun)), 3);
    cursor.finish(empty, {}, false, begun);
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
