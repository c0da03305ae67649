#include "operations/sql/create_table.hpp"

#include "core/storage/sql/postgres/notify_trigger.hpp"
#include "features/unique/sql/unique_keys.hpp"
#include "core/storage/sql/schema/recommended_indexes.hpp"
#include "core/storage/sql/text.hpp"

#include <rowq/table.hpp>

#include <algorithm>
#include <array>
#include <iterator>
#include <span>

namespace rowq::detail::sql {

namespace {

// How a database spells the types and defaults of the standard table.
struct StandardTypes {
    std::string id_columns, name, integer, time, now, json, empty_object, text, bytes;
};

// The CREATE TABLE statement, up to the end of its last column.
std::string create_with_columns(
    const Dialect& dialect, const InitOptions& options, const StandardTypes& types) {
    auto text = "CREATE TABLE IF NOT EXISTS " + dialect.quote_table(options.table) + " (\n    " +
                types.id_columns;
    const auto add = [&](const std::string& column) { text += ",\n    " + column; };
    add("queue " + types.name + " NOT NULL DEFAULT 'default'");
    add("kind " + types.name);
    add("partition_key " + types.name + (orders_by_key(options.ordering()) ? " NOT NULL" : ""));
    add("priority " + types.integer + " NOT NULL DEFAULT 0");
    add("retry_after " + types.time + " NOT NULL DEFAULT " + types.now);
    add("attempt " + types.integer + " NOT NULL DEFAULT 1");
    if (options.strategy == ClaimStrategy::lease) add("locked_until " + types.time);
    std::ranges::for_each(unique_key_columns(dialect), add);
    if (options.done_jobs) add("processed_at " + types.time);
    add("failed_at " + types.time);
    add("errors " + types.json);
    add("headers " + types.json + " NOT NULL DEFAULT " + types.empty_object);
    add("payload " + (options.binary_payload ? types.bytes : types.text) + " NOT NULL");
    add("created_at " + types.time + " NOT NULL DEFAULT " + types.now);
    return text;
}

std::vector<std::string> with_init_indexes(
    std::string create_table, const Dialect& dialect, const InitOptions& options) {
    // IF NOT EXISTS looks only at the first schema of the search path, so it could hide the table.
    if (options.exists) return {};
    auto statements = missing_indexes_ddl(dialect, options, {});
    statements.insert(statements.begin(), std::move(create_table));
    return statements;
}

} // namespace

InitOptions with_existing_columns(InitOptions options, const Catalog& catalog) {
    if (catalog.columns.empty()) return options;
    options.exists = true;
    options.done_jobs = catalog.find("processed_at") != nullptr;
    if (const auto* payload = catalog.find("payload"))
        options.binary_payload = payload->type == "bytea" || lower(payload->type).ends_with("blob");
    const auto* key = catalog.find("partition_key");
    options.has_required_key = key != nullptr && !key->nullable;
    options.omitted_roles.clear();
    for (const Role role :
         {Role::failed_at, Role::errors, Role::created_at, Role::kind, Role::partition_key,
          Role::unique_key, Role::unique_slot}) {
        if (catalog.find(to_string(role)) == nullptr) options.omitted_roles.push_back(role);
    }
    return options;
}

Description init_description(const InitOptions& options) {
    auto table = rowq::table(options.table)
                     .id("id", generated)
                     .queue("queue")
                     .priority("priority", generated)
                     .due_at("retry_after", generated)
                     .attempt("attempt", generated)
                     .headers("headers", generated)
                     .payload("payload");
    const auto has = [&](Role role) {
        return std::ranges::count(options.omitted_roles, role) == 0;
    };
    if (has(Role::failed_at)) table = table.failed_at("failed_at");
    if (has(Role::errors)) table = table.errors("errors");
    if (has(Role::created_at)) table = table.created_at("created_at", generated);
    if (has(Role::partition_key) || orders_by_key(options.ordering()))
        table = table.partition_key("partition_key", generated);
    if (has(Role::unique_slot)) table = table.unique_key("unique_key");
    if (options.done_jobs) table = table.processed_at("processed_at");
    if (options.strategy == ClaimStrategy::lease) table = table.locked_until("locked_until");
    if (options.strategy == ClaimStrategy::advisory)
        table = table.lock_key(options.lock_key.empty() ? "{id}" : options.lock_key);
    if (options.order) table = table.order(*options.order);
    if (has(Role::kind)) table = table.kind("kind");
    auto description = Access::description(table);
    description.has_text_payload = !options.binary_payload;
    const bool requires_key = options.has_required_key || orders_by_key(options.ordering());
    for (auto& column : std::span(description.columns).first(description.count))
        column.may_be_missing = column.role == Role::kind || column.role == Role::unique_key ||
                                column.role == Role::unique_slot ||
                                (column.role == Role::partition_key && !requires_key);
    return description;
}

// Without partial indexes, those for reading all FIFO groups differ from those for reading one, but
// serve both.
TableSpec indexed_init_table(const Dialect& dialect, const InitOptions& options) {
    TableSpec table(init_description(options));
    if (table.fifo() && !dialect.index_features().partial) table.read_all_fifo_groups();
    if (orders_by_key(table.ordering())) table.order_by_key(fifo_order_of(table.ordering()));
    if (options.key_index && table.keyed() && !table.fifo()) table.make_fair();
    return table;
}

// A low fillfactor leaves room for HOT updates, which avoid index writes. Lease claims update all
// rows of a page at once, so they use 50: that halves their cost without using more space overall.
// Autovacuum runs often because every job leaves dead tuples.
std::vector<std::string> postgres_create_table(const Dialect& dialect, const InitOptions& options) {
    auto text = create_with_columns(
        dialect, options,
        {"id bigint GENERATED BY DEFAULT AS IDENTITY PRIMARY KEY", "text", "integer", "timestamptz",
         "clock_timestamp()", "jsonb", "'{}'", "text", "bytea"});
    text += "\n) WITH (fillfactor = ";
    text += options.strategy == ClaimStrategy::lease ? "50" : "70";
    text += ", autovacuum_vacuum_scale_factor = 0.02,"
            " autovacuum_vacuum_threshold = 1000, autovacuum_analyze_scale_factor = 0.02,"
            " autovacuum_vacuum_cost_delay = 0)";
    auto statements = with_init_indexes(std::move(text), dialect, options);
    if (options.notify_trigger)
        statements.push_back(postgres_notify_trigger_ddl(dialect, options.table));
    return statements;
}

// The binary collation makes queue names sensitive to case and accents, as on other databases. The
// indexes are declared inline because MySQL has no CREATE INDEX IF NOT EXISTS.
std::vector<std::string> mysql_create_table(
    const Dialect& dialect, const InitOptions& options, std::size_t max_name) {
    if (options.exists) return {};
    const TableSpec table = indexed_init_table(dialect, options);
    auto text = create_with_columns(
        dialect, options,
        {"id bigint NOT NULL AUTO_INCREMENT PRIMARY KEY", "varchar(255)", "int", "datetime(6)",
         "(UTC_TIMESTAMP(6))", "json", "('{}')", "longtext", "longblob"});
    const auto add = [&](const std::string& kind, const IndexParts& index) {
        const auto name = dialect.quote(index_name(table.relation(), index.suffix, max_name));
        text += ",\n    " + kind + " " + name + " " + index.columns;
    };
    for (const auto& index : required_indexes(dialect, table)) add("INDEX", index);
    add("UNIQUE INDEX", unique_index({dialect, TableSpec(init_description(options))}));
    text += "\n) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin";
    return {std::move(text)};
}

// AUTOINCREMENT prevents id reuse, so a late worker cannot settle a different job.
std::vector<std::string> sqlite_create_table(const Dialect& dialect, const InitOptions& options) {
    const auto text = create_with_columns(
        dialect, options,
        {"id INTEGER PRIMARY KEY AUTOINCREMENT", "TEXT", "INTEGER", "TEXT",
         "(strftime('%Y-%m-%d %H:%M:%f000', 'now'))", "TEXT", "'{}'", "TEXT", "BLOB"});
    return with_init_indexes(text + "\n)", dialect, options);
}

// A nullable column without a default changes only the catalog, so this is quick on any table.
std::string add_kind_column_ddl(const Dialect& dialect, std::string_view table) {
    return "ALTER TABLE " + dialect.quote_table(table) + " ADD COLUMN kind varchar(255)";
}

std::vector<std::string> missing_columns_ddl(
    const Dialect& dialect, const InitOptions& options, const Catalog& catalog) {
    std::vector<std::string> columns{"kind varchar(255)", "partition_key varchar(255)"};
    if (dialect.index_features().unbounded_text) columns = {"kind text", "partition_key text"};
    std::ranges::move(unique_key_columns(dialect), std::back_inserter(columns));
    std::vector<std::string> statements;
    for (const auto& column : columns) {
        if (catalog.find(column.substr(0, column.find(' '))) == nullptr)
            statements.push_back(
                "ALTER TABLE " + dialect.quote_table(options.table) + " ADD COLUMN " + column);
    }
    return statements;
}

std::vector<std::string> missing_indexes_ddl(
    const Dialect& dialect, const InitOptions& options, const Catalog& catalog) {
    const TableSpec table(init_description(options));
    const TableSpec indexed = indexed_init_table(dialect, options);
    std::vector<std::string> statements;
    if (!index_advice(dialect, indexed, catalog).empty())
        statements = required_indexes_ddl(dialect, indexed);
    if (auto ddl = keyed_jobs_index_ddl(dialect, indexed, catalog))
        statements.push_back(std::move(*ddl));
    if (table.has(Role::failed_at) && dialect.index_features().partial)
        statements.push_back(dead_index_ddl(dialect, table));
    if (table.has(Role::unique_key))
        std::ranges::move(
            unique_key_ddl({dialect, table, catalog}), std::back_inserter(statements));
    std::erase_if(
        statements, [&](const std::string& ddl) { return has_index_of(dialect, catalog, ddl); });
    return statements;
}

bool has_index_of(const Dialect& dialect, const Catalog& catalog, std::string_view index_ddl) {
    return std::ranges::any_of(catalog.indexes, [&](const CatalogIndex& index) {
        return index_ddl.find(dialect.quote(index.name) + " ON ") != std::string_view::npos;
    });
}

std::optional<ConcurrentIndex> concurrent_index(
    const Dialect& dialect, const TableSpec& table, std::string index_ddl) {
    if (!dialect.index_features().concurrent_builds) return std::nullopt;
    constexpr std::string_view before_name = "IF NOT EXISTS ";
    const auto clause = index_ddl.find(before_name);
    const auto start = clause + before_name.size();
    const auto quoted_table = dialect.quote_table(table.name());
    auto name = index_ddl.substr(start, index_ddl.rfind(" ON " + quoted_table) - start);
    if (!table.schema().empty()) name.insert(0, dialect.quote(table.schema()) + ".");
    return ConcurrentIndex{
        "SELECT 1 FROM " + quoted_table + " LIMIT 1 OFFSET 10000",
        index_ddl.insert(clause, "CONCURRENTLY "), "REINDEX INDEX CONCURRENTLY " + name};
}

} // namespace rowq::detail::sql
