// How the workers of a shared pool are divided.
#include "core/engine/admission/slot_arbiter.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <random>
#include <string>

namespace rowq::detail::admission { namespace {

// Runs jobs one by one, and returns their members as letters.
std::string slot_turns(SlotArbiter& arbiter, const std::string& backlogged, int jobs) {
    std::string turns;
    for (int job = 0; job < jobs; ++job) {
        std::array<SlotUse, 3> uses{};
        for (const char member : backlogged)
            uses.at(static_cast<std::size_t>(member - 'a')).wanted = 1;
        arbiter.grant(uses);
        for (std::size_t i = 0; i < uses.size(); ++i) turns.append(uses[i].granted, "abc"[i]);
    }
    return turns;
}

TEST(SlotArbiter, interleaves_members_by_weight) {
    SlotArbiter arbiter(1);
    for (const int weight : {5, 1, 1}) arbiter.add(0, weight);
    EXPECT_EQ(slot_turns(arbiter, "abc", 14), "aabacaaaabacaa");
}

TEST(SlotArbiter, gives_no_credit_for_idle_time) {
    SlotArbiter arbiter(1);
    for (int i = 0; i < 3; ++i) arbiter.add(0, 1);
    EXPECT_EQ(slot_turns(arbiter, "ab", 100).size(), 100U);
    EXPECT_EQ(slot_turns(arbiter, "abc", 6), "abcabc");
}

TEST(SlotArbiter, serves_smaller_priorities_first_whatever_the_weights) {
    SlotArbiter arbiter(1);
    arbiter.add(7, 1'000);
    arbiter.add(-1, 1);
    arbiter.add(0, 1);
    EXPECT_EQ(slot_turns(arbiter, "abc", 3), "bbb");
    EXPECT_EQ(slot_turns(arbiter, "ac", 3), "ccc");
    EXPECT_EQ(slot_turns(arbiter, "a", 3), "aaa");
}

TEST(SlotArbiter, takes_an_unused_grant_back_only_for_a_more_urgent_member) {
    SlotArbiter arbiter(4);
    for (const int priority : {0, 1, 1}) arbiter.add(priority, 1);
    std::array<SlotUse, 3> uses{{{}, {.held = 1, .wanted = 3, .granted = 3}, {.wanted = 4}}};
    arbiter.grant(uses);
    EXPECT_EQ(uses[1].granted, 3U);
    uses[0].wanted = 2;
    arbiter.grant(uses);
    EXPECT_EQ(uses[0].granted, 2U);
    EXPECT_EQ(uses[1].granted, 1U);
}

TEST(SlotArbiter, keeps_to_the_weights_when_members_prefetch_whole_claims) {
    SlotArbiter arbiter(8);
    for (const int weight : {2, 1, 1}) arbiter.add(0, weight);
    std::array<double, 3> jobs{}, claims{};
    for (std::size_t round = 0, claimed = 0; round < 4'000; ++round, --claimed) {
        const SlotUse prefetching{.wanted = 24, .window = {16, 4}};
        std::array uses{prefetching, prefetching, SlotUse{.held = claimed, .wanted = 8}};
        arbiter.grant(uses);
        for (std::size_t i = 0; i < uses.size(); ++i) {
            claimed += uses[i].granted;
            jobs[i] += static_cast<double>(uses[i].granted);
            claims[i] += uses[i].granted > 0 ? 1 : 0;
        }
        ASSERT_TRUE(claimed >= 8 && claimed <= 8 + 16) << claimed;
    }
    EXPECT_NEAR(jobs[0], 2'000, 50);
    EXPECT_NEAR(jobs[2], 1'000, 50);
    EXPECT_GE(jobs[1] / claims[1], 12);
}

TEST(SlotArbiter, gives_a_free_slot_to_an_urgent_member_before_prefetched_jobs) {
    SlotArbiter arbiter(2);
    for (const int priority : {0, 1}) arbiter.add(priority, 1);
    std::array<SlotUse, 2> uses{
        {{.wanted = 2}, {.held = 1, .wanted = 9, .prefetched = 1, .window = {8, 4}}}};
    arbiter.grant(uses);
    EXPECT_EQ(uses[0].granted, 1U);
    EXPECT_EQ(uses[1].granted, 0U);
}

TEST(SlotArbiter, lets_no_prefetch_take_back_a_grant_that_is_still_unused) {
    SlotArbiter arbiter(4);
    for (int i = 0; i < 2; ++i) arbiter.add(0, 1);
    std::array<SlotUse, 2> uses{{{.wanted = 1}, {.held = 3, .wanted = 9, .window = {8, 2}}}};
    arbiter.grant(uses);
    uses[1].prefetched = uses[1].granted; // its thread is the first to claim
    uses[1].granted = 0;
    arbiter.grant(uses);
    EXPECT_EQ(uses[0].granted, 1U);
}

TEST(SlotArbiter, grants_exactly_the_free_slots_that_are_wanted) {
    constexpr std::size_t slots = 8;
    const std::array priorities{1, 0, 1, 2, 0};
    SlotArbiter arbiter(slots);
    for (const int priority : priorities) arbiter.add(priority, 1 + 2 * priority);
    std::minstd_rand random(1);
    std::array<SlotUse, 5> uses{};
    for (int round = 0; round < 2'000; ++round) {
        std::size_t held = 0, wanted = 0, granted = 0;
        for (auto& use : uses) {
            held += use.held = random() % 3;
            wanted += use.wanted = random() % 3;
        }
        arbiter.grant(uses);
        for (std::size_t i = 0; i < uses.size(); ++i) {
            granted += uses[i].granted;
            ASSERT_LE(uses[i].granted, uses[i].wanted);
            for (std::size_t j = 0; j < uses.size(); ++j)
                ASSERT_FALSE(
                    priorities[j] < priorities[i] && uses[j].granted < uses[j].wanted &&
                    uses[i].granted > 0);
        }
        ASSERT_EQ(granted, std::min(wanted, slots - std::min(slots, held)));
    }
}

}} // namespace rowq::detail::admission
