#include "core/storage/sql/schema/topology.hpp"

#include "core/storage/sql/schema/column_types.hpp"
#include "core/storage/sql/text.hpp"

#include <string>

namespace rowq::detail::sql {

// Avoids pg_partition_tree(), which waits for locks and ignores inheritance.
std::optional<Statement> select_foreign_tables(
    db::Kind kind, const TableSpec& table, std::string_view dead_letter_table) {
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

Statement select_is_job_table(db::Kind kind, const TableSpec& table, const TableSpec& other) {
    const auto& dialect = dialect_for(kind);
    if (kind == db::Kind::postgres) {
        const auto oid = [&](const TableSpec& one) {
            return "CAST(to_regclass(" + literal(dialect.quote_table(one.name())) + ") AS oid)";
        };
        return Statement(
            "WITH RECURSIVE rowq_tree(relid) AS (SELECT " + oid(table) +
            " UNION ALL SELECT inhrelid FROM pg_inherits JOIN rowq_tree ON inhparent = relid)"
            " SELECT count(*) > 0 FROM rowq_tree WHERE relid = " +
            oid(other));
    }
    const auto full_name = [&](const TableSpec& one) -> Sql {
        const Sql relation = Sql::value(std::string(one.relation()));
        const Sql schema = Sql::value(std::string(one.schema()));
        if (kind == db::Kind::sqlite)
            return "lower(COALESCE(NULLIF(" + schema + ", ''), (SELECT schema FROM" +
                   " pragma_table_list(" + relation + "))) || '.' || " + relation + ")";
        const Sql name = "CONCAT(" + (one.schema().empty() ? Sql("DATABASE()") : schema) +
                         ", '.', " + relation + ")";
        return "CAST(IF(@@lower_case_table_names = 0, " + name + ", LOWER(" + name +
               ")) AS binary)";
    };
    return ("SELECT " + full_name(table) + " = " + full_name(other)).build(dialect);
}

// A UNION gives its values the type and collation of the column, and removes those that are equal.
Statement select_is_same_queue(
    db::Kind kind, const TableSql& t, const std::string& first, const std::string& second) {
    const auto* column = t.find(Role::queue);
    const auto stored = [&](const std::string& name) -> Sql {
        Sql value = Sql::value(name);
        if (column == nullptr || kind == db::Kind::postgres) return value;
        if (is_integer(*column)) return value + " + 0";
        // MySQL drops the trailing spaces of a char column, whatever its collation.
        if (kind != db::Kind::sqlite && without_length(column->type) == "char")
            return "RTRIM(" + value + ")";
        return value;
    };
    return t.statement(
        "SELECT count(*) = 1 FROM (SELECT " + t.column(Role::queue) + " FROM " + t.name +
        " WHERE 1 = 0 UNION SELECT " + stored(first) + " UNION SELECT " + stored(second) +
        ") AS rowq_names");
}

} // namespace rowq::detail::sql
