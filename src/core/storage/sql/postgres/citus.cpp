#include "core/storage/sql/postgres/citus.hpp"

#include "core/storage/sql/text.hpp"

namespace rowq::detail::sql {

// Needs Citus 12, which has introduced distributed schemas.
Statement select_citus_table(const TableSpec& table) {
    return Statement(
        "SELECT colocationid IN (SELECT colocationid FROM pg_dist_schema),"
        " (SELECT groupid = 0 FROM pg_dist_local_group) FROM pg_dist_partition"
        " WHERE logicalrelid = to_regclass(" +
        literal(postgres_dialect().quote_table(table.name())) + ")");
}

Statement select_distributed_schema(const std::string& name) {
    return Statement(
        "SELECT 1 FROM pg_dist_schema JOIN pg_namespace ON oid = schemaid WHERE nspname = " + name);
}

Statement require_two_phase_commit(const std::string& quoted_table) {
    return Statement("INSERT INTO " + quoted_table + " SELECT FROM generate_series(1, 0)");
}

} // namespace rowq::detail::sql
