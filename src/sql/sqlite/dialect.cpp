// The SQLite dialect. Needs version 3.37 for 64-bit change counts (and 3.35 for RETURNING).
// Timestamps are stored as text in the format of base/value_conversions.hpp.
#include "sql/column_type_checks.hpp"
#include "sql/create_table.hpp"
#include "sql/failure_columns.hpp"
#include "sql/sqlite/catalog.hpp"
#include "sql/sqlite/claim_plan.hpp"
#include "sql/sqlite/lists.hpp"
#include "sql/text.hpp"

namespace rowq::detail::sql {

namespace {

class Sqlite final : public Dialect {
    // SQLite does not limit name lengths, so the limit of table descriptions applies.
    static constexpr std::size_t max_name = 128;

public:
    std::string_view name() const noexcept override { return "SQLite"; }
    Syntax syntax() const noexcept override { return {.bracket_names = true}; }
    IndexFeatures index_features() const noexcept override {
        return {.partial = true, .ordered_after_null = true};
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

    bool stores_json_numbers() const noexcept override { return true; }
    bool probes_empty_lists() const noexcept override { return true; }
    std::string_view exact_collation() const noexcept override { return " COLLATE BINARY"; }
    ListSyntax not_listed() const noexcept override {
        return {" NOT IN (SELECT value FROM json_each(", "))"};
    }

    BinaryUuidSyntax binary_uuid_syntax() const noexcept override {
        return {{"rowq_uuid_text(", ")"}, {"SELECT rowq_uuid_bytes(value) FROM json_each(", ")"}};
    }

    QueuePlan plan(
        const Table& table, const Catalog& catalog, std::string_view dead_letter) const override {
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
    Statement catalog_columns(const Table& table) const override {
        return sqlite_columns(*this, table);
    }
    Statement catalog_indexes(const Table& table) const override {
        return sqlite_indexes(*this, table);
    }
    Statement catalog_unique_keys(const Table& table) const override {
        return sqlite_unique_keys(*this, table);
    }
    std::optional<Statement> catalog_kind(const Table& table) const override {
        return Statement(
            "SELECT type FROM " + (table.schema().empty() ? "" : quote(table.schema()) + ".") +
            "sqlite_master WHERE type = 'view' AND name = " + literal(table.relation()) +
            " COLLATE NOCASE");
    }
    std::string list_of(std::span<const Id> ids) const override { return sqlite_list(ids); }
    std::string list_of(
        std::span<const Id>, std::span<const Timestamp> tokens,
        const TimeEncoding& encoding) const override {
        return sqlite_list(tokens, encoding);
    }
    std::vector<std::string> type_problems(
        const Table& table, const Catalog& catalog) const override {
        return sqlite_type_problems(table, catalog);
    }
    std::string index_ddl(const Table& table, const IndexParts& index) const override;
    std::vector<std::string> init_ddl(const InitOptions& options) const override {
        return sqlite_create_table(*this, options);
    }
};

std::string Sqlite::index_ddl(const Table& table, const IndexParts& index) const {
    const std::string schema = table.schema().empty() ? "" : quote(table.schema()) + ".";
    return "CREATE INDEX IF NOT EXISTS " + schema +
           quote(index_name(table.relation(), index.suffix, max_name)) + " ON " +
           quote(table.relation()) + " " + index.columns +
           (index.predicate.empty() ? "" : " WHERE " + index.predicate);
}

} // namespace

const Dialect& sqlite_dialect() {
    static const Sqlite dialect;
    return dialect;
}

} // namespace rowq::detail::sql
