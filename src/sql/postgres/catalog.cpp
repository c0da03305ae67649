#include "sql/postgres/catalog.hpp"

#include "sql/postgres/partitions.hpp"
#include "sql/text.hpp"

namespace rowq::detail::sql {

// Reports a domain as its base type, and an enum as MySQL does.
// Returns no rows if the table does not exist.
Statement postgres_columns(const Dialect& dialect, const Table& table) {
    Sql text;
    text
        << "SELECT CAST(a.attname AS text), CASE WHEN t.typtype = 'd'"
           " THEN format_type(t.typbasetype, t.typtypmod)"
           " WHEN t.typtype = 'e' THEN (SELECT 'enum(' || string_agg(quote_literal(enumlabel), ','"
           " ORDER BY enumsortorder) || ')' FROM pg_enum WHERE enumtypid = t.oid)"
           " ELSE format_type(a.atttypid, a.atttypmod) END,"
           " NOT (a.attnotnull OR t.typnotnull), a.attgenerated <> '',"
           " CASE WHEN a.attidentity <> '' THEN 'identity' ELSE COALESCE((SELECT pg_get_expr(adbin, 0)"
           " FROM pg_attrdef WHERE adrelid = a.attrelid AND adnum = a.attnum"
           " AND a.attgenerated = ''), t.typdefault) END"
           ", CASE getdatabaseencoding() WHEN 'UTF8' THEN 4 ELSE 1 END"
           " FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid"
           " WHERE a.attrelid = to_regclass("
        << literal(dialect.quote_table(table.name()))
        << ") AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum";
    return text.build(dialect);
}

// Reports any column order other than ASC NULLS LAST as descending, because it too forces a sort.
// If all partitions have an index of their own with the same definition, reports one of those too.
Statement postgres_indexes(const Dialect& dialect, const Table& table) {
    Sql text;
    text << "SELECT CAST(c.relname AS text), k.position, CAST(a.attname AS text),"
            " i.indoption[CAST(k.position AS integer) - 1] <> 0,"
            " pg_get_expr(i.indpred, i.indrelid)"
            " FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid"
            " JOIN pg_am m ON m.oid = c.relam AND m.amname = 'btree'"
            " CROSS JOIN LATERAL unnest(CAST(i.indkey AS smallint[]))"
            " WITH ORDINALITY AS k(number, position)"
            " LEFT JOIN pg_attribute a ON a.attrelid = i.indrelid"
            " AND a.attnum = k.number AND k.number > 0"
            " WHERE i.indexrelid = ANY(ARRAY(WITH rowq_leaves AS ("
         << postgres_leaves(dialect, table)
         << ") SELECT min(indexrelid) FROM pg_index WHERE indrelid = ANY(ARRAY(TABLE rowq_leaves))"
            " AND indisvalid AND NOT (SELECT relispartition FROM pg_class WHERE oid = indexrelid)"
            " GROUP BY substring(pg_get_indexdef(indexrelid) FROM ' USING .*')"
            " HAVING count(DISTINCT indrelid) = (SELECT count(*) FROM rowq_leaves)"
            " UNION ALL SELECT indexrelid FROM pg_index WHERE indrelid = to_regclass("
         << literal(dialect.quote_table(table.name()))
         << "))) AND i.indisvalid AND k.position <= i.indnkeyatts ORDER BY 1, 2";
    return text.build(dialect);
}

// An index does not cover a column whose own collation treats more values as equal.
Statement postgres_unique_keys(const Dialect& dialect, const Table& table) {
    return {
        "SELECT CAST(indexrelid AS bigint), CAST(attname AS text) FROM pg_index"
        " CROSS JOIN LATERAL generate_series(0, indnkeyatts - 1) AS k(position)"
        " LEFT JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[position]"
        " AND (attcollation = indcollation[position]"
        " OR (SELECT collisdeterministic FROM pg_collation WHERE oid = attcollation))"
        " WHERE indisunique AND indisvalid AND indpred IS NULL AND indrelid = to_regclass(" +
        literal(dialect.quote_table(table.name())) + ") ORDER BY 1"};
}

Statement postgres_table_kind(const Dialect& dialect, const Table& table) {
    return {
        "SELECT CASE relkind WHEN 'p' THEN 'partitioned' WHEN 'v' THEN 'view' ELSE 'parent' END"
        " FROM pg_class WHERE (relkind IN ('p', 'v') OR EXISTS (SELECT FROM pg_inherits WHERE inhparent = oid))"
        " AND oid = to_regclass(" +
        literal(dialect.quote_table(table.name())) + ")"};
}

} // namespace rowq::detail::sql
