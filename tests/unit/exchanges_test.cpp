// Which exchanges wait for somebody's lock.
#include "broker/exchanges.hpp"

#include <gtest/gtest.h>

namespace rowq::detail::broker { namespace {

using namespace std::chrono_literals;

const Exchanges::Time origin{1'000s};

class ExchangesTest : public testing::Test {
protected:
    void begin(Exchanges::Time now) {
        exchanges.begin(now);
        exchanges.claim_began(now);
    }
    Exchanges exchanges;
};

TEST_F(ExchangesTest, HangWhereLaterClaimsWereAnswered) {
    begin(origin);
    begin(origin + 1ms);
    exchanges.claim_began(origin + 2s);
    EXPECT_EQ(exchanges.hanging(origin + 2s), 0U);
    exchanges.claim_answered(origin + 2s);
    EXPECT_EQ(exchanges.hanging(origin + 2s), 2U);
    exchanges.end(origin);
    EXPECT_EQ(exchanges.hanging(origin + 2s), 1U);
}

TEST_F(ExchangesTest, DoNotHangWhereAllTakeLong) {
    for (int i = 0; i < 10; ++i) begin(origin + i * 400ms);
    exchanges.claim_answered(origin);
    EXPECT_EQ(exchanges.hanging(origin + 4s), 0U);
}

TEST_F(ExchangesTest, LetOneTryWhereNoneHasBegunForLong) {
    begin(origin);
    begin(origin + 1ms);
    EXPECT_EQ(exchanges.hanging(origin + 500ms), 0U);
    EXPECT_EQ(exchanges.hanging(origin + 502ms), 2U);
    exchanges.claim_began(origin + 502ms);
    EXPECT_EQ(exchanges.hanging(origin + 503ms), 0U);
}

}} // namespace rowq::detail::broker
