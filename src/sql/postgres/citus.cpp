#include "sql/postgres/citus.hpp"

#include "sql/text.hpp"
#include "table/buckets.hpp"

#include <fmt/format.h>

namespace rowq::detail::sql {

namespace {

constexpr std::string_view has_citus_extension =
    "SELECT 1 FROM pg_extension WHERE extname = 'citus'";

std::string citus_relation(std::string_view table) {
    return "to_regclass(" + literal(postgres_dialect().quote_table(table)) + ")";
}

} // namespace

Statement select_citus_extension() { return Statement(std::string(has_citus_extension)); }

Statement select_citus_distribution(const TableSpec& table) {
    return Statement(
        "SELECT column_to_column_name(logicalrelid, partkey), partmethod = 'h' AND repmodel = 's',"
        " (SELECT groupid = 0 FROM pg_dist_local_group) FROM pg_dist_partition"
        " WHERE logicalrelid = " +
        citus_relation(table.name()));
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
        citus_relation(table), all_buckets.size());
}

} // namespace rowq::detail::sql
