#include "sql/topology.hpp"

#include "sql/text.hpp"

#include <string>

namespace rowq::detail::sql {

// Avoids pg_partition_tree(), which waits for locks and ignores inheritance.
std::optional<Statement> select_foreign_tables(
    db::Kind kind, const Table& table, std::string_view dead_letter_table) {
    if (kind != db::Kind::postgres) return std::nullopt;
    const auto root = [&](std::string_view name) {
        return "(CAST(to_regclass(" + literal(dialect_for(kind).quote_table(name)) + ") AS oid))";
    };
    std::string roots = root(table.name());
    if (!dead_letter_table.empty()) roots += ", " + root(dead_letter_table);
    return Statement(
        "WITH RECURSIVE rowq_tree(relid) AS (VALUES " + roots +
        " UNION ALL SELECT inhrelid FROM pg_inherits JOIN rowq_tree ON inhparent = relid)"
        " SELECT CAST(CAST(relid AS regclass) AS text) FROM rowq_tree"
        " WHERE (SELECT relkind = 'f' FROM pg_class WHERE oid = relid) LIMIT 5");
}

} // namespace rowq::detail::sql
