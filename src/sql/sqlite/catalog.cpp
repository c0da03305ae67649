#include "sql/sqlite/catalog.hpp"

#include "sql/text.hpp"

namespace rowq::detail::sql {

namespace {

std::string pragma(std::string_view function, const Table& table) {
    std::string text = std::string(function) + "(" + literal(table.relation());
    if (!table.schema().empty()) text += ", " + literal(table.schema());
    return text + ")";
}

// Returns the SQL condition that a column is an alias of the rowid. Such a column is implicitly NOT
// NULL and indexed.
std::string is_rowid(const Table& table) {
    return "(pk = 1 AND upper(type) = 'INTEGER' AND (SELECT count(*) FROM " +
           pragma("pragma_table_xinfo", table) + " WHERE pk > 0) = 1)";
}

} // namespace

Statement sqlite_columns(const Dialect& dialect, const Table& table) {
    Sql text;
    text << "SELECT name, type, \"notnull\" = 0 AND NOT " << is_rowid(table)
         << ", hidden IN (2, 3), CASE WHEN " << is_rowid(table)
         << " THEN 'identity' ELSE dflt_value END FROM " << pragma("pragma_table_xinfo", table)
         << " WHERE hidden <> 1 ORDER BY cid";
    return text.build(dialect);
}

Statement sqlite_indexes(const Dialect& dialect, const Table& table) {
    const bool schema = !table.schema().empty();
    Sql text;
    text << "SELECT l.name, x.seqno, x.name, x.\"desc\", CASE WHEN l.partial THEN"
            " (SELECT substr(flat, instr(upper(flat), ' WHERE ') + 7) FROM (SELECT"
            " replace(replace(replace(s.sql, char(9), ' '), char(10), ' '), char(13), ' ') AS flat"
            " FROM "
         << (schema ? dialect.quote(table.schema()) + "." : "")
         << "sqlite_master s WHERE s.type = 'index' AND s.name = l.name)) END FROM "
         << pragma("pragma_index_list", table) << " l JOIN pragma_index_xinfo(l.name"
         << (schema ? ", " + literal(table.schema()) : "")
         << ") x ON x.key = 1 UNION ALL SELECT '(rowid)', 0, COALESCE((SELECT name FROM "
         << pragma("pragma_table_xinfo", table) << " WHERE " << is_rowid(table)
         << "), 'rowid'), 0, NULL FROM pragma_table_list(" << literal(table.relation())
         << ") WHERE schema = " << literal(schema ? table.schema() : "main")
         << " AND type = 'table' AND NOT wr ORDER BY 1, 2";
    return text.build(dialect);
}

// An index does not cover a column whose own collation treats more values as equal. No pragma gives
// a column's collation, so this looks for an explicit BINARY on a table that names another.
Statement sqlite_unique_keys(const Dialect& dialect, const Table& table) {
    const auto schema = table.schema().empty() ? "" : dialect.quote(table.schema()) + ".";
    const auto definition = [&](const std::string& name) {
        return "(SELECT sql FROM " + schema + "sqlite_master WHERE name = " + name +
               " COLLATE NOCASE)";
    };
    const auto of_table = definition(literal(table.relation()));
    const auto is_stricter = "upper(x.coll) = 'BINARY' AND (" + of_table +
                             " LIKE '%collate%nocase%' OR " + of_table +
                             " LIKE '%collate%rtrim%') AND COALESCE(" + definition("l.name") +
                             ", " + of_table + ") LIKE '%collate%binary%'";
    return {
        "SELECT l.name, CASE WHEN " + is_stricter + " THEN NULL ELSE x.name END FROM " +
        pragma("pragma_index_list", table) + " l JOIN pragma_index_xinfo(l.name" +
        (table.schema().empty() ? "" : ", " + literal(table.schema())) +
        ") x WHERE l.\"unique\" AND NOT l.partial AND x.key UNION ALL SELECT '(rowid)', name FROM " +
        pragma("pragma_table_xinfo", table) + " WHERE " + is_rowid(table) + " ORDER BY 1"};
}

} // namespace rowq::detail::sql
