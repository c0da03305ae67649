#include "preflight/citus_table.hpp"

#include "base/value_conversions.hpp"
#include "query/bind.hpp"
#include "sql/postgres/citus.hpp"

#include <fmt/format.h>

#include <utility>

namespace rowq::detail::preflight {

std::optional<CitusTable> read_citus_table(db::Database& database, const Table& table) {
    if (database.kind() != db::Kind::postgres ||
        query::fetch(database, sql::select_citus_extension(), {}).rows() == 0)
        return std::nullopt;
    const auto found = query::fetch(database, sql::select_citus_distribution(table), {});
    if (found.rows() == 0) return std::nullopt;
    const auto column = as_text(found.at(0, 0)).value_or("");
    return CitusTable{
        .column = column,
        .by_bucket = table.bucketed() && column == table.column(Role::bucket),
        .single_copy = as_bool(found.at(0, 1)) == true,
        .on_coordinator = as_bool(found.at(0, 2)) == true};
}

Findings check_citus_table(const CitusTable& table) {
    const auto refusal = [](std::string message, std::string hint) {
        return Findings{{ErrorCode::invalid_config, std::move(message), std::move(hint)}};
    };
    const std::string supported =
        "use a table from \"rowq init --distributed\" with leases and the role bucket in its "
        "description, or keep the table out of Citus with undistribute_table()";
    if (table.column.empty())
        return refusal(
            "Citus reference, single-shard and managed local tables are not supported", supported);
    if (!table.by_bucket)
        return refusal(
            fmt::format(
                "Citus distributes the table by \"{}\", which is not described as its bucket "
                "column, so claims and settlements cannot name their shard",
                table.column),
            supported);
    if (!table.single_copy)
        return refusal(
            "Citus replicates the table's shards, so claims cannot lock rows",
            "distribute it with citus.shard_replication_factor = 1, and give each node a standby");
    if (!table.on_coordinator)
        return refusal(
            "this server is a Citus data node, which sees neither the control tables nor the "
            "notifications of other nodes",
            "connect workers to the coordinator");
    return {};
}

} // namespace rowq::detail::preflight
