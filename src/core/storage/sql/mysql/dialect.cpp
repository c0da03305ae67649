// The MySQL and MariaDB dialect. The SQL assumes a session in which || concatenates and a backslash
// in a string is an ordinary character.
#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/mysql_literal.hpp"
#include "core/storage/sql/claims/settlement.hpp"
#include "core/storage/sql/mysql/catalog.hpp"
#include "core/storage/sql/mysql/claim_plan.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "core/storage/sql/schema/recommended_indexes.hpp"
#include "core/storage/sql/text.hpp"

#include <rowq/table.hpp>

namespace rowq::detail::sql {

namespace {

void where_table(Sql& text, const TableSpec& table) {
    text << " WHERE table_name = " << literal(table.relation()) << " AND table_schema = "
         << (table.schema().empty() ? "DATABASE()" : literal(table.schema()));
}

// Reports a table that does not use InnoDB. rowq needs row locks, and transactions to roll back a
// partial dead-letter move.
void other_engine(Sql& text, const Dialect& dialect, const TableSpec& table) {
    const std::string name = dialect.quote_table(table.name());
    text << "SELECT CONCAT(" << literal(name + " uses the storage engine ")
         << ", engine, ', but rowq needs the transactions and row locks of InnoDB: ', "
         << literal("ALTER TABLE " + name + " ENGINE = InnoDB")
         << ") FROM information_schema.tables";
    where_table(text, table);
    text << " AND engine <> 'InnoDB' UNION ALL ";
}

class Mysql final : public Dialect {
    // The server allows 64 characters. rowq counts bytes, so non-ASCII names must be shorter.
    static constexpr std::size_t max_name = 64;

public:
    Mysql(std::string_view name, Version oldest, bool row_lock_cursor)
        : name_(name), oldest_(oldest), row_lock_cursor_(row_lock_cursor) {}

    std::string_view name() const noexcept override { return name_; }
    Capabilities capabilities() const noexcept override {
        return {
            .inserts_lock_their_reads = true,
            .reads_may_lock = true,
            .has_own_clock = true,
            .folds_text = true,
            .compares_enums_as_text = true,
            .last_timestamp = Timestamp(std::chrono::seconds(INT32_MAX))};
    }
    std::string_view random_integer() const noexcept override { return "floor(rand() * 1e15)"; }
    Syntax syntax() const noexcept override {
        return {.hash_comments = true, .dashes_need_space = true};
    }
    IndexFeatures index_features() const noexcept override {
        return {
            .ordered_after_null = true,
            .hints = true,
            .loose_scan = true,
            .stops_at_first_match = true};
    }
    Version min_server_version() const noexcept override { return oldest_; }
    int time_precision(const CatalogColumn& column) const override {
        return declared_length(column).value_or(0);
    }
    std::string placeholder(std::size_t number) const override {
        return "?" + std::to_string(number);
    }
    std::string quote(std::string_view name) const override {
        return quoted(name, max_name, name_, '`');
    }
    std::string_view text_type() const noexcept override { return "char"; }
    std::optional<Statement> id_step() const override {
        return Statement("SELECT @@auto_increment_increment");
    }
    // Bulk changes use one statement per id. With a list, the server may scan the whole table and
    // wait for every row that other sessions have locked.
    BulkSyntax bulk_syntax() const noexcept override { return {" = ", Parameter::id, "", ""}; }
    std::string_view row_lock(RowChange) const noexcept override { return " FOR UPDATE"; }

    ListSyntax not_listed() const noexcept override { return {" NOT IN (", "...)"}; }
    std::string_view exact_collation() const noexcept override { return " COLLATE utf8mb4_bin"; }

    BinaryUuidSyntax binary_uuid_syntax() const noexcept override {
        return {
            {"LOWER(INSERT(INSERT(INSERT(INSERT(HEX(",
             "), 21, 0, '-'), 17, 0, '-'), 13, 0, '-'), 9, 0, '-'))"},
            {"", "x..."}};
    }

    QueuePlan plan(const TableSpec& table, const Catalog& catalog, std::string_view dead_letter)
        const override {
        return mysql_plan({*this, table, catalog, dead_letter}, row_lock_cursor_);
    }
    // The empty subquery gives the result of COALESCE the column's collation.
    std::optional<Statement> select_collation(const TableSpec& table, Role role) const override {
        const auto name = "COALESCE((SELECT " + quote(table.column(role)) + " FROM " +
                          quote_table(table.name()) + " LIMIT 0), 'a')";
        return Statement("SELECT " + name + " = 'A', " + name + " = 'a '");
    }
    std::string advisory_key_is_free(const TableSql& t) const override {
        return "IS_USED_LOCK(" + mysql_lock_name(t) + ") IS NULL";
    }
    Sql appended_error(const std::string& column) const override {
        return mysql_appended_error(column);
    }
    // MariaDB 10.6 has no "$[last]".
    std::string last_failure(const std::string& column, std::string_view key) const override {
        return "CASE WHEN json_valid(" + column + ") THEN json_unquote(json_extract(" + column +
               ", CONCAT('$[', GREATEST(json_length(" + column + "), 1) - 1, ']." +
               std::string(key) + "'))) END";
    }
    Sql exact_text(const Sql& text) const override {
        return "CAST(CONVERT(" + text + " USING utf8mb4) AS binary)";
    }
    // LOWER() ignores binary strings, and a conversion to UTF-8 fails on invalid characters. In Latin-1 it is quick,
    // but also changes some bytes of other characters. So a match is confirmed with one pass for each letter.
    Sql contains_in_any_case(const Sql& bytes, std::string_view part) const override {
        const auto wanted = lower(part);
        Sql folded = bytes;
        for (char letter = 'A'; letter <= 'Z'; ++letter) {
            const std::string capital(1, letter), small = lower(capital);
            if (wanted.find(small) != std::string::npos)
                folded =
                    "REPLACE(" + folded + ", " + literal(capital) + ", " + literal(small) + ")";
        }
        const Sql exact = bytes_of(Sql::value(wanted));
        const auto roughly = [](const Sql& text) {
            return "CAST(LOWER(CONVERT(" + text + " USING latin1)) AS binary)";
        };
        return "(" + contains(roughly(bytes), roughly(exact)) + " AND " + contains(folded, exact) +
               ")";
    }
    Statement catalog_columns(const TableSpec& table) const override {

        Sql text;
        text << "SELECT column_name, column_type, is_nullable = 'YES',"
                " COALESCE(generation_expression, '') <> '',"
                " IF(extra LIKE '%auto_increment%', 'identity', CAST(column_default AS char))"
                ", CASE COALESCE(character_set_name, 'utf8mb4') WHEN 'utf8mb4' THEN 4"
                " WHEN 'utf8mb3' THEN 3 WHEN 'utf8' THEN 3 ELSE 1 END AS rowq_bytes"
                " FROM information_schema.columns";
        where_table(text, table);
        text << " ORDER BY ordinal_position";
        return text.build(*this);
    }
    Statement catalog_indexes(const TableSpec& table) const override {

        // A prefix index cannot sort by its column. A disabled index cannot be named in a hint; the natural
        // join filters on `is_visible` (MySQL) or `ignored` (MariaDB).
        Sql text;
        text << "SELECT index_name, seq_in_index, CASE WHEN sub_part IS NULL THEN column_name END,"
                " COALESCE(collation, 'A') = 'D', '' FROM information_schema.statistics"
                " NATURAL JOIN (SELECT 'YES' AS is_visible, 'NO' AS ignored) AS rowq_usable";
        where_table(text, table);
        text << " AND index_type = 'BTREE' ORDER BY index_name, seq_in_index";
        return text.build(*this);
    }
    Statement catalog_unique_keys(const TableSpec& table) const override {

        Sql text = "SELECT index_name, column_name FROM information_schema.statistics";
        where_table(text, table);
        return (text + " AND non_unique = 0 ORDER BY index_name").build(*this);
    }
    std::optional<Statement> catalog_kind(const TableSpec& table) const override {

        Sql text = "SELECT 'view' FROM information_schema.tables";
        where_table(text, table);
        return (text + " AND table_type = 'VIEW'").build(*this);
    }
    std::optional<Statement> conflicting_references(const TableSpec& table) const override {
        return Statement("SELECT DISTINCT table_name FROM " + mysql_references(table));
    }
    // Turns rowq's numbered placeholders (?1) into "?". Starts at VALUES to leave names untouched.
    std::string with_native_placeholders(std::string statement) const override {
        auto at = statement.rfind("VALUES (");
        while ((at = statement.find('?', at)) != std::string::npos) {
            const auto end = statement.find_first_not_of("0123456789", ++at);
            statement.erase(at, end - at);
        }
        return statement;
    }
    std::string list_of(std::span<const Id> ids) const override;
    // "u" makes the driver write list elements as unsigned numbers. rowq holds ids from 2^63 and
    // partition keys as text, which IN would compare with the column inexactly, as doubles.
    // "x" makes it write UUIDs as bytes.
    std::string_view list_suffix(std::string_view type) const noexcept override {
        if (type.ends_with("binary(16)")) return "x";
        return type.starts_with("bigint") && type.find("unsigned") != std::string_view::npos ? "u"
                                                                                             : "";
    }
    std::pair<std::string, std::string> list_elements(std::string_view type) const override {
        return {"", std::string(list_suffix(type)) + "..."};
    }
    std::string list_of(
        std::span<const Id> ids, std::span<const Timestamp> tokens,
        const TimeEncoding& encoding) const override;
    std::optional<Statement> read_only() const override {
        // read_only is an enumeration in newer versions of MariaDB.
        return Statement(
            "SELECT 1 FROM DUAL WHERE CONCAT(@@read_only) NOT IN ('0', 'OFF') OR @@innodb_read_only");
    }
    std::optional<Statement> server_clock() const override {
        return Statement("SELECT UTC_TIMESTAMP(6)");
    }
    std::vector<std::string> type_problems(
        const TableSpec& table, const Catalog& catalog) const override {
        return mysql_type_problems(table, catalog);
    }
    std::optional<Statement> unsafe_settings(
        const TableSpec& table, std::string_view dead_letter) const override {

        // Each branch of the UNION selects a message if its check fails, and no row otherwise.
        const std::string alter = "ALTER TABLE " + quote_table(table.name());
        Sql text;
        other_engine(text, *this, table);
        if (!dead_letter.empty() && !table.has(Role::queue))
            other_engine(
                text, *this, TableSpec(Access::description(rowq::table(dead_letter).id("id"))));
        text
            << "SELECT 'binlog_format is STATEMENT, with which the "
               "server refuses writes at READ COMMITTED: SET GLOBAL binlog_format = ROW' FROM DUAL "
               "WHERE @@GLOBAL.log_bin = 1 AND @@SESSION.binlog_format = 'STATEMENT'";
        std::vector<std::string> columns;
        for (const Role role :
             {Role::due_at, Role::locked_until, Role::processed_at, Role::failed_at,
              Role::order_by}) {
            if (table.has(role)) columns.push_back(literal(table.column(role)));
        }
        if (table.strategy() == ClaimStrategy::advisory && table.has(Role::created_at))
            columns.push_back(
                literal(table.column(Role::created_at))); // see TableSql::incarnation()
        if (columns.empty()) return text.build(*this);
        text
            << " UNION ALL SELECT CONCAT('column \"', column_name, '\" is overwritten whenever its row "
               "changes: ', "
            << literal(alter + " MODIFY ")
            << ", column_name, ' datetime(6)') FROM information_schema.columns";
        where_table(text, table);
        text << " AND extra LIKE '%on update%' AND column_name IN (" << joined(columns, ", ")
             << ")";
        return text.build(*this);
    }
    std::vector<std::string> schema_warnings(
        const TableSpec& table, const Catalog& catalog) const override;
    std::string index_ddl(const TableSpec& table, const IndexParts& index) const override;

private:
    std::string_view name_;
    Version oldest_;
    bool row_lock_cursor_;
};

void append_id(std::string& list, const Id& id) {
    if (id.is_integer())
        list += std::to_string(id.integer());
    else
        db::append_mysql_text(list, rowq::to_string(id));
}

// Formats the ids as SQL literals. An empty list becomes NULL, because "IN ()" is invalid.
std::string Mysql::list_of(std::span<const Id> ids) const {
    std::string list;
    for (const auto& id : ids) {
        if (!list.empty()) list += ',';
        append_id(list, id);
    }
    return list.empty() ? "NULL" : list;
}

// Formats (id, token) pairs: (7,'2026-01-01 00:00:00.000000'),..
std::string Mysql::list_of(
    std::span<const Id> ids, std::span<const Timestamp> tokens,
    const TimeEncoding& encoding) const {
    const char* const mark = encoding.is_epoch ? "" : "'";
    std::string list, token;
    for (std::size_t i = 0; i < ids.size(); ++i) {
        list += list.empty() ? "(" : ",(";
        append_id(list, ids[i]);
        if (i == 0 || tokens[i] != tokens[i - 1]) token = encoding.encode_as_text(tokens[i]);
        list.append(",").append(mark).append(token).append(mark).append(")");
    }
    return list.empty() ? "(NULL,NULL)" : list;
}

std::vector<std::string> Mysql::schema_warnings(
    const TableSpec& table, const Catalog& catalog) const {
    return mysql_type_warnings(*this, table, catalog);
}

// Ignores the predicate, because MySQL and MariaDB have no partial indexes.
std::string Mysql::index_ddl(const TableSpec& table, const IndexParts& index) const {
    return "CREATE INDEX " + quote(index_name(table.relation(), index.suffix, max_name)) + " ON " +
           quote_table(table.name()) + " " + index.columns;
}

} // namespace

const Dialect& mysql_dialect() {
    static const auto& dialect = never_destroyed<Mysql>("MySQL", Version{8, 0}, false);
    return dialect;
}

const Dialect& mariadb_dialect() {
    static const auto& dialect = never_destroyed<Mysql>("MariaDB", Version{10, 6}, true);
    return dialect;
}

std::string mysql_references(const TableSpec& table) {
    return "information_schema.referential_constraints WHERE referenced_table_name = " +
           literal(table.relation()) + " AND unique_constraint_schema = " +
           (table.schema().empty() ? "DATABASE()" : literal(table.schema()));
}

Statement mariadb_json_columns(const TableSpec& table) {
    return {
        "SELECT SUBSTR(check_clause, 12, CHAR_LENGTH(check_clause) - 12)"
        " FROM information_schema.check_constraints WHERE check_clause LIKE 'json_valid(%)'"
        " AND table_name = " +
        literal(table.relation()) + " AND constraint_schema = " +
        (table.schema().empty() ? "DATABASE()" : literal(table.schema()))};
}

std::string mysql_database(const TableSpec& table) {
    return "LOWER(" + (table.schema().empty() ? "DATABASE()" : literal(table.schema())) + ")";
}

} // namespace rowq::detail::sql
