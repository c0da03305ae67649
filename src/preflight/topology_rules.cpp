#include "preflight/topology_rules.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <optional>

namespace rowq::detail::preflight {

namespace {

struct UnsafeFeature {
    std::string_view name;
    std::string_view reason;
    std::string_view alternative;
};

std::optional<UnsafeFeature> on_several_writers(Feature feature) {
    switch (feature) {
    case Feature::lease:
    case Feature::unique_keys: break;
    case Feature::row_lock:
        return UnsafeFeature{
            "the row-lock strategy", "one node does not see the row locks of another",
            "use the lease strategy"};
    case Feature::advisory:
        return UnsafeFeature{
            "the advisory strategy", "one node does not see the advisory locks of another",
            "use the lease strategy"};
    case Feature::ordering:
        return UnsafeFeature{
            "ordered delivery", "two nodes can start different jobs of a FIFO group at once",
            "use the lease strategy without fifo or ordered_by_key"};
    case Feature::serializable:
        return UnsafeFeature{
            "the isolation level serializable", "reads do not conflict across nodes",
            "use a lower level"};
    case Feature::unique_follow:
        return UnsafeFeature{
            "the conflict policy follow",
            "another node can start the waiting twin before the push commits",
            "use the policy replace or keep"};
    }
    return std::nullopt;
}

std::string_view single_writer_advice(db::WriteRouting routing) {
    if (routing == db::WriteRouting::one_of_several_hosts)
        return "connect through a proxy that sends all writes to one node (single_writer=true has "
               "no effect with several hosts, because processes can choose different ones)";
    return "send all writes to one node and add single_writer=true to the connection URL";
}

Findings check_cluster_features(const db::Cluster& cluster, const Features& features) {
    if (cluster.kind == db::ClusterKind::tidb)
        return {
            {ErrorCode::invalid_config,
             "TiDB is not supported, because it can accept SKIP LOCKED without locking the rows",
             "keep the job table on PostgreSQL, MySQL, MariaDB or SQLite"}};
    Findings findings;
    if (!cluster.several_writers()) return findings;
    for (const Feature feature : features) {
        const auto unsafe = on_several_writers(feature);
        if (!unsafe) continue;
        findings.push_back(
            {ErrorCode::invalid_config,
             fmt::format(
                 "{} is not safe on {}, because {}", unsafe->name, cluster_name(cluster.kind),
                 unsafe->reason),
             fmt::format("{}, or {}", unsafe->alternative, single_writer_advice(cluster.routing))});
    }
    return findings;
}

} // namespace

Feature feature_of(ClaimStrategy strategy) noexcept {
    if (strategy == ClaimStrategy::lease) return Feature::lease;
    return strategy == ClaimStrategy::row_lock ? Feature::row_lock : Feature::advisory;
}

Features features_of(const Request& request) {
    const Table& table = request.table;
    Features features{feature_of(table.strategy())};
    if (table.fifo() || request.options.ordered_by_key) features.push_back(Feature::ordering);
    if (table.isolation() == Isolation::serializable) features.push_back(Feature::serializable);
    return features;
}

std::string_view cluster_name(db::ClusterKind kind) noexcept {
    switch (kind) {
    case db::ClusterKind::none: break;
    case db::ClusterKind::group_single_primary: return "single-primary Group Replication";
    case db::ClusterKind::galera: return "a Galera cluster";
    case db::ClusterKind::group_multi_primary: return "multi-primary Group Replication";
    case db::ClusterKind::tidb: return "TiDB";
    }
    return "a single server";
}

Findings check_topology(const Topology& topology, const Features& features) {
    Findings findings = check_cluster_features(topology.cluster, features);
    if (topology.citus) findings = check_citus_table(*topology.citus);
    if (!topology.foreign_tables.empty())
        findings.push_back(
            {ErrorCode::invalid_config,
             fmt::format(
                 "foreign tables and partitions are not supported ({}), because the remote server "
                 "does not skip locked rows and commits separately",
                 fmt::join(topology.foreign_tables, ", ")),
             "use a local table or partition, or connect to the server that stores the rows"});
    return findings;
}

} // namespace rowq::detail::preflight
