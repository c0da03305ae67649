// The order in which shards are visited, and what is refused on Citus.
#include "engine/admission/shard_claims.hpp"
#include "engine/preflight/config_checks.hpp"
#include "engine/preflight/topology.hpp"

#include <rowq/table.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace rowq::test { namespace {

using detail::admission::ShardRotation;
using ShardList = std::vector<detail::Shard>;

TEST(ShardRotation, shards_take_turns_until_they_run_out) {
    ShardRotation rotation;
    rotation.add(ShardList{8, 1, 8, 31});
    ShardList visited;
    for (const bool has_more : {true, false, true, false, false}) {
        visited.push_back(rotation.next());
        rotation.finish_turn(has_more);
    }
    EXPECT_EQ(visited, (ShardList{8, 1, 31, 8, 31}));
    EXPECT_TRUE(rotation.empty());
}

TEST(ShardRotation, a_failing_shard_is_set_aside_for_ever_longer) {
    ShardRotation rotation;
    const ShardRotation::Time start{}, later = start + std::chrono::milliseconds(600);
    rotation.add(ShardList{8, 1});
    rotation.fail_turn(start);
    EXPECT_EQ(rotation.searchable({8, 1, 31}, start), ShardList{31});
    EXPECT_EQ(rotation.searchable({8}, later), ShardList{8});
    rotation.remove(ShardList{1});
    rotation.add(ShardList{8});
    rotation.fail_turn(start);
    EXPECT_EQ(rotation.searchable({8}, later), ShardList{});
    rotation.add(ShardList{8});
    rotation.finish_turn(false);
    EXPECT_EQ(rotation.failed(), ShardList{});
}

TEST(ShardTakeover, begins_when_the_first_job_stays_and_ends_by_itself) {
    using detail::admission::Takeover;
    Takeover takeover;
    Takeover::Time now{};
    for (const auto& first : std::vector<std::optional<Id>>{{}, {}, Id(1), Id(2)}) {
        takeover.observe(first, now += Takeover::patience);
        EXPECT_FALSE(takeover.is_active(now));
    }
    takeover.observe(Id(2), now += Takeover::patience);
    EXPECT_TRUE(takeover.is_active(now));
    takeover.observe(Id(3), now += Takeover::duration);
    EXPECT_FALSE(takeover.is_active(now));
}

std::string shard_refusals(
    const rowq::Table<void>& table, const detail::SubscriptionOptions& options = {},
    detail::db::Kind kind = detail::db::Kind::postgres) {
    const std::string queue = "q";
    const detail::preflight::Request request{
        .table = detail::TableSpec(detail::Access::description(table)),
        .queue = queue,
        .options = options,
        .lease = std::chrono::seconds(30)};
    std::string text;
    for (const auto& finding : check_options(request, kind))
        text += finding.message.substr(0, finding.message.find(" cannot be combined"));
    return text;
}

TEST(ShardChecks, only_unordered_leases_on_postgres_pass) {
    const auto base = rowq::table("jobs").id("id").payload("payload").shard("bucket");
    const auto leased = base.locked_until("locked_until");
    EXPECT_EQ(shard_refusals(leased), "");
    EXPECT_EQ(
        shard_refusals(leased, {}, detail::db::Kind::mysql), "a shard column needs PostgreSQL");
    EXPECT_EQ(shard_refusals(base), "the row-lock strategy");
    EXPECT_EQ(shard_refusals(base.lock_key("{id}")), "the advisory strategy");
    const std::string ordered = "order across processes";
    EXPECT_EQ(shard_refusals(leased.queue("queue").order(rowq::Ordering::queue_relaxed)), ordered);

    const auto with = [&](auto change) {
        detail::SubscriptionOptions options;
        change(options);
        return shard_refusals(leased.partition_key("key"), options);
    };
    EXPECT_EQ(with([](auto& o) { o.custom.where = "true"; }), "");
    EXPECT_EQ(shard_refusals(leased.partition_key("key").order(rowq::Ordering::key)), ordered);
    EXPECT_EQ(with([](auto& o) { o.fair = true; }), "fair");
    EXPECT_EQ(with([](auto& o) { o.custom.drop = "SELECT 1"; }), "custom SQL other than where");
    EXPECT_EQ(
        with([](auto& o) {
            o.max_attempts = 1;
            o.dead_letter = "failed";
        }),
        "a dead-letter table");
}

TEST(ShardChecks, citus_must_distribute_by_the_shard) {
    const auto says = [](const detail::preflight::CitusTable& table, std::string_view words) {
        const auto findings = detail::preflight::check_topology({.citus = table}, {});
        return findings.size() == 1 && findings[0].message.find(words) != std::string::npos;
    };
    EXPECT_TRUE(
        detail::preflight::check_topology({.citus = {{"bucket", true, true, true}}}, {}).empty());
    EXPECT_TRUE(says({"", false, false, true}, "single-shard"));
    EXPECT_TRUE(says({"id", false, true, true}, "by \"id\""));
    EXPECT_TRUE(says({"bucket", true, false, true}, "replicates"));
    EXPECT_TRUE(says({"bucket", true, true, false}, "data node"));
}

}} // namespace rowq::test
