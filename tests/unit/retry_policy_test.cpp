// Delays and defaults after failures.
#include "base/backoff.hpp"
#include "claim/file_lock/file_lock_claims.hpp"
#include "consume/retry_policy.hpp"

#include <rowq/table.hpp>

#include <gtest/gtest.h>

#include <set>
#include <string>

namespace rowq::detail::consume { namespace {

using namespace std::chrono_literals;

const Table with_delay{
    Access::description(rowq::table("t").id("id").due_at("due").payload("p"))};
const Table without_delay{Access::description(rowq::table("t").id("id").payload("p"))};

TEST(Backoff, NeverFallsIsCappedAndFiniteForAnyAttempt) {
    auto last = 0us;
    for (int attempt = -3; attempt <= 100'000; ++attempt) {
        const auto delay = (rowq::detail::Backoff{1s, 300s}.delay(attempt));
        ASSERT_GE(delay, last) << attempt;
        ASSERT_LE(delay, 300s) << attempt;
        last = delay;
    }
    EXPECT_EQ((rowq::detail::Backoff{1s, 300s}.delay(1)), 1s);
    EXPECT_EQ((rowq::detail::Backoff{1s, 300s}.delay(2)), 2s);
    EXPECT_EQ((rowq::detail::Backoff{1s, 300s}.delay(9)), 256s);
    EXPECT_EQ(last, 300s);
    EXPECT_EQ((rowq::detail::Backoff{0ms, 300s}.delay(100'000)), 0ms);
}

TEST(AfterFailure, BacksOffWithJitter) {
    const SubscriptionOptions options;
    EXPECT_EQ(after_failure(options, 3, 0), retry_after(4s));
    EXPECT_EQ(after_failure(options, 3, 0.5), retry_after(3s));
}

TEST(AfterUndecodable, DeadLetterElseDelayElseSkipByDefault) {
    SubscriptionOptions options;
    EXPECT_EQ(decode_error_outcome(with_delay, options, 1, 0), retry_after(1s));
    EXPECT_EQ(decode_error_outcome(without_delay, options, 1, 0), std::nullopt);
    options.dead_letter = "failed";
    EXPECT_EQ(decode_error_outcome(without_delay, options, 1, 0), dead_letter());
    options.on_decode_error = ack();
    EXPECT_EQ(decode_error_outcome(with_delay, options, 1, 0), ack());
}

TEST(Capped, DeadLettersRetriesAtMaxAttempts) {
    SubscriptionOptions options;
    EXPECT_EQ(capped(retry(), options, 1'000), retry());
    options.max_attempts = 2;
    EXPECT_EQ(capped(retry(), options, 1), retry());
    EXPECT_EQ(capped(retry(), options, 2), dead_letter());
    EXPECT_EQ(capped(retry_after(1h), options, 3), dead_letter());
    EXPECT_EQ(capped(ack(), options, 3), ack());
    EXPECT_EQ(capped(drop(), options, 3), drop());
    options.max_attempts = 1;
    EXPECT_EQ(capped(retry(), options, 1), dead_letter());
}

TEST(RetryAfter, ClampsNegativeAndHugeDelays) {
    EXPECT_EQ(retry_after(-5s).delay(), 0us);
    EXPECT_EQ(retry_after(std::chrono::hours::max()).delay(), std::chrono::hours(24 * 36'525));
    EXPECT_EQ(retry_after(1.5s).delay(), 1'500ms);
}

TEST(FileLockNumber, IsDeterministicAndDistinguishesInputs) {
    std::set<std::uint64_t> seen;
    for (int i = 0; i < 200'000; ++i)
        seen.insert(claim::lock_number({"row:", "t", "\n", std::to_string(i)}));
    EXPECT_EQ(seen.size(), 200'000U);
    EXPECT_NE(claim::lock_number({"row:", "a"}), claim::lock_number({"key:", "a"}));
    EXPECT_EQ(claim::lock_number({"key:", "accounts-7"}) >> 63U, 0U);
    EXPECT_EQ(
        claim::lock_number({"key:", "accounts-7"}), claim::lock_number({"key:", "accounts-7"}));
}

}} // namespace rowq::detail::consume
