// Builds the sample tables. All have the same columns, except one with quoted names and unusual
// types.
#include "support/described_tables.hpp"

#include "core/storage/sql/push/insert.hpp"
#include "core/storage/sql/states/bulk_changes.hpp"
#include "support/job_table.hpp"

#include <array>

namespace rowq::test {

namespace {

namespace sql = detail::sql;

struct Transfer {
    std::int64_t id = 0;
    std::string account;
    std::int64_t cents = 0;
};

struct ColumnTypes {
    std::string_view name;
    std::string_view postgres; // type name as spelled in the catalog
    std::string_view sqlite;
    std::string_view mysql;
    bool nullable = true;
    bool computed = false;
};

constexpr std::array usual{
    ColumnTypes{"id", "bigint", "INTEGER", "bigint", false},
    ColumnTypes{"queue", "text", "TEXT", "varchar(255)", false},
    ColumnTypes{"priority", "integer", "INTEGER", "int", false},
    ColumnTypes{"retry_after", "timestamp with time zone", "TEXT", "datetime(6)", false},
    ColumnTypes{"attempt", "integer", "INTEGER", "int"},
    ColumnTypes{"locked_until", "timestamp with time zone", "TEXT", "datetime(6)"},
    ColumnTypes{"processed_at", "timestamp with time zone", "TEXT", "datetime(6)"},
    ColumnTypes{"account", "text", "TEXT", "varchar(255)"},
    ColumnTypes{"cents", "bigint", "INTEGER", "bigint"},
    ColumnTypes{"doubled", "bigint", "INTEGER", "bigint", true, true},
    ColumnTypes{"headers", "jsonb", "TEXT", "json"},
    ColumnTypes{"payload", "text", "TEXT", "longtext"}};

constexpr std::array unusual{
    ColumnTypes{"The \"Id\"", "uuid", "TEXT", "varchar(36)", false},
    ColumnTypes{"select", "character varying(40)", "TEXT", "varchar(40)"},
    ColumnTypes{"lease end", "timestamp(3) without time zone", "DATETIME", "datetime(6)"},
    ColumnTypes{"payload", "jsonb", "TEXT", "json"}};

bool is_unusual(const DescribedTable& described) { return described.name == "lease_quoted"; }

std::vector<ColumnTypes> columns_of(const DescribedTable& described) {
    if (described.name.ends_with("_undated")) {
        std::vector<ColumnTypes> columns(usual.begin(), usual.end());
        for (auto& column : columns) column.nullable |= column.name == "retry_after";
        return columns;
    }
    return is_unusual(described) ? std::vector<ColumnTypes>(unusual.begin(), unusual.end())
                                 : std::vector<ColumnTypes>(usual.begin(), usual.end());
}

void add_strategy(std::vector<DescribedTable>& tables, ClaimStrategy strategy) {
    const std::string name(identifier_of(strategy));
    const auto add = [&](std::string_view ending, const rowq::detail::Description& description,
                         std::string dead_letter) {
        tables.push_back(
            {name + "_" + std::string(ending), detail::TableSpec(description),
             std::move(dead_letter)});
    };
    const auto with_strategy = [&](auto table) {
        if (strategy == ClaimStrategy::lease) return table.locked_until("locked_until");
        if (strategy == ClaimStrategy::advisory)
            return table.lock_key("accounts-{account}/{cents}");
        return table;
    };
    add("bare",
        detail::Access::description(
            with_strategy(rowq::table("jobs").id("id", generated).payload("payload"))),
        "dead_letters");
    add("usual",
        detail::Access::description(describe(strategy, {.priority = false, .headers = false})),
        "failed");
    add("undated",
        detail::Access::description(
            describe(strategy, {.priority = false, .attempt = false, .headers = false})),
        "failed");
    if (strategy != ClaimStrategy::advisory)
        for (const char* ending : {"fifo", "fifo_all"})
            add(ending,
                detail::Access::description(
                    describe(strategy, {.processed_at = true, .fifo = true})),
                "failed");
    if (strategy != ClaimStrategy::advisory) tables.back().table.read_all_fifo_groups();
    if (strategy == ClaimStrategy::row_lock)
        add("isolated",
            detail::Access::description(describe(strategy, {.isolation = Isolation::serializable})),
            "failed");
    add("full", detail::Access::description(describe(strategy, {.processed_at = true})), "failed");
    tables.back().table.set_attempt_limits({.common = 25});
    if (strategy == ClaimStrategy::lease) tables.back().table.guard_leases();
    add("keyed",
        detail::Access::description(describe(strategy, {.headers = false, .partition_key = true})),
        "failed");
    if (strategy != ClaimStrategy::advisory) {
        add("ordered",
            detail::Access::description(describe(
                strategy, {.headers = false, .processed_at = true, .partition_key = true})),
            "failed");
        tables.back().table.order_by_key();
        if (strategy == ClaimStrategy::lease) tables.back().table.guard_leases();
    }
    add("one_queue", detail::Access::description(describe(strategy, {.queue = false})),
        "dead_letters");
    add("rows",
        detail::Access::description(
            with_strategy(rowq::table<Transfer>("jobs")
                              .id("id", &Transfer::id)
                              .column("account", &Transfer::account)
                              .attempt("attempt", generated)
                              .column("cents", &Transfer::cents, generated))),
        "dead_letters");
}

} // namespace

std::vector<DescribedTable> described_tables() {
    std::vector<DescribedTable> tables;
    for (const ClaimStrategy strategy :
         {ClaimStrategy::row_lock, ClaimStrategy::lease, ClaimStrategy::advisory})
        add_strategy(tables, strategy);
    tables.push_back(
        {"lease_quoted",
         detail::TableSpec(detail::Access::description(rowq::table("main.Two \"Words\"")
                                                           .id("The \"Id\"")
                                                           .queue("select")
                                                           .locked_until("lease end")
                                                           .payload("payload"))),
         "it's dead"});
    return tables;
}

detail::sql::Catalog catalog_of(Server server, const DescribedTable& described) {
    sql::Catalog catalog;
    for (const auto& column : columns_of(described))
        catalog.columns.push_back(
            {std::string(column.name),
             std::string(of(server, column.postgres, column.sqlite, column.mysql)), column.nullable,
             column.computed});
    sql::CatalogIndex claim{"claim", {}, ""};
    if (const auto* queue = described.table.queue_column()) claim.columns.push_back(*queue);
    for (const auto role :
         {detail::Role::queue, detail::Role::priority, detail::Role::due_at, detail::Role::id}) {
        if (described.table.has(role)) claim.columns.push_back(described.table.column(role));
    }
    catalog.indexes.push_back(std::move(claim));
    if (server == Server::sqlite)
        catalog.indexes.push_back({"(rowid)", {is_unusual(described) ? "rowid" : "id"}, ""});
    return catalog;
}

std::string ddl_of(Server server, const DescribedTable& described) {
    const auto& dialect = sql::dialect_for(server);
    bool id_is_generated = false;
    for (const auto& column : described.table.columns())
        id_is_generated |= column.role == detail::Role::id && column.generated;
    std::string columns;
    for (const auto& column : columns_of(described)) {
        if (!columns.empty()) columns += ", ";
        columns += dialect.quote(column.name) + " ";
        columns += of(server, column.postgres, column.sqlite, column.mysql);
        if (column.name == "id") columns += " PRIMARY KEY";
        if (column.name == "id" && id_is_generated)
            columns += of(server, " GENERATED ALWAYS AS IDENTITY", "", " AUTO_INCREMENT");
        if (column.computed) columns += " GENERATED ALWAYS AS (cents * 2) STORED";
        if (!column.nullable) columns += " NOT NULL";
        if (column.name == "attempt") columns += " DEFAULT 1";
    }
    std::string ddl;
    const std::string table = dialect.quote_table(described.table.name());
    if (server == Server::postgres && !described.table.schema().empty())
        ddl = "CREATE SCHEMA " + dialect.quote(described.table.schema()) + ";";
    ddl += "CREATE TABLE " + table + " (" + columns + ");";
    if (!described.table.has(detail::Role::queue))
        ddl += "CREATE TABLE " + dialect.quote_table(described.dead_letter) + " (" + columns + ")";
    return ddl;
}

std::string_view to_string(detail::sql::Parameter parameter) noexcept {
    static constexpr std::array names{
        "queue",
        "subscription queue",
        "channel",
        "now",
        "limit",
        "id",
        "token",
        "incarnation",
        "claimed_at",
        "expiry",
        "due_at",
        "destination",
        "ids",
        "chosen ids",
        "tokens",
        "lock",
        "locks",
        "priority",
        "attempt",
        "headers",
        "payload",
        "data",
        "version",
        "partition key",
        "key",
        "partition keys",
        "held groups",
        "priorities",
        "excluded ids",
        "skipped ids",
        "cursor priority",
        "cursor retry_after",
        "cursor id",
        "lease cutoff",
        "suspects above",
        "crash mark",
        "first lease",
        "max bytes",
        "released lease",
        "status",
        "worker",
        "process id",
        "failed attempt",
        "last error",
        "error entry",
        "constant"};
    return names.at(static_cast<std::size_t>(parameter));
}

std::string_view to_string(detail::sql::Output output) noexcept {
    static constexpr std::array<std::string_view, 24> names{
        "id",      "attempt",  "token",         "incarnation", "headers",
        "payload", "data",     "lock",          "key",         "seen",
        "queue",   "kind",     "partition key", "unique key",  "job priority",
        "awaited", "priority", "retry_after",   "version",     "lease expired",
        "size",    "due time", "created_at",    "json column"};
    return names.at(static_cast<std::size_t>(output));
}

std::vector<std::pair<std::string, detail::sql::Statement>> named_statements(
    const detail::sql::QueuePlan& plan) {
    std::vector<std::pair<std::string, sql::Statement>> named;
    for (const auto& [name, statement] : sql::list_statements(plan))
        named.emplace_back(name, *statement);
    return named;
}

} // namespace rowq::test
