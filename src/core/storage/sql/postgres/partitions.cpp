#include "core/storage/sql/postgres/partitions.hpp"

#include <algorithm>

namespace rowq::detail::sql {

// Avoids pg_partition_tree(), which waits for locks on the partitions.
std::string postgres_leaves(const Dialect& dialect, const TableSpec& table) {
    return "WITH RECURSIVE rowq_tree(relid) AS (SELECT inhrelid FROM pg_inherits"
           " WHERE inhparent = to_regclass(" +
           literal(dialect.quote_table(table.name())) +
           ") UNION ALL SELECT inhrelid FROM pg_inherits JOIN rowq_tree ON inhparent = relid)"
           " SELECT relid FROM rowq_tree WHERE (SELECT relispartition AND relkind = 'r'"
           " FROM pg_class WHERE oid = relid)";
}

// Plain SQL cannot raise an error, so this casts the error message to boolean.
Sql postgres_require_unique_id(const TableSql& t, const Sql& id) {
    if (!t.catalog.ids_may_repeat) return {};
    return "(SELECT CASE WHEN count(*) < 2 THEN true ELSE CAST(concat('rowq: ', count(*),"
           " ' rows have this id; give each row an id of its own') AS boolean) END FROM " +
           t.name + " WHERE " + t.id + " = " + id + ")";
}

std::vector<std::string> postgres_partition_warnings(const TableSql& t) {
    std::vector<std::string> warnings;
    const auto* id = t.find(Role::id);
    if (!t.catalog.ids_may_repeat || id == nullptr) return warnings;
    if (!id->default_value && id->type != "uuid")
        warnings.push_back(
            "nothing keeps column " + t.id +
            " unique across partitions, and jobs that share an id cannot be finished; "
            "fill it from one sequence");
    const auto finds_ids = [&](const CatalogIndex& index) {
        return index.predicate.empty() && !index.columns.empty() && index.columns[0] == id->name;
    };
    if (std::ranges::none_of(t.catalog.indexes, finds_ids))
        warnings.push_back(
            "no index starts with column " + t.id + ", so each job scans all partitions; add: " +
            t.dialect.index_ddl(t.table, {"_by_id", "(" + t.id + ")", ""}));
    return warnings;
}

} // namespace rowq::detail::sql
