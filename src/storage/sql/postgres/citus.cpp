#include "storage/sql/postgres/citus.hpp"

#include "model/table/shards.hpp"
#include "storage/sql/control/control_tables.hpp"
#include "storage/sql/text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>

namespace rowq::detail::sql {

namespace {

constexpr std::string_view has_citus_extension =
    "SELECT 1 FROM pg_extension WHERE extname = 'citus'";

std::string citus_relation(std::string_view table) {
    return "to_regclass(" + literal(postgres_dialect().quote_table(table)) + ")";
}

// Selects the control tables beside the job table that every node needs, and that are IN or NOT IN
// Citus's metadata.
std::string shared_tables(std::string_view table, std::string_view is_managed) {
    std::vector<std::string_view> names;
    std::ranges::copy_if(control_tables, std::back_inserter(names), is_on_every_node);
    return fmt::format(
        "SELECT oid FROM pg_class WHERE relname IN ('{}') AND relnamespace = (SELECT relnamespace"
        " FROM pg_class WHERE oid = {}) AND oid {} (SELECT logicalrelid FROM pg_dist_partition)",
        fmt::join(names, "', '"), citus_relation(table), is_managed);
}

} // namespace

// The others are joined with ordinary job tables, and serve no table with shards.
bool is_on_every_node(std::string_view control_table) {
    constexpr std::array local{
        unique_windows_table, promises_table, waits_table, wakeups_table, sweeps_table};
    return std::ranges::count(local, control_table) == 0;
}

Statement select_citus_extension() { return Statement(std::string(has_citus_extension)); }

Statement select_citus_distribution(const TableSpec& table) {
    return Statement(
        "SELECT column_to_column_name(logicalrelid, partkey), partmethod = 'h' AND repmodel = 's',"
        " (SELECT groupid = 0 FROM pg_dist_local_group), EXISTS (" +
        shared_tables(table.name(), "IN") +
        ") FROM pg_dist_partition"
        " WHERE logicalrelid = " +
        citus_relation(table.name()));
}

Statement select_shard_placements(const TableSpec& table) {
    return Statement(fmt::format(
        "SELECT nodename || ':' || nodeport, groupid = (SELECT groupid FROM pg_dist_local_group), bucket"
        " FROM pg_dist_shard JOIN pg_dist_placement USING (shardid) JOIN pg_dist_node USING (groupid),"
        " unnest(ARRAY[{}]) AS bucket WHERE logicalrelid = {} AND noderole = 'primary' AND"
        " hashint4(bucket) BETWEEN CAST(shardminvalue AS integer) AND CAST(shardmaxvalue AS integer)"
        " ORDER BY 2 DESC, 1, 3",
        fmt::join(all_shards, ","), citus_relation(table.name())));
}

// Unlike reference tables, managed local tables can be written while a data node is down.
std::string share_control_tables_ddl(std::string_view table) {
    return fmt::format(
        "DO $rowq$\n"
        "BEGIN\n"
        "    PERFORM pg_advisory_xact_lock(hashtextextended('rowq init', 0));\n"
        "    IF EXISTS (SELECT 1 FROM pg_dist_node WHERE groupid = 0) THEN\n"
        "        PERFORM citus_add_local_table_to_metadata(one) FROM unnest(ARRAY({})) AS one;\n"
        "    END IF;\n"
        "END\n"
        "$rowq$",
        shared_tables(table, "NOT IN"));
}

std::string require_citus_ddl() {
    return fmt::format(
        "DO $rowq$\n"
        "BEGIN\n"
        "    IF NOT EXISTS ({}) THEN\n"
        "        RAISE 'a distributed table needs Citus: run CREATE EXTENSION citus and add the "
        "data nodes, or leave --with distributed out';\n"
        "    ELSIF NOT citus_is_coordinator() THEN\n"
        "        RAISE 'this server is a Citus data node: connect to the coordinator';\n"
        "    END IF;\n"
        "END\n"
        "$rowq$",
        has_citus_extension);
}

std::string distribute_table_ddl(std::string_view table) {
    return fmt::format(
        "DO $rowq$\n"
        "BEGIN\n"
        "    PERFORM pg_advisory_xact_lock(hashtextextended('rowq init', 0));\n"
        "    IF NOT EXISTS (SELECT 1 FROM pg_dist_partition WHERE logicalrelid = {0}) THEN\n"
        "        SET LOCAL citus.shard_replication_factor = 1;\n"
        "        PERFORM create_distributed_table({0}, 'bucket', colocate_with => 'none',"
        " shard_count => {1});\n"
        "    END IF;\n"
        "END\n"
        "$rowq$",
        citus_relation(table), all_shards.size());
}

} // namespace rowq::detail::sql
