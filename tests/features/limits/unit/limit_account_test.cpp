// The arithmetic of limits, with several accounts on one simulated row.
#include "features/limits/limit_account.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <vector>

namespace rowq::detail::limits { namespace {

using namespace std::chrono_literals;

class LimitAccounts : public testing::Test {
protected:
    [[nodiscard]] LimitAccount::Time now() const { return LimitAccount::Time{} + elapsed; }
    [[nodiscard]] Timestamp database_time() const { return Timestamp{} + elapsed; }

    LimitAccount::Grant sync(LimitAccount& account, std::int64_t holder, std::int64_t jobs = 0) {
        row.remove_expired(database_time());
        const auto update = account.plan(row, database_time(), {holder}, jobs);
        if (update.changed) ++writes;
        row = update.usage;
        ++reads;
        return account.commit(update, now(), now());
    }
    LimitAccount::Grant reserve(LimitAccount& account, std::int64_t holder, std::int64_t jobs) {
        const auto known = account.try_reserve(jobs, now());
        return known ? *known : sync(account, holder, jobs);
    }

    std::chrono::microseconds elapsed = 1h;
    LimitUsage row;
    int reads = 0;
    int writes = 0;
};

TEST_F(LimitAccounts, reuse_a_slot_without_the_database_and_return_it_when_it_stays_free) {
    LimitAccount account({.concurrency = 2}, 30s);
    EXPECT_EQ(reserve(account, 1, 8).jobs, 2);
    for (int job = 0; job < 50; ++job) {
        elapsed += 10ms;
        account.finish_job(now());
        EXPECT_EQ(reserve(account, 1, 7).jobs, 1);
        EXPECT_EQ(reserve(account, 1, 6).jobs, 0);
    }
    EXPECT_EQ(reads, 1);
    account.free_slots(2, now());
    EXPECT_FALSE(account.needs_sync(now()));
    auto stopping = account;
    stopping.close();
    EXPECT_TRUE(stopping.needs_sync(now()));
    elapsed += LimitAccount::linger;
    EXPECT_TRUE(account.needs_sync(now()));
    sync(account, 1);
    EXPECT_TRUE(row.slots.empty());
    EXPECT_TRUE(account.is_idle(now() + 1s));
}

TEST_F(LimitAccounts, wait_for_the_slots_of_their_own_service_without_writing) {
    LimitAccount first({.concurrency = 1}, 8s), second({.concurrency = 1}, 8s);
    EXPECT_EQ(reserve(first, 1, 1).jobs, 1);
    EXPECT_EQ(reserve(second, 2, 1).retry_at, now() + LimitAccount::slot_poll_interval);
    elapsed += 9s; // the first is silent, but a lease that it renewed may still be valid
    EXPECT_EQ(reserve(second, 2, 1).jobs, 0);
    EXPECT_EQ(writes, 1);
    elapsed += 1s;
    EXPECT_EQ(reserve(second, 2, 1).jobs, 1);
    sync(first, 1);
    EXPECT_TRUE(first.exceeded());
    EXPECT_EQ(row.slots_in_use(), 2);
}

TEST_F(LimitAccounts, keep_a_stock_only_of_a_limit_that_is_far_away) {
    LimitAccount account({.concurrency = 1'000}, 30s);
    account.free_slots(reserve(account, 1, 8).jobs - 1, now());
    elapsed += 500ms;
    account.finish_job(now());
    EXPECT_EQ(reserve(account, 1, 10).jobs, 10);
    EXPECT_EQ(reads, 1);
    account.free_slots(9, now());
    sync(account, 1);
    EXPECT_EQ(row.slots_in_use(), 1) << "a stock is not in use";

    row.slots.push_back({2, 987, database_time() + 1h});
    sync(account, 1);
    EXPECT_EQ(row.slots.front().count, 2) << "others have come close to the limit";
}

TEST_F(LimitAccounts, leave_the_next_slot_to_the_service_that_has_waited_longest) {
    std::vector<LimitAccount> accounts(3, LimitAccount({.concurrency = 1}, 30s));
    const auto ask = [&](std::size_t i) {
        const auto number = static_cast<std::int64_t>(i + 1);
        const auto update = accounts[i].plan(row, database_time(), {number, false, number}, 1);
        row = update.usage;
        return accounts[i].commit(update, now(), now()).jobs;
    };
    EXPECT_EQ(ask(0), 1);
    EXPECT_EQ(ask(2) + ask(1) + ask(0), 0);
    accounts[0].finish_job(now());
    EXPECT_FALSE(accounts[0].try_reserve(1, now())) << "it must not reuse the slot";
    EXPECT_EQ(ask(0) + ask(1), 0);
    EXPECT_EQ(ask(2), 1);
    accounts[2].finish_job(now());
    EXPECT_EQ(ask(2) + ask(0), 0);
    EXPECT_EQ(ask(1), 1);
}

TEST_F(LimitAccounts, start_no_job_until_the_running_ones_fit_a_lowered_limit) {
    LimitAccount first({.concurrency = 4}, 30s), second({.concurrency = 4}, 30s);
    EXPECT_EQ(reserve(first, 1, 2).jobs + reserve(second, 2, 2).jobs, 4);
    first.set_limit({.concurrency = 2});
    second.set_limit({.concurrency = 2});
    for (int job = 0; job < 2; ++job) {
        elapsed += 1s;
        first.finish_job(now());
        EXPECT_EQ(reserve(first, 1, 1).jobs, 0);
    }
    second.finish_job(now());
    EXPECT_EQ(reserve(second, 2, 2).jobs, 1);
}

TEST_F(LimitAccounts, never_exceed_a_rate_plus_its_burst_with_late_refunds) {
    const Limit limit{.rate = Rate{100, 1s, 10}};
    std::vector<LimitAccount> accounts(4, LimitAccount(limit, 30s));
    std::vector<std::pair<LimitAccount::Grant, std::chrono::microseconds>> claims(4);
    std::vector<std::chrono::microseconds> starts;
    std::minstd_rand random(1); // NOLINT(cert-msc32-c,cert-msc51-cpp): the test is repeatable
    for (int step = 0; step < 2'000; ++step) {
        elapsed += std::chrono::milliseconds(random() % 50 == 0 ? 300 : random() % 5);
        const std::size_t i = random() % accounts.size();
        auto& [grant, granted_at] = claims[i];
        const auto used = random() % 2 == 0 ? grant.jobs : 0;
        starts.insert(starts.end(), static_cast<std::size_t>(used), granted_at);
        accounts[i].free_slots(grant.jobs, now());
        accounts[i].refund(grant, grant.jobs - used);
        grant = reserve(accounts[i], 1, 8);
        granted_at = elapsed;
    }
    std::sort(starts.begin(), starts.end());
    ASSERT_GT(starts.size(), 200U);
    for (std::size_t last = 0; last < starts.size(); ++last) {
        for (std::size_t first = last - std::min<std::size_t>(last, 50); first < last; ++first)
            ASSERT_LE(
                static_cast<std::int64_t>(last - first + 1),
                10 + (starts[last] - starts[first]) / 10ms);
    }
}

TEST_F(LimitAccounts, refund_a_token_at_most_once_and_only_at_its_rate) {
    LimitAccount account({.rate = Rate{1, 1h, 3}}, 30s);
    const auto grant = reserve(account, 1, 5);
    account.refund(grant, 1);
    EXPECT_TRUE(account.needs_sync(now()));
    EXPECT_EQ(reserve(account, 1, 5).jobs, 1);
    EXPECT_EQ(sync(account, 1, 5).jobs, 0);

    account.refund(grant, 1);
    account.fail(now());
    EXPECT_EQ(reserve(account, 1, 5).jobs, 0);

    account.set_limit({.rate = Rate{1, 3h, 1}});
    account.refund(grant, 1);
    EXPECT_EQ(reserve(account, 1, 5).jobs, 0);
}

TEST_F(LimitAccounts, do_not_wait_for_a_slow_rate_that_was_raised) {
    LimitAccount account({.rate = Rate{1, 1h}}, 30s);
    EXPECT_EQ(reserve(account, 1, 5).jobs, 1);
    EXPECT_EQ(reserve(account, 1, 5).jobs, 0);
    account.set_limit({.rate = Rate{10, 1s}});
    EXPECT_EQ(reserve(account, 1, 5).retry_at, now() + 100ms);
    elapsed += 100ms;
    EXPECT_EQ(reserve(account, 1, 5).jobs, 1);
}

TEST(LimitRates, have_a_default_burst_and_a_short_form) {
    EXPECT_EQ((Rate{100, 1min}.effective_burst()), 1);
    EXPECT_EQ((Rate{101, 1s}.effective_burst()), 11);
    EXPECT_EQ((Rate{max_limit, 1ms}.effective_burst()), max_limit);
    EXPECT_EQ(rowq::to_string(Rate{5, 10min}), "5/10m");
    EXPECT_EQ(rowq::to_string(Rate{5, 1'500ms}), "5/1500ms");
    const TokenBucket slowest({1, max_rate_period, max_limit}, {}, Timestamp{} + 500'000h);
    EXPECT_EQ(slowest.tokens(), max_limit);
}

TEST(LimitUsages, survive_storage_and_damage) {
    const LimitUsage usage{
        .last_turn = Timestamp{9s},
        .slots = {{7, 2, Timestamp{5s}, true, 3, 1}, {8, 1, Timestamp{6s}}},
        .waiting = {{0, 1, Timestamp{7s}, false, 4}},
        .stocks = {{7, 30, Timestamp{8s}}}};
    EXPECT_EQ(decode_usage(encode_usage(usage)), usage);
    EXPECT_EQ(
        decode_usage("x 7:2:5000000:1:3:1:new  1:-4:5:0 8:1:6000000:0 9:1 turn=x stock=1"),
        LimitUsage{.slots = usage.slots});
}

// Each job starts at a random time within its lead. No span of time may see more starts than its share
// of the rate plus the burst.
TEST(TokenBucket, keeps_delayed_starts_within_the_burst) {
    const Rate rate{100, 1s, 10};
    std::mt19937 random(1);
    Timestamp refilled_at{};
    std::vector<Timestamp> starts;
    for (Timestamp now = Timestamp{} + 1h; starts.size() < 2'000; now += 1ms * (random() % 120)) {
        const auto lead = random() % 2 == 0 ? TokenBucket::max_lead(rate) : 0us;
        TokenBucket bucket(rate, refilled_at, now, lead);
        const auto jobs = bucket.tokens();
        bucket.take(jobs);
        refilled_at = bucket.refilled_at();
        for (int job = 0; job < jobs; ++job)
            starts.push_back(now + (random() % 4 == 0 ? 0us : lead));
    }
    std::ranges::sort(starts);
    for (std::size_t first = 0; first < starts.size(); ++first) {
        for (std::size_t last = first; last < std::min(first + 40, starts.size()); ++last)
            ASSERT_LE(
                static_cast<std::int64_t>(last - first + 1),
                10 + (starts[last] - starts[first]) / 10ms);
    }
}

}} // namespace rowq::detail::limits
