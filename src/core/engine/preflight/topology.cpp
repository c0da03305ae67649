#include "core/engine/preflight/topology.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/postgres/citus.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "core/storage/sql/schema/topology.hpp"
#include "core/storage/sql/states/unique_slots.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace rowq::detail::preflight {

namespace {

Findings check_citus_table(const CitusTable& table, Traits traits) {
    if (!table.in_distributed_schema)
        return {
            {ErrorCode::invalid_config,
             "Citus manages the table, but not as part of a distributed schema, so its jobs and its "
             "control tables can lie on different nodes",
             "take the table out of Citus with undistribute_table(); to spread your queues, keep each "
             "job table in a schema of its own, and pass that to citus_schema_distribute()"}};
    traits.push_back(trait::distributed_schema);
    return check_rules(traits);
}

std::string_view single_writer_advice(db::WriteRouting routing) {
    if (routing == db::WriteRouting::one_of_several_hosts)
        return "connect through a proxy that sends all writes to one node (single_writer=true has "
               "no effect with several hosts, because processes can choose different ones)";
    return "send all writes to one node and add single_writer=true to the connection URL";
}

Findings check_cluster_traits(const db::Cluster& cluster, Traits traits) {
    if (cluster.kind == db::ClusterKind::tidb)
        return {
            {ErrorCode::invalid_config,
             "TiDB is not supported, because it can accept SKIP LOCKED without locking the rows",
             "keep the job table on PostgreSQL, MySQL, MariaDB or SQLite"}};
    if (!cluster.several_writers()) return {};
    traits.push_back(trait::several_writers);
    auto findings = check_rules(traits);
    for (auto& finding : findings) {
        finding.message.insert(
            0, fmt::format("the server is part of {}, and ", cluster_name(cluster.kind)));
        finding.hint.append(", or ").append(single_writer_advice(cluster.routing));
    }
    return findings;
}

} // namespace

// Row and advisory locks need a single writer, where nothing conflicts.
std::optional<std::string> cluster_index_ddl(db::Database& database, const sql::TableSql& t) {
    const auto cluster = database.cluster();
    if (cluster.kind != db::ClusterKind::galera || !cluster.several_writers() ||
        !t.uses(ClaimStrategy::lease))
        return std::nullopt;
    return sql::galera_index_ddl(t, [&](const sql::Statement& statement) {
        return as_text(query::fetch(database, statement, {}).at(0, 0)).value();
    });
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

Findings check_topology(const Topology& topology, const Traits& traits) {
    Findings findings = check_cluster_traits(topology.cluster, traits);
    if (topology.citus) findings = check_citus_table(*topology.citus, traits);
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

std::optional<CitusTable> read_citus_table(db::Database& database, const TableSpec& table) {
    if (database.kind() != db::Kind::postgres || !database.server().has_citus) return std::nullopt;
    const auto found = query::fetch(database, sql::select_citus_table(table), {});
    if (found.rows() == 0) return std::nullopt;
    return CitusTable{as_bool(found.at(0, 0)) == true, as_bool(found.at(0, 1)) == true};
}

bool is_in_distributed_schema(db::Database& database, const TableSpec& table) {
    return read_citus_table(database, table).value_or(CitusTable{}).in_distributed_schema;
}

Topology read_topology(
    db::Database& database, const TableSpec& table, std::string_view dead_letter_table) {
    Topology topology;
    if (const auto select = sql::select_foreign_tables(database.kind(), table, dead_letter_table)) {
        const auto names = query::fetch(database, *select, {});
        for (const auto& name : names.values)
            topology.foreign_tables.push_back(as_text(name).value_or(""));
    }
    static_cast<void>(database.server()); // the first connection detects the cluster
    topology.citus = read_citus_table(database, table);
    topology.cluster = database.cluster();
    return topology;
}

std::string problem_with_destination(
    db::Database& database, const sql::TableSql& t, const std::string& queue,
    const std::string& destination) {
    const auto* column = t.find(Role::queue);
    const bool has_length = column != nullptr && sql::is_text(*column) &&
                            database.kind() != db::Kind::sqlite; // which ignores it
    const auto length = has_length ? sql::declared_length(*column) : std::nullopt;
    const auto characters = std::ranges::count_if(
        destination, [](char c) { return (static_cast<unsigned char>(c) & 0xc0U) != 0x80U; });
    if (length && characters > *length)
        return fmt::format("the queue column holds only {} characters", *length);
    if (queue.empty()) return {};
    const auto statement = sql::select_is_same_queue(database.kind(), t, queue, destination);
    if (as_bool(query::fetch(database, statement, {}).at(0, 0)) != true) return {};
    return fmt::format("the queue column treats it as equal to \"{}\"", queue);
}

bool is_job_table(db::Database& database, const TableSpec& table, const std::string& name) {
    const auto statement = sql::select_is_job_table(database.kind(), table, table.named(name));
    return as_bool(query::fetch(database, statement, {}).at(0, 0)) == true;
}

} // namespace rowq::detail::preflight
