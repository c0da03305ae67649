// What a subscription remembers about partition keys and ids, without I/O.
#include "core/engine/claim/keys/candidate_keys.hpp"
#include "core/engine/claim/keys/excluded_keys.hpp"
#include "core/engine/claim/keys/unseen_ids.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>
#include <random>

namespace rowq::test { namespace {

using namespace std::chrono_literals;
using detail::claim::CandidateKeys;
using detail::claim::ExcludedKeys;
using detail::claim::UnseenIds;

constexpr detail::runtime::Time watch_start = detail::runtime::Time{} + 1h;

bool asks_for(const UnseenIds::Reading& reading, std::int64_t id) {
    return std::ranges::count(reading.ids, id) > 0 ||
           std::ranges::any_of(reading.ranges, [&](const auto& range) {
               return range.after < id && id <= range.last;
           });
}

std::vector<Id> candidates_in(CandidateKeys& keys, const CandidateKeys::Range& range = {}) {
    return keys.first_of(range, 10, [](const Id& key) { return key == Id(99); });
}

TEST(UnseenIds, asks_for_each_id_until_it_has_appeared_in_whatever_order) {
    std::mt19937 random(7); // NOLINT(cert-msc32-c,cert-msc51-cpp): repeatable
    std::vector<std::int64_t> ids(400);
    std::iota(ids.begin(), ids.end(), 1);
    std::ranges::shuffle(ids, random);
    UnseenIds unseen;
    for (const auto id : ids) {
        EXPECT_TRUE(id > unseen.highest() || asks_for(unseen.begin(watch_start), id)) << id;
        EXPECT_TRUE(unseen.see(id, watch_start)) << id;
        EXPECT_FALSE(unseen.see(id, watch_start)) << id;
    }
    const auto last = unseen.begin(watch_start);
    EXPECT_TRUE(last.ids.empty() && last.ranges.empty());
}

TEST(UnseenIds, reads_a_gap_once_more_after_the_longest_commit) {
    UnseenIds unseen;
    unseen.see(1'000, watch_start);
    const auto reads_gap_after = [&](std::chrono::milliseconds time) {
        const auto reading = unseen.begin(watch_start + time);
        unseen.finish(reading);
        return asks_for(reading, 500);
    };
    EXPECT_TRUE(reads_gap_after(0ms));
    EXPECT_TRUE(reads_gap_after(100ms));
    EXPECT_TRUE(reads_gap_after(5s));
    EXPECT_FALSE(reads_gap_after(5'100ms));
    EXPECT_TRUE(reads_gap_after(1min));
    EXPECT_FALSE(reads_gap_after(2min));
}

TEST(UnseenIds, follows_the_sequence_below_an_id_that_was_chosen_far_above_it) {
    UnseenIds unseen(5);
    unseen.see(1'000'000'000, watch_start);
    for (std::int64_t id = 6; id < 9; ++id) {
        const auto now = watch_start + id * 1min;
        unseen.finish(unseen.begin(now - 10s));
        EXPECT_TRUE(asks_for(unseen.begin(now), id));
        EXPECT_TRUE(unseen.see(id, now));
    }
}

TEST(ExcludedKeys, compare_keys_as_their_column_does) {
    ExcludedKeys keys;
    keys.set_collation({.ignores_trailing_spaces = true});
    keys.set(ExcludedKeys::Reason::pause, "a", detail::runtime::never);
    EXPECT_TRUE(keys.contains("a ", watch_start));
    EXPECT_FALSE(keys.contains("A", watch_start));
}

TEST(CandidateKeys, keep_a_key_whose_event_a_reading_may_have_missed) {
    CandidateKeys keys;
    keys.add(1);
    keys.add(2);
    const auto read_at = keys.stamp();
    keys.add(2);
    keys.remove(1, read_at);
    keys.remove(2, read_at);
    EXPECT_EQ(candidates_in(keys), std::vector<Id>{2});
}

TEST(CandidateKeys, list_a_range_and_forget_the_excluded_keys_in_it) {
    CandidateKeys keys;
    for (const int key : {1, 2, 99, 100, 101}) keys.add(key);
    EXPECT_EQ(candidates_in(keys, {.after = 1, .last = 100}), (std::vector<Id>{2, 100}));
    EXPECT_EQ(keys.size(), 4U);
}

TEST(CandidateKeys, say_when_a_timer_without_room_is_due) {
    CandidateKeys keys;
    const Timestamp first{1h};
    const auto timers = static_cast<std::int64_t>(CandidateKeys::max_timers);
    for (std::int64_t i = 0; i <= timers; ++i) keys.add_at(first + i * 1s, i);
    EXPECT_TRUE(keys.add_due(first + 1s));
    EXPECT_EQ(candidates_in(keys), (std::vector<Id>{0, 1}));
    EXPECT_FALSE(keys.add_due(first + timers * 1s));
    EXPECT_TRUE(keys.add_due(first + timers * 1s));
}

TEST(ExcludedKeys, release_a_key_when_its_last_reason_has_ended) {
    using Reason = ExcludedKeys::Reason;
    ExcludedKeys keys;
    keys.set(Reason::pause, "a", watch_start + 1s);
    keys.set(Reason::gate, "a", watch_start + 2s);
    keys.set(Reason::pause, "b", detail::runtime::never);
    EXPECT_EQ(keys.next_end(), watch_start + 2s);
    EXPECT_TRUE(keys.take_ended(watch_start + 1s).empty());
    EXPECT_FALSE(keys.contains(Reason::pause, "a", watch_start + 1s));
    EXPECT_TRUE(keys.contains("a", watch_start + 1s));
    keys.clear(Reason::gate);
    EXPECT_EQ(keys.take_ended(watch_start + 1s), std::vector<std::string>{"a"});
    keys.set(Reason::pause, "b", {});
    EXPECT_EQ(keys.take_ended(watch_start + 1s), std::vector<std::string>{"b"});
    EXPECT_EQ(keys.size(), 0U);
}

}} // namespace rowq::test
