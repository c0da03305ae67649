// The decision table of features and topologies, and how a server's variables name its cluster.
#include "core/engine/preflight/topology.hpp"

#include <rowq/table.hpp>

#include <gtest/gtest.h>

#include <set>
#include <string>

#if ROWQ_WITH_MYSQL
#include "core/storage/db/mysql/host_check.hpp"
#endif

namespace rowq::test { namespace {

class TopologyRules : public ::testing::Test {
protected:
    using ClusterKind = detail::db::ClusterKind;
    using Routing = detail::db::WriteRouting;
    using Names = std::set<std::string>;

    [[nodiscard]] detail::preflight::Findings check(
        detail::db::Cluster cluster, const rowq::Table<void>& table) const {
        const detail::preflight::Request request{
            .table = detail::TableSpec(detail::Access::description(table)),
            .queue = queue,
            .options = options,
            .lease = std::chrono::seconds(30)};
        return check_topology({.cluster = cluster}, traits_of(request, detail::db::Kind::mysql));
    }
    [[nodiscard]] Names allowed(detail::db::Cluster cluster) const {
        Names names;
        for (const auto& [name, table] :
             {std::pair("lease", leased.isolation(Isolation::repeatable_read)),
              {"row lock", plain},
              {"advisory", plain.lock_key("{id}")},
              {"fifo", leased.order(rowq::Ordering::queue_relaxed)},
              {"serializable", leased.isolation(Isolation::serializable)}}) {
            if (check(cluster, table).empty()) names.insert(name);
        }
        return names;
    }

    const rowq::Table<void> plain = rowq::table("jobs").id("id").queue("queue").payload("payload");
    const rowq::Table<void> leased = plain.locked_until("locked_until");
    const Names all{"lease", "row lock", "advisory", "fifo", "serializable"};
    const std::string queue;
    detail::SubscriptionOptions options;
};

TEST_F(TopologyRules, one_writable_node_allows_everything) {
    for (const auto kind : {ClusterKind::none, ClusterKind::group_single_primary}) {
        for (const auto routing :
             {Routing::any_node, Routing::one_node, Routing::one_of_several_hosts})
            EXPECT_EQ(allowed({kind, routing}), all);
    }
}

TEST_F(TopologyRules, citus_allows_leases_in_a_distributed_schema) {
    const auto refusal = [&](const rowq::Table<void>& table, bool in_distributed_schema = true) {
        const detail::preflight::Request request{
            .table = detail::TableSpec(detail::Access::description(table)),
            .queue = queue,
            .options = options,
            .lease = std::chrono::seconds(30)};
        const auto findings = check_topology(
            {.citus = detail::preflight::CitusTable{in_distributed_schema, true}},
            traits_of(request, detail::db::Kind::postgres));
        return findings.empty() ? "" : findings.front().hint;
    };
    EXPECT_EQ(refusal(leased), "");
    EXPECT_EQ(refusal(leased.partition_key("key").order(Ordering::key)), "");
    EXPECT_EQ(refusal(plain), "use the lease strategy");
    EXPECT_EQ(refusal(plain.lock_key("{id}")), "use the lease strategy");
    EXPECT_TRUE(refusal(leased.order(Ordering::queue)).starts_with("order by key"));
    EXPECT_TRUE(refusal(leased, false).ends_with("citus_schema_distribute()"));
}

TEST_F(TopologyRules, several_writers_allow_what_certification_protects) {
    const Names certified{"lease"};
    for (const auto kind : {ClusterKind::galera, ClusterKind::group_multi_primary}) {
        EXPECT_EQ(allowed({kind, Routing::any_node}), certified);
        EXPECT_EQ(allowed({kind, Routing::one_of_several_hosts}), certified);
        EXPECT_EQ(allowed({kind, Routing::one_node}), all);
    }
}

TEST_F(TopologyRules, tidb_allows_nothing) {
    EXPECT_EQ(allowed({ClusterKind::tidb, Routing::any_node}), Names());
    EXPECT_EQ(allowed({ClusterKind::tidb, Routing::one_node}), Names());
    EXPECT_EQ(check({ClusterKind::tidb}, plain.order(rowq::Ordering::queue_relaxed)).size(), 1U);
}

TEST_F(TopologyRules, refusal_names_the_topology_and_what_works) {
    const auto findings = check({ClusterKind::galera}, plain.order(rowq::Ordering::queue_relaxed));
    ASSERT_EQ(findings.size(), 2U);
    EXPECT_EQ(findings[0].code, ErrorCode::invalid_config);
    EXPECT_EQ(
        findings[0].text(),
        "the server is part of a Galera cluster, and the row-lock strategy cannot be combined with "
        "a cluster with several writers, because each node has its own row locks"
        ": use the lease strategy, or send all writes to one node and add "
        "single_writer=true to the connection URL");

    const auto several = check(
        {ClusterKind::group_multi_primary, Routing::one_of_several_hosts}, plain.lock_key("{id}"));
    EXPECT_NE(several.at(0).message.find("multi-primary Group Replication"), std::string::npos);
    EXPECT_NE(several.at(0).hint.find("no effect with several hosts"), std::string::npos);
}

TEST_F(TopologyRules, foreign_tables_are_refused_by_name) {
    const auto findings = detail::preflight::check_topology({.foreign_tables = {"a", "b"}}, {});
    ASSERT_EQ(findings.size(), 1U);
    EXPECT_NE(findings[0].message.find("(a, b)"), std::string::npos);
}

TEST_F(TopologyRules, ordered_keys_count_as_ordered_delivery) {
    EXPECT_EQ(
        check({ClusterKind::galera}, leased.partition_key("key").order(rowq::Ordering::key)).size(),
        1U);
}

#if ROWQ_WITH_MYSQL
TEST_F(TopologyRules, cluster_follows_from_the_variables) {
    struct Variables final : detail::db::Runner {
        detail::db::Results run(std::span<const detail::db::Call>, detail::db::Frame) override {
            detail::db::Results results;
            results.push_back({2, 0, {shown.begin(), shown.end()}});
            return results;
        }
        std::vector<std::string> shown;
    };
    const auto detect = [](std::vector<std::string> shown, const char* version = "8.4.2") {
        Variables server;
        server.shown = std::move(shown);
        return detail::db::detect_cluster(server, version, "");
    };
    EXPECT_EQ(detect({}), ClusterKind::none);
    EXPECT_EQ(detect({}, "8.0.11-TiDB-v8.5.0"), ClusterKind::tidb);
    EXPECT_EQ(detect({"wsrep_on", "ON", "wsrep_provider", "/galera.so"}), ClusterKind::galera);
    EXPECT_EQ(detect({"wsrep_on", "OFF", "wsrep_provider", "/galera.so"}), ClusterKind::none);
    EXPECT_EQ(detect({"wsrep_on", "ON", "wsrep_provider", "none"}), ClusterKind::none);
    const std::string group = "group_replication_group_name";
    const std::string one_primary = "group_replication_single_primary_mode";
    EXPECT_EQ(detect({group, "", one_primary, "OFF"}), ClusterKind::none);
    EXPECT_EQ(detect({group, "a", one_primary, "ON"}), ClusterKind::group_single_primary);
    EXPECT_EQ(detect({group, "a", one_primary, "OFF"}), ClusterKind::group_multi_primary);
}
#endif

}} // namespace rowq::test
