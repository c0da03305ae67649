// Tests the state transitions of LeaseTable, individually and in every order.
#include "core/engine/claim/lease/lease_table.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

namespace rowq::detail::claim { namespace {

using namespace std::chrono_literals;

constexpr auto length = 40s;
const Timestamp start{1'000'000s};

std::vector<Timestamp> tokens(const LeaseTable& leases, LeaseTable::Number number) {
    const auto tokens = leases.tokens(number);
    return {tokens.begin(), tokens.end()};
}

struct LeaseTableTest : testing::Test {
    LeaseTable leases{length};
    LeaseTable::Number add(std::int64_t id, Timestamp token = start + length) {
        return leases.add(id, token, std::make_shared<Cancellation>());
    }
    static std::vector<std::int64_t> ids(const std::vector<LeaseTable::Holder>& holder) {
        std::vector<std::int64_t> ids;
        for (const auto& each : holder) ids.push_back(each.id.integer());
        std::sort(ids.begin(), ids.end());
        return ids;
    }
};

// A renewal whose commit is stalled keeps the row locked, so later ones see only the earlier token.
TEST_F(LeaseTableTest, KeepsTheTokenOfARenewalThatMayStillCommit) {
    const auto number = add(1);
    for (const auto expiry : {start + 60s, start + 80s}) {
        static_cast<void>(leases.begin_round(start + 20s));
        leases.failed(number, expiry);
        leases.end_round(start);
    }
    static_cast<void>(leases.begin_round(start + 40s));
    leases.renewed(number, start + 60s);
    leases.end_round(start);
    ASSERT_TRUE(leases.begin_settling(number));
    leases.extended(number, start + 60s, true);
    EXPECT_EQ(tokens(leases, number), (std::vector{start + 60s, start + 80s}));
}

TEST_F(LeaseTableTest, ReportsNoExpiryWhenTheClockStepsBack) {
    add(1);
    add(2, start + 2 * length);
    EXPECT_EQ(ids(leases.ended(start + length)), std::vector<std::int64_t>{1});
    EXPECT_TRUE(leases.ended(start).empty());
    add(3, start + 10s);
    EXPECT_EQ(ids(leases.ended(start + 10s)), std::vector<std::int64_t>{3});
}

TEST_F(LeaseTableTest, ABlockedLeaseEndsWithItsGuard) {
    const auto guarded = add(1), unguarded = add(2);
    EXPECT_EQ(leases.begin_round(start + 20s).size(), 2U);
    leases.blocked(guarded);
    leases.blocked(unguarded);
    leases.end_round(start + 21s);
    leases.guarded({Id{std::int64_t{1}}}, start + 60s, start + 20s);
    EXPECT_EQ(ids(leases.ended(start + length)), std::vector<std::int64_t>{2});
    EXPECT_FALSE(leases.has_ended(guarded, start + length));
    EXPECT_EQ(leases.next_expiry(), start + 60s);
    EXPECT_EQ(leases.oldest_expiry(), start + length);

    // A guard that comes after the lease has ended does not revive it.
    leases.guarded(leases.blocked_ids(), start + 90s, start + 50s);
    EXPECT_TRUE(leases.has_ended(unguarded, start + 50s));
    EXPECT_TRUE(leases.ended(start + 60s).empty());
    leases.remove(unguarded);
    EXPECT_EQ(leases.oldest_expiry(), Timestamp::max()) << "others' leases may be taken over";

    leases.guarded({}, start + 110s, start + 70s);
    EXPECT_EQ(leases.oldest_expiry(), start + length);
    EXPECT_EQ(ids(leases.ended(start + 70s)), std::vector<std::int64_t>{1});
    EXPECT_EQ(leases.next_expiry(), std::nullopt);
}

// After two renewals with unknown outcomes, the row may hold any of three tokens.
TEST_F(LeaseTableTest, KeepsAllPossibleTokensAfterUnknownOutcomes) {
    const auto number = add(1);
    for (const auto end : {70s, 80s}) {
        EXPECT_FALSE(leases.begin_round(start + 30s).empty());
        leases.failed(number, start + end);
        leases.end_round(start);
    }
    const std::vector<Timestamp> all{start + length, start + 70s, start + 80s};
    EXPECT_EQ(tokens(leases, number), all);
    EXPECT_EQ(leases.begin_round(start + 30s).size(), 3U);
    leases.renewed(number, start + 90s);
    EXPECT_EQ(tokens(leases, number), std::vector<Timestamp>{start + 90s});
}

TEST_F(LeaseTableTest, RenewsHalfALeaseBeforeTheEnd) {
    EXPECT_FALSE(leases.next_round());
    add(1);
    EXPECT_EQ(leases.next_round(), start + 20s);
}

TEST_F(LeaseTableTest, ARoundRenewsLeasesPastAQuarterOfTheirLength) {
    add(1);
    add(2, start + 49s); // due at 29 s, but old enough to join the round at 20 s
    add(3, start + 51s); // due at 31 s: too recent to join
    EXPECT_EQ(leases.begin_round(start + 20s).size(), 2U);
}

TEST_F(LeaseTableTest, ARenewedLeaseHasItsNewToken) {
    const auto number = add(1);
    static_cast<void>(leases.begin_round(start + 20s));
    EXPECT_FALSE(leases.next_round()) << "one round at a time";
    leases.renewed(number, start + 60s);
    leases.end_round(start + 21s);
    EXPECT_EQ(leases.next_round(), start + 40s);
    EXPECT_EQ(tokens(leases, number), std::vector{start + 60s});
}

TEST_F(LeaseTableTest, SettlingWaitsForTheRoundOrGoesFirst) {
    const auto number = add(1);
    static_cast<void>(leases.begin_round(start + 20s));
    EXPECT_FALSE(leases.begin_settling(number));
    leases.renewed(number, start + 60s);
    EXPECT_TRUE(leases.begin_settling(number));
    leases.end_round(start);
    EXPECT_TRUE(leases.begin_round(start + 60s).empty()) << "a lease being settled is not renewed";
}

TEST_F(LeaseTableTest, AFailedRenewalKeepsTheOldTokenAndIsTriedAgainAfterAPause) {
    const auto number = add(1);
    static_cast<void>(leases.begin_round(start + 20s));
    leases.failed(number);
    leases.end_round(start + 21s);
    EXPECT_EQ(leases.next_round(), start + 21s);
    EXPECT_EQ(tokens(leases, number), std::vector{start + 40s});
}

TEST_F(LeaseTableTest, AnUnknownOutcomeLeavesTwoPossibleTokens) {
    const auto number = add(1);
    static_cast<void>(leases.begin_round(start + 20s));
    leases.failed(number, start + 60s);
    leases.end_round(start + 21s);
    EXPECT_EQ(tokens(leases, number), (std::vector{start + 40s, start + 60s}));
    EXPECT_EQ(leases.begin_round(start + 21s).size(), 2U) << "asked for by either";
    leases.renewed(number, start + 61s);
    EXPECT_EQ(tokens(leases, number), std::vector{start + 61s});
}

TEST_F(LeaseTableTest, ALostLeaseIsReportedOnceAndKeepsItsToken) {
    const auto number = add(1);
    static_cast<void>(leases.begin_round(start + 20s));
    EXPECT_TRUE(leases.lost(number));
    EXPECT_FALSE(leases.lost(number));
    leases.end_round(start);
    EXPECT_FALSE(leases.next_round());
    EXPECT_TRUE(leases.begin_settling(number));
    EXPECT_EQ(tokens(leases, number), std::vector{start + 40s});
}

TEST_F(LeaseTableTest, ARowClaimedAgainLosesItsOlderLease) {
    const auto older = add(1);
    static_cast<void>(leases.begin_round(start + 20s));
    ASSERT_TRUE(leases.supersede(Id{std::int64_t{1}}));
    EXPECT_FALSE(leases.supersede(Id{std::int64_t{1}}));
    const auto newer = add(1, start + 60s);
    leases.renewed(older, start + 70s);
    EXPECT_EQ(tokens(leases, older), std::vector{start + 40s}) << "what comes late changes nothing";
    EXPECT_EQ(tokens(leases, newer), std::vector{start + 60s});
    EXPECT_TRUE(leases.supersede(Id{std::int64_t{1}}));
    leases.remove(newer);
    leases.remove(older);
    EXPECT_EQ(leases.size(), 0U);
}

TEST_F(LeaseTableTest, ASettlingLeaseIsNotSuperseded) {
    EXPECT_TRUE(leases.begin_settling(add(1)));
    EXPECT_FALSE(leases.supersede(Id{std::int64_t{1}}));
}

TEST_F(LeaseTableTest, EachExpiryIsReportedOnceEvenDuringARound) {
    add(1);
    add(2, start + 45s);
    add(3, start + 80s);
    static_cast<void>(leases.begin_round(start + 20s));
    EXPECT_EQ(leases.next_expiry(), start + 40s);
    EXPECT_EQ(ids(leases.ended(start + 50s)), (std::vector<std::int64_t>{1, 2}));
    EXPECT_EQ(ids(leases.ended(start + 50s)), (std::vector<std::int64_t>{}));
    EXPECT_EQ(leases.next_expiry(), start + 80s);
}

TEST_F(LeaseTableTest, ForgetsWhatIsRemoved) {
    const auto number = add(1);
    static_cast<void>(leases.begin_round(start + 20s));
    leases.remove(number);
    leases.renewed(number, start + 60s);
    EXPECT_FALSE(leases.lost(number));
    leases.failed(number);
    leases.end_round(start);
    EXPECT_EQ(leases.size(), 0U);
    EXPECT_FALSE(leases.next_round());
    EXPECT_FALSE(leases.next_expiry());
    EXPECT_TRUE(leases.begin_settling(number));
}

// Compares LeaseTable with a naive reference model that scans all leases.
class Account {
public:
    // Tries every sequence of `steps` operations. Returns false if table and model disagree.
    bool all_orders(int steps) const {
        if (!agrees()) return false;
        if (steps == 0) return true;
        bool good = leases_.size() == 3 || after(steps, [](Account& a) { a.add(); });
        good = good && after(steps, [](Account& a) { round_under_way(a) ? a.end() : a.begin(); });
        for (std::size_t i = 0; i < leases_.size() && good; ++i) {
            good = after(steps, [i](Account& a) { a.settle(i); }) &&
                   after(steps, [i](Account& a) { a.remove(i); });
            if (leases_[i].state != renewing) continue;
            good = good && after(steps, [i](Account& a) { a.renew(i); }) &&
                   after(steps, [i](Account& a) { a.lose(i); }) &&
                   after(steps, [i](Account& a) { a.fail(i); });
        }
        return good;
    }

private:
    enum State { held, renewing, settling, lost, gone };
    struct Lease {
        LeaseTable::Number number;
        Timestamp token;
        State state;
    };

    static bool round_under_way(const Account& a) { return a.round_; }

    template <class Step>
    bool after(int steps, Step step) const {
        Account next = *this;
        step(next);
        return next.all_orders(steps - 1);
    }

    void add() {
        const auto id = static_cast<std::int64_t>(leases_.size());
        const Timestamp token = now_ + length;
        leases_.push_back({lease_table_.add(id, token, nullptr), token, held});
        now_ += 3s;
    }
    void begin() {
        now_ += 11s;
        round_ = true;
        static_cast<void>(lease_table_.begin_round(now_));
        for (auto& lease : leases_)
            if (lease.state == held && lease.token <= now_ + length * 3 / 4) lease.state = renewing;
    }
    void end() {
        for (std::size_t i = 0; i < leases_.size(); ++i)
            if (leases_[i].state == renewing) fail(i);
        round_ = false;
        not_before_ = now_ + 1s;
        lease_table_.end_round(not_before_);
    }
    void settle(std::size_t i) {
        const bool may = leases_[i].state != renewing;
        good_ = good_ && lease_table_.begin_settling(leases_[i].number) == may;
        if (may && leases_[i].state != gone) leases_[i].state = settling;
    }
    void remove(std::size_t i) {
        lease_table_.remove(leases_[i].number);
        leases_[i].state = gone;
    }
    void renew(std::size_t i) {
        leases_[i].token = now_ + length;
        leases_[i].state = held;
        lease_table_.renewed(leases_[i].number, leases_[i].token);
    }
    void lose(std::size_t i) {
        leases_[i].state = lost;
        good_ = good_ && lease_table_.lost(leases_[i].number).has_value();
    }
    void fail(std::size_t i) {
        leases_[i].state = held;
        lease_table_.failed(leases_[i].number);
    }

    [[nodiscard]] bool agrees() const {
        std::optional<Timestamp> round;
        std::optional<Timestamp> end;
        for (const auto& lease : leases_) {
            if (lease.state != held && lease.state != renewing) continue;
            end = std::min(end.value_or(lease.token), lease.token);
            if (!round_) round = std::max(not_before_, *end - length / 2);
        }
        return good_ && lease_table_.next_round() == round && lease_table_.next_expiry() == end;
    }

    LeaseTable lease_table_{length};
    std::vector<Lease> leases_;
    Timestamp now_ = start;
    Timestamp not_before_ = Timestamp::min();
    bool round_ = false;
    bool good_ = true;
};

TEST(LeaseTableModel, LeaseTableMatchesTheModelForAllSequences) {
    EXPECT_TRUE(Account().all_orders(8));
}

}} // namespace rowq::detail::claim
