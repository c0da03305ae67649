// The SQLite dialect. Needs version 3.37 for 64-bit change counts (and 3.35 for RETURNING).
// Timestamps are stored as text in the format of base/value_conversions.hpp.
#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/claims/settlement.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "core/storage/sql/sqlite/claim_plan.hpp"
#include "core/storage/sql/text.hpp"

#include <nlohmann/json.hpp>

namespace rowq::detail::sql {

namespace {

std::string pragma(std::string_view function, const TableSpec& table) {
    std::string text = std::string(function) + "(" + literal(table.relation());
    if (!table.schema().empty()) text += ", " + literal(table.schema());
    return text + ")";
}

// Returns the SQL condition that a column is an alias of the rowid. Such a column is implicitly NOT
// NULL and indexed.
std::string is_rowid(const TableSpec& table) {
    return "(pk = 1 AND upper(type) = 'INTEGER' AND (SELECT count(*) FROM " +
           pragma("pragma_table_xinfo", table) + " WHERE pk > 0) = 1)";
}

class Sqlite final : public Dialect {
    // SQLite does not limit name lengths, so the limit of table descriptions applies.
    static constexpr std::size_t max_name = 128;

public:
    std::string_view name() const noexcept override { return "SQLite"; }
    Capabilities capabilities() const noexcept override {
        return {
            .insert_returning = true,
            .on_conflict = true,
            .default_values = true,
            .single_writer = true,
            .inserts_lock_their_reads = true,
            .dynamic_types = true,
            .reuses_row_ids = true};
    }
    std::string_view random_integer() const noexcept override { return "abs(random() / 2)"; }
    Syntax syntax() const noexcept override { return {.bracket_names = true}; }
    IndexFeatures index_features() const noexcept override {
        return {
            .partial = true,
            .ordered_after_null = true,
            .recursive_skip_scan = true,
            .unbounded_text = true};
    }
    Version min_server_version() const noexcept override { return {3, 37}; }
    std::string_view isolation_problem(Isolation level) const noexcept override {
        return level == Isolation::serializable
                   ? ""
                   : "SQLite has one writer at a time, so its only isolation level is serializable";
    }
    std::string placeholder(std::size_t number) const override {
        return "?" + std::to_string(number);
    }

    std::string quote(std::string_view name) const override {
        return quoted(name, max_name, "rowq");
    }

    std::pair<std::string, std::string> list_elements(std::string_view) const override {
        return {"SELECT value FROM json_each(", ")"};
    }

    BulkSyntax bulk_syntax() const noexcept override {
        return {" IN (SELECT value FROM json_each(", Parameter::ids, "))", ""};
    }
    std::string_view row_lock(RowChange) const noexcept override { return ""; }

    bool probes_empty_lists() const noexcept override { return true; }
    std::string_view exact_collation() const noexcept override { return " COLLATE BINARY"; }
    ListSyntax not_listed() const noexcept override {
        return {" NOT IN (SELECT value FROM json_each(", "))"};
    }

    BinaryUuidSyntax binary_uuid_syntax() const noexcept override {
        return {{"rowq_uuid_text(", ")"}, {"SELECT rowq_uuid_bytes(value) FROM json_each(", ")"}};
    }

    QueuePlan plan(const TableSpec& table, const Catalog& catalog, std::string_view dead_letter)
        const override {
        return sqlite_plan({*this, table, catalog, dead_letter});
    }
    Sql appended_error(const std::string& column) const override {
        return sqlite_appended_error(column);
    }
    std::string last_failure(const std::string& column, std::string_view key) const override {
        const std::string text = "CAST(" + column + " AS text)";
        return "CASE WHEN json_valid(" + text + ") THEN json_extract(" + text + ", '$[#-1]." +
               std::string(key) + "') END";
    }
    Sql exact_text(const Sql& text) const override { return "CAST(" + text + " AS blob)"; }
    Sql contains(const Sql& whole, const Sql& part) const override {
        return "instr(" + whole + ", " + part + ") > 0";
    }
    Sql contains_in_any_case(const Sql& bytes, std::string_view part) const override {
        return contains(bytes_of("lower(" + bytes + ")"), bytes_of(Sql::value(lower(part))));
    }
    Statement catalog_columns(const TableSpec& table) const override {

        Sql text;
        text << "SELECT name, type, \"notnull\" = 0 AND NOT " << is_rowid(table)
             << ", hidden IN (2, 3), CASE WHEN " << is_rowid(table)
             << " THEN 'identity' ELSE dflt_value END FROM " << pragma("pragma_table_xinfo", table)
             << " WHERE hidden <> 1 ORDER BY cid";
        return text.build(*this);
    }
    Statement catalog_indexes(const TableSpec& table) const override {

        const bool schema = !table.schema().empty();
        Sql text;
        text
            << "SELECT l.name AS index_name, x.seqno, x.name, x.\"desc\", CASE WHEN l.partial THEN"
               " (SELECT substr(flat, instr(upper(flat), ' WHERE ') + 7) FROM (SELECT"
               " replace(replace(replace(s.sql, char(9), ' '), char(10), ' '), char(13), ' ') AS flat"
               " FROM "
            << (schema ? quote(table.schema()) + "." : "")
            << "sqlite_master s WHERE s.type = 'index' AND s.name = l.name)) END FROM "
            << pragma("pragma_index_list", table) << " l JOIN pragma_index_xinfo(l.name"
            << (schema ? ", " + literal(table.schema()) : "")
            << ") x ON x.key = 1 UNION ALL SELECT '(rowid)', 0, COALESCE((SELECT name FROM "
            << pragma("pragma_table_xinfo", table) << " WHERE " << is_rowid(table)
            << "), 'rowid'), 0, NULL FROM pragma_table_list(" << literal(table.relation())
            << ") WHERE schema = " << literal(schema ? table.schema() : "main")
            << " AND type = 'table' AND NOT wr ORDER BY 1, 2";
        return text.build(*this);
    }
    Statement catalog_unique_keys(const TableSpec& table) const override {

        // An index does not cover a column whose own collation treats more values as equal. No pragma gives
        // a column's collation, so this looks for an explicit BINARY on a table that names another.
        const auto schema = table.schema().empty() ? "" : quote(table.schema()) + ".";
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
    std::optional<Statement> catalog_kind(const TableSpec& table) const override {
        return Statement(
            "SELECT type FROM " + (table.schema().empty() ? "" : quote(table.schema()) + ".") +
            "sqlite_master WHERE type = 'view' AND name = " + literal(table.relation()) +
            " COLLATE NOCASE");
    }
    // Lists are JSON arrays. Integers are unquoted because 1 and '1' differ in SQLite.
    std::string list_of(std::span<const Id> ids) const override {
        nlohmann::json::array_t list;
        list.reserve(ids.size());
        for (const auto& each : ids)
            list.push_back(
                each.is_integer() ? nlohmann::json(each.integer())
                                  : nlohmann::json(rowq::to_string(each)));
        return nlohmann::json(std::move(list)).dump();
    }
    std::string list_of(
        std::span<const Id>, std::span<const Timestamp> tokens,
        const TimeEncoding& encoding) const override {

        nlohmann::json::array_t list;
        list.reserve(tokens.size());
        for (const auto token : tokens) {
            if (encoding.is_epoch)
                list.emplace_back(std::get<std::int64_t>(encoding.encode(token)));
            else
                list.emplace_back(encoding.encode_as_text(token));
        }
        return nlohmann::json(std::move(list)).dump();
    }
    std::vector<std::string> type_problems(
        const TableSpec& table, const Catalog& catalog) const override {
        return sqlite_type_problems(table, catalog);
    }
    std::string index_ddl(const TableSpec& table, const IndexParts& index) const override;
};

std::string Sqlite::index_ddl(const TableSpec& table, const IndexParts& index) const {
    const std::string schema = table.schema().empty() ? "" : quote(table.schema()) + ".";
    return "CREATE INDEX IF NOT EXISTS " + schema +
           quote(index_name(table.relation(), index.suffix, max_name)) + " ON " +
           quote(table.relation()) + " " + index.columns +
           (index.predicate.empty() ? "" : " WHERE " + index.predicate);
}

} // namespace

const Dialect& sqlite_dialect() {
    static const auto& dialect = never_destroyed<Sqlite>();
    return dialect;
}

} // namespace rowq::detail::sql
