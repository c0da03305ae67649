// The PostgreSQL dialect. Needs version 12 for MATERIALIZED (and 11 for hashtextextended).
#include "core/storage/sql/dialect.hpp"

#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/claims/settlement.hpp"
#include "core/storage/sql/postgres/claim_plan.hpp"
#include "core/storage/sql/postgres/notify_trigger.hpp"
#include "core/storage/sql/postgres/partitions.hpp"
#include "core/storage/sql/postgres/settle_and_renew.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "core/storage/sql/text.hpp"

#include <fmt/format.h>

#include <iterator>
#include <optional>

namespace rowq::detail::sql {

namespace {

// Collects VALUES rows of (table, privilege, column). A NULL column means that the privilege on the
// table or on any of its columns is enough.
class Needed {
public:
    Needed(const Dialect& dialect, std::string_view table)
        : table_(literal(dialect.quote_table(table))) {}

    void add(std::string_view privilege, std::string_view column = {}) {
        const std::string name = column.empty() ? "NULL" : literal(column);
        rows.push_back("(" + table_ + ", " + literal(privilege) + ", " + name + ")");
    }

    std::vector<std::string> rows;

private:
    std::string table_;
};

std::vector<std::string> privileges_on_queue(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog,
    std::string_view dead_letter) {
    Needed needed(dialect, table.name());
    for (const auto& column : table.columns()) needed.add("SELECT", column.name);
    for (const auto& part : table.lock_key()) {
        if (part.is_column) needed.add("SELECT", part.text);
    }
    if (table.row_json()) {
        for (const auto& column : catalog.columns) needed.add("SELECT", column.name);
    }
    bool updates = false;
    const auto update = [&](Role role) {
        if (!table.has(role)) return;
        needed.add("UPDATE", table.column(role));
        updates = true;
    };
    for (const Role role :
         {Role::due_at, Role::attempt, Role::locked_until, Role::processed_at, Role::status,
          Role::locked_by, Role::failed_at, Role::last_error, Role::errors, Role::unique_slot,
          Role::started_at})
        update(role);
    if (!dead_letter.empty()) update(Role::queue);
    if (!updates) needed.add("UPDATE"); // required to lock rows
    const bool moves = !dead_letter.empty() && !table.has(Role::queue);
    if (moves || !table.keeps_done_jobs()) needed.add("DELETE");
    return std::move(needed.rows);
}

// A dead-letter move copies every writable column, so it needs privileges on all of them.
std::vector<std::string> privileges_to_move(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog,
    std::string_view destination) {
    Needed from(dialect, table.name());
    Needed to(dialect, destination);
    for (const auto& column : catalog.columns) {
        if (column.computed) continue;
        from.add("SELECT", column.name);
        to.add("INSERT", column.name);
    }
    from.rows.insert(from.rows.end(), to.rows.begin(), to.rows.end());
    return std::move(from.rows);
}

// PostgreSQL: checks the privileges that a subscription needs.
// A GRANT lists columns only if the user already has that privilege on other columns of the table.
Statement postgres_missing_privileges(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog,
    std::string_view dead_letter) {
    auto needed = privileges_on_queue(dialect, table, catalog, dead_letter);
    if (!dead_letter.empty() && !table.has(Role::queue)) {
        const auto more = privileges_to_move(dialect, table, catalog, dead_letter);
        needed.insert(needed.end(), more.begin(), more.end());
    }
    Sql text;
    text << "SELECT concat('GRANT ', string_agg(rowq_right, ', ' ORDER BY rowq_right), ' ON ',"
            " rowq_table, ' TO ', quote_ident(current_user)) FROM (SELECT rowq_table,"
            " rowq_privilege || CASE WHEN bool_or(rowq_column IS NULL) THEN ''"
            " WHEN has_any_column_privilege(rowq_table, rowq_privilege) THEN"
            " ' (' || string_agg(DISTINCT quote_ident(rowq_column), ', ') || ')'"
            " ELSE '' END AS rowq_right FROM (VALUES "
         << joined(needed, ", ")
         << ") AS rowq_needed(rowq_table, rowq_privilege, rowq_column) WHERE NOT"
            " CASE WHEN rowq_privilege = 'DELETE' THEN has_table_privilege(rowq_table, 'DELETE')"
            " WHEN rowq_column IS NULL THEN has_any_column_privilege(rowq_table, rowq_privilege)"
            " ELSE has_column_privilege(rowq_table, rowq_column, rowq_privilege) END"
            " GROUP BY rowq_table, rowq_privilege) AS rowq_missing GROUP BY rowq_table"
            " ORDER BY rowq_table";
    return text.build(dialect);
}

class Postgres final : public Dialect {
    // The default NAMEDATALEN minus the terminator. The server silently truncates longer names.
    static constexpr std::size_t max_name = 63;

public:
    std::string_view name() const noexcept override { return "PostgreSQL"; }
    Capabilities capabilities() const noexcept override {
        return {
            .insert_returning = true,
            .on_conflict = true,
            .default_values = true,
            .key_share_locks = true,
            .has_own_clock = true,
            .checks_parameter_range = true,
            .caches_ids = true};
    }
    std::string_view random_integer() const noexcept override { return "floor(random() * 1e15)"; }
    Syntax syntax() const noexcept override {
        return {.nested_comments = true, .dollar_quotes = true, .escape_strings = true};
    }
    IndexFeatures index_features() const noexcept override {
        return {
            .partial = true,
            .prefers_primary_key = true,
            .nulls_last = true,
            .may_filter_keys = true,
            .recursive_skip_scan = true,
            .unbounded_text = true,
            .concurrent_builds = true};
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

    Sql bytes_of(const Sql& text) const override { return "convert_to(" + text + ", 'UTF8')"; }
    Sql contains_in_any_case(const Sql& bytes, std::string_view part) const override {
        return contains(
            "decode(lower(encode(" + bytes + ", 'escape') COLLATE \"C\"), 'escape')",
            bytes_of(Sql::value(lower(part))));
    }

    // Citus would refuse convert_to() in an UPDATE or a DELETE.
    Sql text_contains_in_any_case(const Sql& text, std::string_view part) const override {
        return contains("lower((" + text + ") COLLATE \"C\")", exact_text(Sql::value(lower(part))));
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

    QueuePlan plan(const TableSpec& table, const Catalog& catalog, std::string_view dead_letter)
        const override {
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
    Statement catalog_columns(const TableSpec& table) const override {

        // Reports a domain as its base type, and an enum as MySQL does.
        // Returns no rows if the table does not exist.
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
            << literal(quote_table(table.name()))
            << ") AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum";
        return text.build(*this);
    }
    Statement catalog_indexes(const TableSpec& table) const override {

        // Reports any column order other than ASC NULLS LAST as descending, because it too forces a sort.
        // If all partitions have an index of their own with the same definition, reports one of those too.
        Sql text;
        text
            << "SELECT CAST(c.relname AS text), k.position, CAST(a.attname AS text),"
               " i.indoption[CAST(k.position AS integer) - 1] <> 0,"
               " pg_get_expr(i.indpred, i.indrelid)"
               " FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid"
               " JOIN pg_am m ON m.oid = c.relam AND m.amname = 'btree'"
               " CROSS JOIN LATERAL unnest(CAST(i.indkey AS smallint[]))"
               " WITH ORDINALITY AS k(number, position)"
               " LEFT JOIN pg_attribute a ON a.attrelid = i.indrelid"
               " AND a.attnum = k.number AND k.number > 0"
               " WHERE i.indexrelid = ANY(ARRAY(WITH rowq_leaves AS ("
            << postgres_leaves(*this, table)
            << ") SELECT min(indexrelid) FROM pg_index WHERE indrelid = ANY(ARRAY(TABLE rowq_leaves))"
               " AND indisvalid AND NOT (SELECT relispartition FROM pg_class WHERE oid = indexrelid)"
               " GROUP BY substring(pg_get_indexdef(indexrelid) FROM ' USING .*')"
               " HAVING count(DISTINCT indrelid) = (SELECT count(*) FROM rowq_leaves)"
               " UNION ALL SELECT indexrelid FROM pg_index WHERE indrelid = to_regclass("
            << literal(quote_table(table.name()))
            << "))) AND i.indisvalid AND k.position <= i.indnkeyatts ORDER BY 1, 2";
        return text.build(*this);
    }
    Statement catalog_unique_keys(const TableSpec& table) const override {

        // An index does not cover a column whose own collation treats more values as equal.
        return {
            "SELECT CAST(indexrelid AS bigint), CAST(attname AS text) FROM pg_index"
            " CROSS JOIN LATERAL generate_series(0, indnkeyatts - 1) AS k(position)"
            " LEFT JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[position]"
            " AND (attcollation = indcollation[position]"
            " OR (SELECT collisdeterministic FROM pg_collation WHERE oid = attcollation))"
            " WHERE indisunique AND indisvalid AND indpred IS NULL AND indrelid = to_regclass(" +
            literal(quote_table(table.name())) + ") ORDER BY 1"};
    }
    std::optional<Statement> catalog_kind(const TableSpec& table) const override {

        return {
            "SELECT CASE relkind WHEN 'p' THEN 'partitioned' WHEN 'v' THEN 'view' ELSE 'parent' END"
            " FROM pg_class WHERE (relkind IN ('p', 'v') OR EXISTS (SELECT FROM pg_inherits WHERE inhparent = oid))"
            " AND oid = to_regclass(" +
            literal(quote_table(table.name())) + ")"};
    }
    bool checks_ids() const noexcept override { return true; }
    std::vector<std::string> schema_warnings(
        const TableSpec& table, const Catalog& catalog) const override {
        return postgres_partition_warnings({*this, table, catalog});
    }
    std::string list_of(std::span<const Id> ids) const override {
        std::string list = "{";
        for (const auto& id : ids) {
            if (list.size() > 1) list += ',';
            if (id.is_integer()) {
                const fmt::format_int digits(id.integer());
                list.append(digits.data(), digits.size());
                continue;
            }
            list += '"';
            for (const char c : rowq::to_string(id)) {
                if (c == '"' || c == '\\') list += '\\';
                list += c;
            }
            list += '"';
        }
        return list + '}';
    }
    std::string list_of(
        std::span<const Id>, std::span<const Timestamp> tokens,
        const TimeEncoding& encoding) const override {

        // Jobs from one claim share a token, so the formatted text is reused.
        std::string list = "{", element;
        std::optional<Timestamp> last;
        for (const Timestamp token : tokens) {
            if (token != last) {
                element = encoding.encode_as_text(token);
                if (!encoding.is_epoch) element = fmt::format("\"{}Z\"", element);
                last = token;
            }
            if (list.size() > 1) list += ',';
            list += element;
        }
        return list + '}';
    }
    std::optional<Statement> read_only() const override {
        return Statement("SELECT 1 WHERE current_setting('transaction_read_only') = 'on'");
    }
    std::optional<Statement> read_only_user() const override {
        return Statement(
            "SELECT CAST(usename AS text) FROM pg_stat_activity JOIN pg_db_role_setting"
            " ON setrole = usesysid AND setdatabase IN (0, datid)"
            " WHERE datname = current_database() AND application_name = 'rowq' AND"
            " CAST(setconfig AS text) ~* 'default_transaction_read_only=(on|t|y|1)' LIMIT 1");
    }
    // A policy for all commands whose condition is `true` hides nothing, unless another restricts it.
    std::optional<Statement> row_security(const TableSpec& table) const override {
        const auto relation = "to_regclass(" + literal(quote_table(table.name())) + ")";
        const auto active = "row_security_active(" + relation + ")";
        return Statement(
            "SELECT (SELECT format('row-level security limits user %s to: %s', current_user,"
            " COALESCE(left(string_agg(polname || ' ' || test, ', '), 500), 'no rows'))"
            " FROM (SELECT *, pg_get_expr(polqual, polrelid) AS test FROM pg_policy WHERE " +
            active + " AND polrelid = " + relation +
            " AND polcmd <> 'a' AND EXISTS (SELECT FROM unnest(polroles) r"
            " WHERE CASE WHEN r = 0 THEN true ELSE pg_has_role(r, 'USAGE') END)) p HAVING " +
            active +
            " AND (bool_and(polpermissive) AND bool_or(polcmd = '*' AND test = 'true')) IS NOT TRUE)"
            " FROM pg_class WHERE relrowsecurity AND oid = " +
            relation);
    }
    std::optional<Statement> server_clock() const override {
        return Statement("SELECT clock_timestamp()");
    }
    // For an empty table all indexes look equally cheap, so a lookup by id may scan a whole index.
    std::optional<Statement> analyze_if_stale(const TableSpec& table) const override {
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
        return Statement(
            "SELECT pg_notify(" + postgres_channel("$1") + ", $2)",
            {Parameter::channel, Parameter::queue});
    }
    std::optional<Statement> select_channel(std::string_view table) const override {
        return Statement(
            "SELECT " + postgres_channel("nspname || '.' || relname") +
            " FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace"
            " WHERE pg_class.oid = CAST(" +
            literal(quote_table(table)) + " AS regclass)");
    }
    std::optional<Statement> listen(std::string_view channel) const override {
        return Statement("LISTEN " + quote(channel));
    }
    std::optional<Statement> unlisten() const override { return Statement("UNLISTEN *"); }
    std::optional<Statement> session_timeouts(ClaimStrategy strategy) const override;
    std::string schema_usage_grant(const TableSpec& table) const override {
        return table.schema().empty() ? "" : "GRANT USAGE ON SCHEMA " + quote(table.schema());
    }
    std::optional<Statement> missing_privileges(
        const TableSpec& table, const Catalog& catalog,
        std::string_view dead_letter) const override {
        return postgres_missing_privileges(*this, table, catalog, dead_letter);
    }
    std::vector<std::string> type_problems(
        const TableSpec& table, const Catalog& catalog) const override {
        return postgres_type_problems(table, catalog);
    }
    std::string index_ddl(const TableSpec& table, const IndexParts& index) const override;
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

std::string Postgres::index_ddl(const TableSpec& table, const IndexParts& index) const {
    return "CREATE INDEX IF NOT EXISTS " +
           quote(index_name(table.relation(), index.suffix, max_name)) + " ON " +
           quote_table(table.name()) + " " + index.columns +
           (index.predicate.empty() ? "" : " WHERE " + index.predicate);
}

} // namespace

const Dialect& postgres_dialect() {
    static const auto& dialect = never_destroyed<Postgres>();
    return dialect;
}

} // namespace rowq::detail::sql
