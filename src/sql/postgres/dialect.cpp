// The PostgreSQL dialect. Needs version 12 for MATERIALIZED (and 11 for hashtextextended).
#include "sql/column_type_checks.hpp"
#include "sql/column_types.hpp"
#include "sql/create_table.hpp"
#include "sql/failure_columns.hpp"
#include "sql/postgres/catalog.hpp"
#include "sql/postgres/claim_plan.hpp"
#include "sql/postgres/lists.hpp"
#include "sql/postgres/partitions.hpp"
#include "sql/postgres/privileges.hpp"
#include "sql/text.hpp"

namespace rowq::detail::sql {

namespace {

class Postgres final : public Dialect {
    // The default NAMEDATALEN minus the terminator. The server silently truncates longer names.
    static constexpr std::size_t max_name = 63;

public:
    std::string_view name() const noexcept override { return "PostgreSQL"; }
    Syntax syntax() const noexcept override {
        return {.nested_comments = true, .dollar_quotes = true, .escape_strings = true};
    }
    IndexFeatures index_features() const noexcept override {
        return {.partial = true, .prefers_primary_key = true, .nulls_last = true};
    }
    Version min_server_version() const noexcept override { return {12, 0}; }
    std::string_view isolation_problem(Isolation level) const noexcept override {
        return level == Isolation::read_uncommitted
                   ? "PostgreSQL has three isolation levels: read_committed, repeatable_read and serializable"
                   : "";
    }
    // reset_val is the value from before rowq configured the session.
    std::optional<Statement> default_isolation() const override {
        return Statement(
            "SELECT reset_val FROM pg_settings WHERE name = 'default_transaction_isolation'");
    }
    // With "=", the planner could choose the index of leased rows, which looks empty in the
    // statistics but is full of dead tuples.
    std::string_view token_equals() const noexcept override { return " IS NOT DISTINCT FROM "; }
    std::string_view locked_row_condition() const noexcept override { return postgres_saved_ctid; }
    int time_precision(const CatalogColumn& column) const override {
        return declared_length(column).value_or(6);
    }
    std::string placeholder(std::size_t number) const override {
        return "$" + std::to_string(number);
    }
    std::string quote(std::string_view name) const override {
        return quoted(name, max_name, "PostgreSQL");
    }

    BulkSyntax bulk_syntax() const noexcept override {
        return {" = ANY(", Parameter::ids, ")", " OVERRIDING SYSTEM VALUE"};
    }
    std::string_view row_lock(RowChange change) const noexcept override {
        return change == RowChange::keeps_keys ? " FOR NO KEY UPDATE" : " FOR UPDATE";
    }
    // A cast to text would depend on TimeZone and DateStyle, which a handler may change.
    std::string stable_text(const std::string& column) const override {
        return "encode(record_send(ROW(" + column + ")), 'hex')";
    }

    // The server hashes the result of a subquery, but would search an array for each row.
    ListSyntax not_listed() const noexcept override {
        return {" NOT IN (SELECT unnest(CAST(", " AS text[])))"};
    }
    ListSyntax id_not_listed() const noexcept override { return {" <> ALL(", ")"}; }

    BinaryUuidSyntax binary_uuid_syntax() const noexcept override {
        return {
            {"overlay(overlay(overlay(overlay(encode(",
             ", 'hex') PLACING '-' FROM 21 FOR 0) PLACING '-' FROM 17 FOR 0)"
             " PLACING '-' FROM 13 FOR 0) PLACING '-' FROM 9 FOR 0)"},
            {"SELECT decode(replace(unnest(CAST(", " AS text[])), '-', ''), 'hex')"}};
    }

    QueuePlan plan(
        const Table& table, const Catalog& catalog, std::string_view dead_letter) const override {
        return postgres_plan({*this, table, catalog, dead_letter});
    }
    std::string advisory_key_is_free(const TableSql& t) const override {
        return "pg_try_advisory_xact_lock(" + postgres_key_hash(t) + ")";
    }
    Sql appended_error(const std::string& column) const override {
        return postgres_appended_error(column);
    }
    std::string last_failure(const std::string& column, std::string_view key) const override {
        return "(" + column + " -> -1 ->> " + literal(key) + ")";
    }
    Statement catalog_columns(const Table& table) const override {
        return postgres_columns(*this, table);
    }
    Statement catalog_indexes(const Table& table) const override {
        return postgres_indexes(*this, table);
    }
    Statement catalog_unique_keys(const Table& table) const override {
        return postgres_unique_keys(*this, table);
    }
    std::optional<Statement> catalog_kind(const Table& table) const override {
        return postgres_table_kind(*this, table);
    }
    bool checks_ids() const noexcept override { return true; }
    std::vector<std::string> schema_warnings(
        const Table& table, const Catalog& catalog) const override {
        auto warnings = Dialect::schema_warnings(table, catalog);
        for (auto& warning : postgres_partition_warnings({*this, table, catalog}))
            warnings.push_back(std::move(warning));
        return warnings;
    }
    std::string list_of(std::span<const Id> ids) const override { return postgres_list(ids); }
    std::string list_of(
        std::span<const Id>, std::span<const Timestamp> tokens,
        const TimeEncoding& encoding) const override {
        return postgres_list(tokens, encoding);
    }
    std::optional<Statement> read_only() const override {
        return Statement("SELECT 1 WHERE current_setting('transaction_read_only') = 'on'");
    }
    std::optional<Statement> server_clock() const override {
        return Statement("SELECT clock_timestamp()");
    }
    // For an empty table all indexes look equally cheap, so a lookup by id may scan a whole index.
    std::optional<Statement> analyze_if_stale(const Table& table) const override {
        const std::string block =
            "DECLARE stale regclass; BEGIN FOR stale IN SELECT oid FROM pg_class WHERE oid = ANY(ARRAY(" +
            postgres_leaves(*this, table) + ") || CAST(to_regclass(" +
            literal(quote_table(table.name())) +
            ") AS oid)) AND relkind = 'r' AND reltuples BETWEEN 0 AND 100"
            " AND pg_stat_get_live_tuples(oid) > 1000 AND pg_has_role(relowner, 'USAGE')"
            " LOOP EXECUTE format('ANALYZE (SKIP_LOCKED) %s', stale); END LOOP; END";
        return Statement("DO " + literal(block));
    }
    std::optional<Statement> check_constraints() const override {
        return Statement("SET CONSTRAINTS ALL IMMEDIATE");
    }
    std::pair<std::string, std::string> list_elements(std::string_view type) const override {
        const CatalogColumn column{"", std::string(type)};
        return {"SELECT unnest(CAST(", " AS " + postgres_widest_type(&column) + "[]))"};
    }
    std::string drop_schema(std::string_view name) const override {
        return Dialect::drop_schema(name) + " CASCADE";
    }
    std::optional<Statement> notify() const override {
        return Statement("SELECT pg_notify($1, $2)", {Parameter::channel, Parameter::queue});
    }
    std::optional<Statement> listen(std::string_view channel) const override {
        return Statement("LISTEN " + quote(channel));
    }
    std::optional<Statement> session_timeouts(ClaimStrategy strategy) const override;
    std::string schema_usage_grant(const Table& table) const override {
        return table.schema().empty() ? "" : "GRANT USAGE ON SCHEMA " + quote(table.schema());
    }
    std::optional<Statement> missing_privileges(
        const Table& table, const Catalog& catalog, std::string_view dead_letter) const override {
        return postgres_missing_privileges(*this, table, catalog, dead_letter);
    }
    std::vector<std::string> type_problems(
        const Table& table, const Catalog& catalog) const override {
        return postgres_type_problems(table, catalog);
    }
    std::string index_ddl(const Table& table, const IndexParts& index) const override;
    std::vector<std::string> init_ddl(const InitOptions& options) const override {
        return postgres_create_table(*this, options);
    }
};

// Row locks are held by an idle transaction, advisory locks by an idle session. Older servers
// return no row for settings that they lack.
std::optional<Statement> Postgres::session_timeouts(ClaimStrategy strategy) const {
    if (strategy == ClaimStrategy::lease) return {};
    const std::string names = strategy == ClaimStrategy::advisory
                                  ? "'idle_session_timeout'"
                                  : "'idle_in_transaction_session_timeout', 'transaction_timeout'";
    return Statement(
        "SELECT name, setting || ' ' || unit FROM pg_settings WHERE setting <> '0' AND name IN (" +
        names + ") ORDER BY name");
}

std::string Postgres::index_ddl(const Table& table, const IndexParts& index) const {
    return "CREATE INDEX IF NOT EXISTS " +
           quote(index_name(table.relation(), index.suffix, max_name)) + " ON " +
           quote_table(table.name()) + " " + index.columns +
           (index.predicate.empty() ? "" : " WHERE " + index.predicate);
}

} // namespace

const Dialect& postgres_dialect() {
    static const Postgres dialect;
    return dialect;
}

} // namespace rowq::detail::sql
