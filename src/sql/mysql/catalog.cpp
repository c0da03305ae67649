#include "sql/mysql/catalog.hpp"

#include "sql/text.hpp"

#include <rowq/table.hpp>

namespace rowq::detail::sql {

namespace {

void where_table(Sql& text, const Table& table) {
    text << " WHERE table_name = " << literal(table.relation()) << " AND table_schema = "
         << (table.schema().empty() ? "DATABASE()" : literal(table.schema()));
}

// Reports a table that does not use InnoDB. rowq needs row locks, and transactions to roll back a
// partial dead-letter move.
void other_engine(Sql& text, const Dialect& dialect, const Table& table) {
    const std::string name = dialect.quote_table(table.name());
    text << "SELECT CONCAT(" << literal(name + " uses the storage engine ")
         << ", engine, ', but rowq needs the transactions and row locks of InnoDB: ', "
         << literal("ALTER TABLE " + name + " ENGINE = InnoDB")
         << ") FROM information_schema.tables";
    where_table(text, table);
    text << " AND engine <> 'InnoDB' UNION ALL ";
}

} // namespace

Statement mysql_columns(const Dialect& dialect, const Table& table) {
    Sql text;
    text << "SELECT column_name, column_type, is_nullable = 'YES',"
            " COALESCE(generation_expression, '') <> '',"
            " IF(extra LIKE '%auto_increment%', 'identity', CAST(column_default AS char))"
            ", CASE COALESCE(character_set_name, 'utf8mb4') WHEN 'utf8mb4' THEN 4"
            " WHEN 'utf8mb3' THEN 3 WHEN 'utf8' THEN 3 ELSE 1 END AS rowq_bytes"
            " FROM information_schema.columns";
    where_table(text, table);
    text << " ORDER BY ordinal_position";
    return text.build(dialect);
}

// A prefix index cannot sort by its column. A disabled index cannot be named in a hint; the natural
// join filters on `is_visible` (MySQL) or `ignored` (MariaDB).
Statement mysql_indexes(const Dialect& dialect, const Table& table) {
    Sql text;
    text << "SELECT index_name, seq_in_index, CASE WHEN sub_part IS NULL THEN column_name END,"
            " COALESCE(collation, 'A') = 'D', '' FROM information_schema.statistics"
            " NATURAL JOIN (SELECT 'YES' AS is_visible, 'NO' AS ignored) AS rowq_usable";
    where_table(text, table);
    text << " AND index_type = 'BTREE' ORDER BY index_name, seq_in_index";
    return text.build(dialect);
}

Statement mysql_unique_keys(const Dialect& dialect, const Table& table) {
    Sql text = "SELECT index_name, column_name FROM information_schema.statistics";
    where_table(text, table);
    return (text + " AND non_unique = 0 ORDER BY index_name").build(dialect);
}

Statement mysql_table_kind(const Dialect& dialect, const Table& table) {
    Sql text = "SELECT 'view' FROM information_schema.tables";
    where_table(text, table);
    return (text + " AND table_type = 'VIEW'").build(dialect);
}

std::string mysql_references(const Table& table) {
    return "information_schema.referential_constraints WHERE referenced_table_name = " +
           literal(table.relation()) + " AND unique_constraint_schema = " +
           (table.schema().empty() ? "DATABASE()" : literal(table.schema()));
}

// Each branch of the UNION selects a message if its check fails, and no row otherwise.
Statement mysql_unsafe_settings(
    const Dialect& dialect, const Table& table, std::string_view dead_letter) {
    const std::string alter = "ALTER TABLE " + dialect.quote_table(table.name());
    Sql text;
    other_engine(text, dialect, table);
    if (!dead_letter.empty() && !table.has(Role::queue))
        other_engine(text, dialect, Table(Access::description(rowq::table(dead_letter).id("id"))));
    text << "SELECT 'binlog_format is STATEMENT, with which the "
            "server refuses writes at READ COMMITTED: SET GLOBAL binlog_format = ROW' FROM DUAL "
            "WHERE @@GLOBAL.log_bin = 1 AND @@SESSION.binlog_format = 'STATEMENT'";
    std::vector<std::string> columns;
    for (const Role role :
         {Role::retry_after, Role::locked_until, Role::processed_at, Role::failed_at,
          Role::order_by}) {
        if (table.has(role)) columns.push_back(literal(table.column(role)));
    }
    if (table.strategy() == ClaimStrategy::advisory && table.has(Role::created_at))
        columns.push_back(literal(table.column(Role::created_at))); // see TableSql::stamp()
    if (columns.empty()) return text.build(dialect);
    text
        << " UNION ALL SELECT CONCAT('column \"', column_name, '\" is overwritten whenever its row "
           "changes: ', "
        << literal(alter + " MODIFY ")
        << ", column_name, ' datetime(6)') FROM information_schema.columns";
    where_table(text, table);
    text << " AND extra LIKE '%on update%' AND column_name IN (" << joined(columns, ", ") << ")";
    return text.build(dialect);
}

Statement mariadb_json_columns(const Table& table) {
    return {
        "SELECT SUBSTR(check_clause, 12, CHAR_LENGTH(check_clause) - 12)"
        " FROM information_schema.check_constraints WHERE check_clause LIKE 'json_valid(%)'"
        " AND table_name = " +
        literal(table.relation()) + " AND constraint_schema = " +
        (table.schema().empty() ? "DATABASE()" : literal(table.schema()))};
}

std::string mysql_database(const Table& table) {
    return "LOWER(" + (table.schema().empty() ? "DATABASE()" : literal(table.schema())) + ")";
}

} // namespace rowq::detail::sql
