// Tests which job of a partition key may start next.
#include "consume/partition_queues.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

namespace rowq::detail::consume { namespace {

struct KeyedRow {
    std::optional<std::string> key;
    [[nodiscard]] const std::optional<std::string>& partition_key() const { return key; }
};

std::shared_ptr<KeyedRow> keyed_row(std::optional<std::string> key) {
    return std::make_shared<KeyedRow>(KeyedRow{std::move(key)});
}

TEST(PartitionQueuesTest, StartOneJobPerKey) {
    PartitionQueues<KeyedRow> lines;
    const auto first = keyed_row("a"), second = keyed_row("a"), third = keyed_row("a");
    EXPECT_TRUE(lines.add(first));
    EXPECT_FALSE(lines.add(second));
    EXPECT_FALSE(lines.add(third));
    EXPECT_TRUE(lines.add(keyed_row("b")));
    EXPECT_EQ(lines.waiting(), 2U);
    EXPECT_EQ(lines.advance(*first, false), second);
    EXPECT_EQ(lines.advance(*second, false), third);
    EXPECT_EQ(lines.advance(*third, false), nullptr);
    EXPECT_EQ(lines.waiting(), 0U);
}

TEST(PartitionQueuesTest, RowsWithoutKeyPass) {
    PartitionQueues<KeyedRow> lines;
    EXPECT_TRUE(lines.add(keyed_row(std::nullopt)));
    EXPECT_TRUE(lines.add(keyed_row(std::nullopt)));
    EXPECT_TRUE(lines.empty());
}

TEST(PartitionQueuesTest, AKeyIsHeldUntilAllItsJobsAreDone) {
    PartitionQueues<KeyedRow> lines;
    const auto first = keyed_row("a"), second = keyed_row("a");
    static_cast<void>(lines.add(first));
    static_cast<void>(lines.add(second));
    static_cast<void>(lines.advance(*first, false));
    static_cast<void>(lines.advance(*second, false));
    EXPECT_TRUE(lines.remove(*second).empty());
    EXPECT_FALSE(lines.empty());
    EXPECT_TRUE(lines.remove(*first).empty());
    EXPECT_TRUE(lines.empty());
}

TEST(PartitionQueuesTest, WaitingJobsAreReleasedAfterTheirPredecessorIsRequeued) {
    PartitionQueues<KeyedRow> lines;
    const auto first = keyed_row("a"), second = keyed_row("a"), third = keyed_row("a");
    for (const auto& row : {first, second, third}) static_cast<void>(lines.add(row));
    EXPECT_EQ(lines.advance(*first, false), second);
    EXPECT_EQ(lines.advance(*second, true), nullptr);
    EXPECT_TRUE(lines.remove(*first).empty());
    const auto following = lines.remove(*second);
    ASSERT_EQ(following.size(), 1U);
    EXPECT_EQ(following.front(), third);
    EXPECT_FALSE(lines.empty()) << "the last is still on its way back";
    EXPECT_TRUE(lines.remove(*third).empty());
    EXPECT_TRUE(lines.empty());
}

}} // namespace rowq::detail::consume
