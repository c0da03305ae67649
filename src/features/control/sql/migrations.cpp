#include "features/control/sql/migrations.hpp"

#include "core/storage/sql/text.hpp"
#include "features/control/sql/shared_state.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace rowq::detail::sql {

namespace {

struct TableDefinition {
    std::string_view name;
    std::vector<std::string> columns; // each is a name, a space and a type
    std::string primary_key;
    std::vector<IndexParts> indexes = {};
};

// The types that the databases spell differently. MySQL needs a length for each column of an index.
// Its binary collation still ignores trailing spaces, so text that must match exactly is varbinary there.
struct ControlTypes {
    const ControlSql& control;
    std::string table_name =
        "table_name " + control.pick("text", "varchar(64)", "text COLLATE NOCASE") + " NOT NULL";
    std::string queue = "queue " + control.pick("text", "varchar(255)", "text") + " NOT NULL";
    std::string id = "id " + control.pick("text", "varchar(64)", "text") + " NOT NULL";
    std::string key = " " + control.pick("text COLLATE \"C\"", "varbinary(300)", "text");
    std::string bytes = control.pick("bytea", "mediumblob", "blob");
};

std::vector<TableDefinition> setup_tables(const ControlTypes& t) {
    const auto time = t.control.pick(
        "timestamptz NOT NULL DEFAULT now()", "datetime NOT NULL DEFAULT (UTC_TIMESTAMP())",
        "text NOT NULL DEFAULT CURRENT_TIMESTAMP");
    return {
        {migrations_table,
         {"schema_version integer NOT NULL", "applied_at " + time,
          "compatible_since integer NOT NULL DEFAULT 1"},
         "schema_version"},
        {registrations_table,
         {t.table_name, "claim text NOT NULL", "lock_key text", "job_order text"},
         "table_name"}};
}

std::vector<TableDefinition> worker_tables(const ControlTypes& t) {
    return {
        {pauses_table,
         {t.table_name, t.queue, "changed_ms bigint NOT NULL",
          "is_paused integer NOT NULL DEFAULT 1"},
         "table_name, queue"},
        {cancel_requests_table,
         {t.table_name, t.id, "job_id text NOT NULL", "action text NOT NULL",
          "fingerprint bigint NOT NULL", "requested_ms bigint NOT NULL"},
         "table_name, id"},
        {workers_table,
         {t.table_name, t.id, "name text NOT NULL", "version text NOT NULL",
          "status " + t.control.pick("text", "longtext", "text") + " NOT NULL",
          "heartbeat_ms bigint NOT NULL"},
         "table_name, id"},
        {maintenance_leases_table,
         {t.table_name, t.id, "profile text NOT NULL", "renewed_ms bigint NOT NULL"},
         "table_name, id"},
        {counters_table,
         {t.table_name, "minute_ms bigint NOT NULL", t.queue, "started bigint NOT NULL",
          "succeeded bigint NOT NULL", "retried bigint NOT NULL", "dead bigint NOT NULL",
          "waits bigint NOT NULL", "total_wait_ms bigint NOT NULL", "max_wait_ms bigint NOT NULL",
          "dropped bigint NOT NULL DEFAULT 0"},
         "table_name, minute_ms, queue"}};
}

// control/declarations.hpp explains the columns named declaration.
std::vector<TableDefinition> limit_and_schedule_tables(const ControlTypes& t) {
    return {
        {limits_table,
         {t.table_name, t.queue, "per_partition_key integer NOT NULL", "concurrency bigint",
          "rate_jobs bigint", "rate_period_ms bigint", "burst bigint", "declaration text",
          "changed_ms bigint NOT NULL DEFAULT 0"},
         "table_name, queue, per_partition_key"},
        {limit_usage_table,
         {t.table_name, t.queue, "key_hash bigint NOT NULL", "version bigint NOT NULL",
          "refilled_us bigint NOT NULL", "shares text NOT NULL", "expires_us bigint NOT NULL"},
         "table_name, queue, key_hash"},
        {schedules_table,
         {t.table_name, "name " + t.control.pick("text", "varchar(200)", "text") + " NOT NULL",
          "revision bigint NOT NULL", "next_ms bigint", "definition text NOT NULL",
          "payload " + t.bytes + " NOT NULL", "last_ms bigint", "last_job text",
          "skipped_ms bigint", "error text", "progress text", "declaration text",
          "is_retired integer NOT NULL DEFAULT 0"},
         "table_name, name",
         {{"next", "(table_name, next_ms, name)", ""}}}};
}

// No index has the successful runs by their outcome, because the primary key finds them nearly as fast.
std::vector<TableDefinition> run_history_tables(const ControlTypes& t) {
    const auto name = t.control.pick("text COLLATE \"C\"", "varchar(255)", "text");
    const auto text = t.control.pick("text", "mediumtext", "text");
    const auto table_name =
        t.control.pick("text COLLATE \"C\"", "varchar(64)", "text COLLATE NOCASE");
    return {
        {history_table,
         {"ended_us bigint NOT NULL",
          "writer integer NOT NULL",
          "attempt integer NOT NULL",
          "table_name " + table_name + " NOT NULL",
          "job_id " + name + " NOT NULL",
          "outcome " + name + " NOT NULL",
          "queue " + name + " NOT NULL",
          "kind " + name,
          "partition_key text",
          "unique_key text",
          "worker text",
          "priority bigint",
          "run_us bigint",
          "wait_us bigint",
          "truncated integer",
          "error text",
          "log " + text,
          "headers " + text,
          "payload " + t.bytes,
          "incarnation " + t.control.pick("text", "varchar(16)", "text")},
         "table_name, ended_us, writer",
         {{"job_id", "(job_id, ended_us, writer)", ""},
          {"kind", "(kind, ended_us, writer)", "kind IS NOT NULL"},
          {"outcome", "(outcome, ended_us, writer)", "outcome <> 'succeeded'"}}},
        {history_settings_table,
         {t.table_name, t.queue, "settings text NOT NULL"},
         "table_name, queue"}};
}

std::vector<TableDefinition> unique_job_tables(const ControlTypes& t) {
    const auto exact = t.control.pick("text", "varbinary(255)", "text") + " NOT NULL";
    return {
        {unique_windows_table,
         {t.table_name, "queue " + exact, "unique_key " + exact,
          "job_id " + t.control.pick("text", "varbinary(767)", "text"),
          "end_us bigint NOT NULL DEFAULT 0"},
         "unique_key, queue, table_name",
         {{"end_us", "(end_us)", ""}, {"job_id", "(job_id)", ""}}}};
}

// sql::Promise and sql::Wait explain the columns.
std::vector<TableDefinition> workflow_tables(const ControlTypes& t) {
    return {
        {promises_table,
         {t.table_name,
          "owner" + t.key + " NOT NULL",
          "name" + t.key + " NOT NULL",
          "state integer NOT NULL",
          "value " + t.bytes,
          "changed_us bigint NOT NULL",
          "keep_ms bigint NOT NULL",
          "check_us bigint NOT NULL",
          "ordinal bigint NOT NULL",
          "job_group" + t.key,
          "queue text",
          "kind text",
          "dead_letter text",
          "incarnation text",
          "value_error text",
          "has_fixed_end integer",
          "call_type text",
          "call_name text",
          "call_key text",
          "call_use bigint",
          "failed_attempts bigint",
          "until_us bigint"},
         "owner, name, table_name",
         {{"job_group", "(job_group, state, ordinal)", "job_group IS NOT NULL"},
          {"check_us", "(table_name, check_us)", ""}}},
        {waits_table,
         {t.table_name, "job_id" + t.key + " NOT NULL", "owner" + t.key + " NOT NULL",
          "relation integer NOT NULL", "version bigint NOT NULL", "ordinal bigint NOT NULL",
          "until_us bigint", "due_us bigint NOT NULL", "check_us bigint NOT NULL",
          "job_incarnation text", "awaited_incarnation text"},
         "job_id, owner, relation, table_name",
         {{"owner", "(owner)", ""},
          {"version", "(table_name, version)", "version > 0"},
          {"check_us", "(table_name, check_us)", ""}}},
        {wakeups_table,
         {t.table_name, "due_us bigint NOT NULL", t.id,
          "subjects " + t.control.pick("bytea", "blob", "blob") + " NOT NULL"},
         "table_name, due_us, id"},
        {sweeps_table,
         {t.table_name, "swept_us bigint NOT NULL", "next_version bigint NOT NULL"},
         "table_name"}};
}

// A death hook with an empty declaration has been withdrawn.
std::vector<TableDefinition> death_hook_tables(const ControlTypes& t) {
    return {
        {death_hooks_table,
         {t.table_name, "queue" + t.key + " NOT NULL", "kind" + t.key + " NOT NULL",
          "hook_kind text NOT NULL", "hook_queue text NOT NULL", "copied_columns text NOT NULL",
          "declaration text NOT NULL"},
         "table_name, queue, kind"}};
}

// Version 2. control/rules.hpp explains the columns.
TableDefinition rule_table(const ControlTypes& t) {
    return {
        rules_table,
        {t.table_name,
         "partition_key " + t.control.pick("text", "varbinary(1020)", "text") + " NOT NULL",
         "subject " + t.control.pick("text", "varchar(16)", "text") + " NOT NULL",
         "queue " + t.control.pick("text", "varbinary(255)", "text") + " NOT NULL",
         "changed_ms bigint NOT NULL", "since_ms bigint NOT NULL", "until_ms bigint NOT NULL",
         "concurrency bigint", "rate_jobs bigint", "rate_period_ms bigint", "burst bigint"},
        "table_name, partition_key, subject, queue",
        {{"changed_ms", "(table_name, changed_ms)", ""},
         {"until_ms", "(table_name, until_ms)", ""}}};
}

std::string record_version(const ControlSql& control, int version, int compatible_since) {
    return fmt::format(
        "INSERT INTO {} (schema_version, compatible_since) VALUES ({}, {}){}",
        control.qualified(migrations_table), version, compatible_since,
        control.on_duplicate("schema_version", ""));
}

// The tables of version 1.
std::vector<TableDefinition> baseline_tables(const ControlSql& control) {
    const ControlTypes types{control};
    std::vector<TableDefinition> tables;
    for (const auto topic :
         {setup_tables, worker_tables, limit_and_schedule_tables, run_history_tables,
          unique_job_tables, workflow_tables, death_hook_tables})
        std::ranges::move(topic(types), std::back_inserter(tables));
    return tables;
}

// MySQL has no partial indexes, and SQLite qualifies the index instead of its table.
std::string create_control_index(
    const ControlSql& control, std::string_view table, const IndexParts& index) {
    const auto name = fmt::format("{}_{}", table, index.suffix);
    if (control.is_mysql())
        return fmt::format(
            "CREATE INDEX {} ON {} {}", name, control.qualified(table), index.columns);
    const bool is_sqlite = control.kind() == db::Kind::sqlite;
    return fmt::format(
        "CREATE INDEX IF NOT EXISTS {} ON {} {}{}", is_sqlite ? control.qualified(name) : name,
        is_sqlite ? std::string(table) : control.qualified(table), index.columns,
        index.predicate.empty() ? "" : " WHERE " + index.predicate);
}

// Creates the table and its indexes, as far as they are missing.
std::vector<std::string> create_control_table(
    const ControlSql& control, const TableDefinition& table) {
    auto parts = table.columns;
    parts.push_back("PRIMARY KEY (" + table.primary_key + ")");
    std::vector<std::string> statements{""};
    for (const auto& index : table.indexes) {
        if (control.is_mysql())
            parts.push_back(fmt::format("INDEX {}_{} {}", table.name, index.suffix, index.columns));
        else
            statements.push_back(create_control_index(control, table.name, index));
    }
    statements.front() = fmt::format(
        "CREATE TABLE IF NOT EXISTS {} (\n    {}\n){}", control.qualified(table.name),
        joined(parts, ",\n    "),
        control.pick("", " ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin", ""));
    return statements;
}

} // namespace

// To change the control tables, append a migration and raise schema_version. Never edit one that has
// been released.
// - Each statement must be idempotent. Migrations take no lock and use no transaction, because
//   MySQL commits DDL implicitly, so a statement can run twice or concurrently. The error about
//   a column or an index that exists is ignored.
// - A migration only adds tables, indexes, and columns that are nullable or have a default, because
//   older workers keep running.
// - If older workers would misread what a release stores, raise compatible_since. They then do not start.
std::vector<Migration> migrations(const ControlSql& control) {
    Migration baseline{1, {}};
    for (const auto& table : baseline_tables(control))
        std::ranges::move(
            create_control_table(control, table), std::back_inserter(baseline.statements));
    baseline.statements.push_back(record_version(control, 1, 1));
    Migration rules{2, create_control_table(control, rule_table({control}))};
    rules.statements.push_back(record_version(control, 2, 1));
    return {baseline, rules};
}

std::string select_schema_version(const ControlSql& control) {
    return "SELECT max(schema_version), max(compatible_since) FROM " +
           control.qualified(migrations_table);
}

std::string select_live_workers(const ControlSql& control) {
    return fmt::format(
        "SELECT name, version, table_name FROM {} WHERE heartbeat_ms > {} - {} ORDER BY name",
        control.qualified(workers_table), control.epoch_milliseconds(),
        std::chrono::milliseconds(heartbeat_lifetime).count());
}

std::string select_registered_tables(const ControlSql& control) {
    return "SELECT table_name FROM " + control.qualified(registrations_table) + " ORDER BY 1";
}

std::string select_tables_with_waiting_jobs(const ControlSql& control) {
    return "SELECT DISTINCT table_name FROM " + control.qualified(waits_table) +
           " WHERE version > 0";
}

std::string select_any_row(const ControlSql& control, std::string_view table) {
    const auto name = control.qualified(table);
    auto select = "SELECT 1 FROM " + name + " LIMIT 1";
    if (control.kind() != db::Kind::postgres) return select;
    return fmt::format(
        "({}) UNION ALL SELECT 1 WHERE row_security_active({})", select, literal(name));
}

std::string lock_tables(const ControlSql& control, std::span<const std::string> tables) {
    std::vector<std::string> names;
    for (const auto& table : tables)
        names.push_back(control.qualified(table) + (control.is_mysql() ? " WRITE" : ""));
    return (control.is_mysql() ? "LOCK TABLES " : "LOCK TABLE ") + joined(names, ", ");
}

std::string drop_table(const ControlSql& control, std::string_view table) {
    return "DROP TABLE IF EXISTS " + control.qualified(table);
}

std::string drop_notify_function(const ControlSql& control) {
    return "DROP FUNCTION IF EXISTS " + control.qualified("rowq_announce") + "() CASCADE";
}

} // namespace rowq::detail::sql
