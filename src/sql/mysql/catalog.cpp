// MySQL and MariaDB: catalog queries for columns and indexes, and column type checks.
#include "sql/mysql/catalog.hpp"

#include "sql/text.hpp"
#include "sql/type_check.hpp"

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
         << ", engine, ', which has no transactions: ', "
         << literal("ALTER TABLE " + name + " ENGINE = InnoDB")
         << ") FROM information_schema.tables";
    where_table(text, table);
    text << " AND engine <> 'InnoDB' UNION ALL ";
}

} // namespace

Statement mysql_columns(const Dialect& dialect, const Table& table) {
    Sql text;
    text << "SELECT column_name, column_type, is_nullable = 'YES',"
            " COALESCE(generation_expression, '') <> '' FROM information_schema.columns";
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

// Each branch of the UNION selects a message if its check fails, and no row otherwise.
Statement mysql_obstacles(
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
    for (const Role role : {Role::retry_after, Role::locked_until, Role::processed_at}) {
        if (table.has(role)) columns.push_back(literal(table.column(role)));
    }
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

std::vector<std::string> mysql_type_problems(const Table& table, const Catalog& catalog) {
    TypeCheck check(table, catalog);
    for (const Role role : {Role::id, Role::partition_key})
        check.need(
            role,
            {"smallint", "int", "bigint", "smallint unsigned", "int unsigned", "bigint unsigned",
             "varchar", "char", "uuid"},
            "an integer type or varchar");
    check.need_not_null(Role::id);
    check.need(Role::queue, {"varchar", "char"}, "varchar");
    check.need(Role::priority, {"smallint", "int", "bigint"}, "an integer type");
    // Immediate retries could overflow a smallint within minutes, and the row would block claims.
    check.need(
        Role::attempt, {"int", "bigint", "int unsigned", "bigint unsigned"}, "int or bigint");
    for (const Role role : {Role::retry_after, Role::processed_at})
        check.need(role, {"datetime", "timestamp"}, "datetime(6)");
    // The lease expiry is the fencing token, so the column must store it to the microsecond.
    check.need_exactly(Role::locked_until, {"datetime(6)", "timestamp(6)"}, "datetime(6)");
    for (const Role role : {Role::locked_until, Role::processed_at}) check.need_nullable(role);
    check.need(
        Role::headers, {"json", "text", "mediumtext", "longtext", "varchar"}, "json or text");
    check.need(
        Role::payload,
        {"json", "varchar", "char", "text", "mediumtext", "longtext", "blob", "mediumblob",
         "longblob", "varbinary"},
        "json, longtext or longblob");
    return check.problems;
}

std::string mysql_database(const Table& table) {
    return "LOWER(" + (table.schema().empty() ? "DATABASE()" : literal(table.schema())) + ")";
}

} // namespace rowq::detail::sql
