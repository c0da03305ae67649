// Delays and defaults after failures.
#include "core/engine/consume/deliver/job_policy.hpp"
#include "core/foundation/base/backoff.hpp"
#include "core/foundation/base/stable_hash.hpp"

#include <rowq/table.hpp>

#include <gtest/gtest.h>

#include <set>
#include <string>

namespace rowq::detail::consume { namespace {

using namespace std::chrono_literals;

const TableSpec with_delay{
    Access::description(rowq::table("t").id("id").due_at("due").payload("p"))};
const TableSpec without_delay{Access::description(rowq::table("t").id("id").payload("p"))};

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

Handler handler_for(const std::vector<std::string>& kinds) {
    Handler handler;
    for (const auto& name : kinds) handler.kinds.emplace_back().names = {name};
    return handler;
}

JobPolicy policy_of(const TableSpec& table, const SubscriptionOptions& options = {}) {
    return JobPolicies(table, options, handler_for({""}), {}).of({});
}

TEST(AfterFailure, BacksOffWithJitter) {
    EXPECT_EQ(policy_of(with_delay).after_failure(3, 0), retry_after(4s));
    EXPECT_EQ(policy_of(with_delay).after_failure(3, 0.5), retry_after(3s));
}

TEST(JobPolicies, OutlastALongWeekendAndGiveUpOnlyIfJobsCanDie) {
    const auto counted = rowq::table("t").id("id").due_at("due").attempt("n");
    EXPECT_EQ(policy_of(TableSpec(Access::description(counted))).max_attempts, std::nullopt);
    const TableSpec table(Access::description(counted.failed_at("failed_at")));
    const auto policy = policy_of(table);
    auto shortest = 0us;
    for (int attempt = 1; attempt < policy.max_attempts.value(); ++attempt)
        shortest += policy.after_failure(attempt, 1).delay();
    EXPECT_GT(shortest, 4 * 24h);
    SubscriptionOptions options;
    options.max_attempts = unlimited_attempts;
    EXPECT_EQ(policy_of(table, options).max_attempts, std::nullopt);
}

TEST(JobPolicies, PreferTheKindThenTheTypeThenASubscriptionOfSeveralKinds) {
    static constexpr DeclaredType type{
        {.kind = "typed", .max_attempts = 1, .backoff = 1h, .timeout = 1s}, "type"};
    SubscriptionOptions options;
    options.max_attempts = 4;
    options.backoff = {1min, 1min};
    options.timeout = 4s;
    options.stuck_after = 3s;
    const auto policy_for = [&](const Handler& handler, const std::string& kind) {
        Content job;
        job.kind = kind;
        return JobPolicies(with_delay, options, handler, {}).of(job);
    };
    auto several = handler_for({"typed", "tuned", "plain"});
    several.kinds[0].type = several.kinds[1].type = &type;
    several.kinds[1].max_attempts = 2;
    const auto typed = policy_for(several, "typed");
    EXPECT_EQ(typed.max_attempts, 1);
    EXPECT_EQ(typed.after_failure(1, 0), retry_after(1h));
    EXPECT_EQ(typed.timeout, 1s);
    EXPECT_EQ(typed.stuck_after, 3s) << "which a type cannot declare";
    EXPECT_EQ(policy_for(several, "tuned").max_attempts, 2);
    EXPECT_EQ(policy_for(several, "tuned").timeout, 1s);
    EXPECT_EQ(policy_for(several, "plain").max_attempts, 4);

    static constexpr DeclaredType impatient{{.kind = "plain", .backoff = 5s}, "impatient"};
    several.kinds[2].type = &impatient;
    EXPECT_EQ(policy_for(several, "plain").backoff.max, 1min);

    several.kinds.resize(1);
    EXPECT_EQ(policy_for(several, "typed").max_attempts, 4);
    Handler single;
    single.call = [](Delivery&) { return ack(); };
    single.type = &type;
    EXPECT_EQ(policy_for(single, "typed").max_attempts, 4);
}

TEST(JobPolicies, RejectMissingDuplicateAndInvalidKinds) {
    EXPECT_THROW(JobPolicies(with_delay, {}, handler_for({}), {}), Error);
    EXPECT_THROW(JobPolicies(with_delay, {}, handler_for({"a", "a"}), {}), Error);
    EXPECT_THROW(JobPolicies(with_delay, {}, handler_for({"\xff"}), {}), Error);
}

TEST(AfterUndecodable, DeadLetterElseDelayElseSkipByDefault) {
    SubscriptionOptions options;
    EXPECT_EQ(decode_error_outcome(with_delay, options, retry_after(1s)), retry_after(1s));
    EXPECT_EQ(decode_error_outcome(without_delay, options, retry_after(1s)), std::nullopt);
    options.dead_letter = "failed";
    EXPECT_EQ(decode_error_outcome(without_delay, options, retry_after(1s)), dead_letter());
    options.on_decode_error = ack();
    EXPECT_EQ(decode_error_outcome(with_delay, options, retry_after(1s)), ack());
}

TEST(Capped, DeadLettersRetriesAtMaxAttempts) {
    SubscriptionOptions options;
    EXPECT_EQ(policy_of(with_delay, options).capped(retry(), 1'000), retry());
    options.max_attempts = 2;
    EXPECT_EQ(policy_of(with_delay, options).capped(retry(), 1), retry());
    EXPECT_EQ(policy_of(with_delay, options).capped(retry(), 2), dead_letter());
    EXPECT_EQ(policy_of(with_delay, options).capped(retry_after(1h), 3), dead_letter());
    EXPECT_EQ(policy_of(with_delay, options).capped(ack(), 3), ack());
    EXPECT_EQ(policy_of(with_delay, options).capped(drop(), 3), drop());
    options.max_attempts = 1;
    EXPECT_EQ(policy_of(with_delay, options).capped(retry(), 1), dead_letter());
}

TEST(RetryAfter, ClampsNegativeAndHugeDelays) {
    EXPECT_EQ(retry_after(-5s).delay(), 0us);
    EXPECT_EQ(retry_after(std::chrono::hours::max()).delay(), std::chrono::hours(24 * 36'525));
    EXPECT_EQ(retry_after(1.5s).delay(), 1'500ms);
}

TEST(StableHash, IsDeterministicAndDistinguishesInputs) {
    std::set<std::uint64_t> seen;
    for (int i = 0; i < 200'000; ++i)
        seen.insert(stable_hash({"row:", "t", "\n", std::to_string(i)}));
    EXPECT_EQ(seen.size(), 200'000U);
    EXPECT_NE(stable_hash({"row:", "a"}), stable_hash({"key:", "a"}));
    EXPECT_EQ(stable_hash({"key:", "accounts-7"}) >> 63U, 0U);
    EXPECT_EQ(stable_hash({"key:", "accounts-7"}), stable_hash({"key:", "accounts-7"}));
}

}} // namespace rowq::detail::consume
