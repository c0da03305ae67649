#include "db/mysql/cluster_detection.hpp"

#include "base/value_conversions.hpp"
#include "db/mysql/connection.hpp"

#include <rowq/new_connection.hpp>

#include <fmt/format.h>

#include <map>
#include <string>

namespace rowq::detail::db {

// Reads the configuration instead of the membership, because a cluster of one node can grow, and a
// node that has left can rejoin, while its sessions stay open.
ClusterKind detect_cluster(Runner& session, std::string_view version, std::string_view name) try {
    if (version.find("TiDB") != std::string_view::npos) return ClusterKind::tidb;

    // Unlike @@name, SHOW does not fail for a variable that the server lacks.
    const Query show("SHOW VARIABLES WHERE Variable_name IN ('wsrep_on', 'wsrep_provider',"
                     " 'group_replication_group_name', 'group_replication_single_primary_mode')");
    const Call call{&show, {}};
    const auto results = session.run({&call, 1});
    const auto& rows = results.front();
    std::map<std::string, std::string> variables;
    for (std::size_t i = 0; i < rows.rows(); ++i)
        variables[as_text(rows.at(i, 0)).value_or("")] = as_text(rows.at(i, 1)).value_or("");

    const auto& provider = variables["wsrep_provider"];
    if (!provider.empty() && provider != "none" && variables["wsrep_on"] != "OFF")
        return ClusterKind::galera;
    if (variables["group_replication_group_name"].empty()) return ClusterKind::none;
    return variables["group_replication_single_primary_mode"] == "ON"
               ? ClusterKind::group_single_primary
               : ClusterKind::group_multi_primary;
} catch (const Error& error) {
    throw Error(
        ErrorCode::connect,
        fmt::format("cannot connect to {}: cannot read its variables: {}", name, error.what()),
        {.retryable = true});
}

// As an on-connect hook, the setting is repeated after each reset of the session.
void enable_causal_reads(MysqlConnection& connection, ClusterKind cluster) {
    if (!Cluster{cluster}.is_multi_primary()) return;
    connection.set_up([&](NewConnection& session) {
        session.run(
            cluster == ClusterKind::galera
                ? "SET SESSION wsrep_sync_wait = 7" // a bit mask: reads, changes and inserts
                : "SET SESSION group_replication_consistency = 'BEFORE'");
    });
}

} // namespace rowq::detail::db
