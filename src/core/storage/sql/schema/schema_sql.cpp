#include "core/storage/sql/schema/schema_sql.hpp"

#include "core/storage/db/mysql_literal.hpp"
#include "core/storage/sql/text.hpp"

#include <rowq/table.hpp>

#include <fmt/format.h>

namespace rowq::detail::sql {

SchemaSql::SchemaSql(db::Kind kind, std::string_view job_table)
    : kind_(kind), dialect_(dialect_for(kind)) {
    const TableSpec table(Access::description(rowq::table(job_table).id("id")));
    static_cast<void>(dialect_.quote_table(job_table)); // throws if a part is too long
    schema_ = table.schema();
    relation_ = table.relation();
}

// Only PostgreSQL has a search path. MySQL hides tables on which the user has no privilege.
std::string SchemaSql::locate(std::string_view control_table) const {
    if (kind_ != db::Kind::postgres)
        return fmt::format(
            "SELECT {}, ({}), ({})", text_or_null(schema_), select_if_exists(control_table),
            select_if_version_is_unknown());
    return fmt::format(
        "SELECT name, has_table_privilege(to_regclass(quote_ident(name) || '.{}'), 'SELECT'),"
        " (SELECT 1 FROM pg_class c WHERE c.oid = to_regclass(quote_ident(name) || '.{}') AND NOT EXISTS"
        " (SELECT 1 FROM pg_attribute WHERE attrelid = c.oid AND attname = 'schema_version'))"
        " FROM (SELECT {} AS name) AS rowq_schema",
        control_table, migrations_table, postgres_schema_name());
}

std::string SchemaSql::select_if_version_is_unknown() const {
    if (!is_mysql())
        return select_if_exists(migrations_table) + " AND instr(sql, 'schema_version') = 0";
    return fmt::format(
        "SELECT NULLIF(max(column_name = 'schema_version'), 1) FROM information_schema.columns"
        " WHERE table_schema = {} AND table_name = {}",
        schema_.empty() ? "DATABASE()" : text_or_null(schema_), text_or_null(migrations_table));
}

std::string SchemaSql::postgres_schema_name() const {
    return fmt::format(
        "CAST(COALESCE({}, (SELECT nspname FROM pg_namespace n JOIN pg_class c"
        " ON c.relnamespace = n.oid WHERE c.oid = to_regclass({})), current_schema()) AS text)",
        text_or_null(schema_), literal(qualified(relation_)));
}

std::string SchemaSql::select_registration() const {
    return "SELECT claim, lock_key, job_order FROM " + qualified(registrations_table) +
           " WHERE table_name = " + job_table_key();
}

// On PostgreSQL, IF NOT EXISTS would need the right to create schemas even if this one exists.
std::optional<std::string> SchemaSql::create_named_schema() const {
    if (kind_ == db::Kind::sqlite || schema_.empty()) return std::nullopt;
    if (is_mysql()) return "CREATE SCHEMA IF NOT EXISTS " + dialect_.quote(schema_);
    return "DO " + literal(fmt::format(
                       "BEGIN IF to_regnamespace({}) IS NULL THEN CREATE SCHEMA {}; END IF; END",
                       literal(dialect_.quote(schema_)), dialect_.quote(schema_)));
}

std::string SchemaSql::grant_reading() const {
    return "GRANT SELECT ON " + qualified(registrations_table);
}

bool SchemaSql::is_mysql() const noexcept {
    return kind_ == db::Kind::mysql || kind_ == db::Kind::mariadb;
}

std::string SchemaSql::text_or_null(std::string_view text) const {
    if (text.empty()) return "NULL";
    if (!is_mysql()) return literal(text);
    std::string result; // printed statements run under any sql_mode
    db::append_mysql_text(result, text);
    return result;
}

std::string SchemaSql::qualified(std::string_view table) const {
    return (schema_.empty() ? "" : dialect_.quote(schema_) + ".") + dialect_.quote(table);
}

std::string SchemaSql::select_if_exists(std::string_view table) const {
    if (kind_ == db::Kind::postgres)
        return "SELECT 1 WHERE to_regclass(" + literal(qualified(table)) + ") IS NOT NULL";
    if (kind_ == db::Kind::sqlite)
        return fmt::format(
            "SELECT 1 FROM {} WHERE name = {} COLLATE NOCASE", qualified("sqlite_master"),
            literal(table));
    return fmt::format(
        "SELECT 1 FROM information_schema.tables WHERE table_schema = {} AND table_name = {}",
        schema_.empty() ? "DATABASE()" : text_or_null(schema_), text_or_null(table));
}

// All spellings of a table have one key. On SQLite, the column's collation ignores case.
std::string SchemaSql::job_table_key() const {
    const auto name = text_or_null(relation_);
    return is_mysql() ? fmt::format("IF(@@lower_case_table_names = 0, {0}, LOWER({0}))", name)
                      : name;
}

} // namespace rowq::detail::sql
