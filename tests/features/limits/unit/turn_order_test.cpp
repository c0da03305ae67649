// Weighted round robin between partition keys.
#include "features/limits/turn_order.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace rowq::detail::limits { namespace {

// Adds one key per letter.
void add_letters(TurnOrder& order, std::string_view letters) {
    std::vector<Value> keys;
    for (const char letter : letters) keys.emplace_back(std::string(1, letter));
    order.add(keys);
}

// Makes full claims of `size` jobs, and returns one letter per job.
std::string letters_served(TurnOrder& order, int claims, std::size_t size = 1) {
    std::string jobs;
    for (int claim = 0; claim < claims; ++claim) {
        for (const auto& share : order.take(size)) {
            jobs.append(share.limit, std::get<std::string>(share.key).front());
            order.served(share.key);
        }
    }
    return jobs;
}

TEST(KeyTurns, follow_the_weights_across_claims) {
    TurnOrder order({{"b", 3}, {"absent", 9}});
    add_letters(order, "abca");
    EXPECT_EQ(letters_served(order, 10), "abbbcabbbc");
    EXPECT_EQ(letters_served(order, 5, 2), "abbbcabbbc");
}

TEST(KeyTurns, grow_so_that_a_large_claim_is_one_round) {
    TurnOrder order({{"b", 2}});
    add_letters(order, "ab");
    EXPECT_EQ(letters_served(order, 1, 9), "aaabbbbbb");
    EXPECT_EQ(letters_served(order, 3), "abb");
}

TEST(KeyTurns, keep_their_shares_whatever_the_sizes_of_claims) {
    TurnOrder order({{"c", 2}});
    add_letters(order, "abc");
    std::string jobs;
    for (std::size_t i = 0; i < 500; ++i) jobs += letters_served(order, 1, 1 + i * i % 37);
    const auto share = static_cast<double>(jobs.size()) / 4;
    EXPECT_NEAR(static_cast<double>(std::ranges::count(jobs, 'a')), share, 10);
    EXPECT_NEAR(static_cast<double>(std::ranges::count(jobs, 'b')), share, 10);
}

TEST(KeyTurns, put_a_new_key_before_the_one_just_served) {
    TurnOrder order({});
    add_letters(order, "a");
    EXPECT_EQ(letters_served(order, 1, 4), "aaaa");
    add_letters(order, "an");
    EXPECT_EQ(letters_served(order, 3), "nan");
}

TEST(KeyTurns, do_not_let_new_keys_starve_an_old_one) {
    TurnOrder order({});
    add_letters(order, "a");
    std::string jobs;
    for (const char* key : {"b", "c", "d", "e"}) {
        add_letters(order, key);
        jobs += letters_served(order, 1);
    }
    EXPECT_EQ(jobs, "abca");
}

TEST(KeyTurns, are_not_saved_up_by_a_key_that_leaves) {
    TurnOrder order({{"a", 3}});
    add_letters(order, "ab");
    EXPECT_EQ(letters_served(order, 1), "a");
    order.remove(std::string("a"));
    order.remove(std::string("a"));
    add_letters(order, "a");
    EXPECT_EQ(letters_served(order, 5), "baaab");
}

TEST(KeyTurns, weigh_integers_by_their_text_and_null_as_1) {
    TurnOrder order({{"7", 2}, {"", 5}});
    order.add(std::vector<Value>{std::int64_t{7}, Null{}});
    const auto shares = order.take(3);
    EXPECT_EQ(shares.at(0).limit, 2U);
    EXPECT_EQ(shares.at(1).limit, 1U);
}

TEST(KeyTurns, name_each_key_once_per_claim) {
    TurnOrder order({});
    add_letters(order, "abc");
    EXPECT_EQ(letters_served(order, 1, 5), "aabbc");
    const auto shares = order.take(6);
    ASSERT_EQ(shares.size(), 3U);
    for (const auto& share : shares) EXPECT_EQ(share.limit, 2U);
}

TEST(KeyTurns, ask_for_two_keys_per_claim) {
    TurnOrder order({});
    add_letters(order, "abcd");
    EXPECT_EQ(letters_served(order, 1), "a");
    EXPECT_FALSE(order.wants_keys());
    EXPECT_EQ(letters_served(order, 1), "b");
    EXPECT_TRUE(order.wants_keys());
}

TEST(KeyTurns, end_with_the_only_job_of_a_key) {
    TurnOrder order({});
    const std::vector<Value> keys{std::string("a"), std::string("b")};
    order.add(keys, {keys.data(), 1});
    for (const char* expected : {"a", "b", "b"}) EXPECT_EQ(letters_served(order, 1), expected);
}

TEST(KeyTurns, make_room_when_there_are_too_many_keys) {
    TurnOrder order({});
    std::vector<Value> keys;
    for (std::size_t i = 0; i < TurnOrder::max_keys; ++i) keys.emplace_back(std::to_string(i));
    order.add(keys);
    order.add({});
    EXPECT_FALSE(order.wants_keys());
    EXPECT_EQ(letters_served(order, 1), "0");
    EXPECT_TRUE(order.wants_keys());
}

}} // namespace rowq::detail::limits
