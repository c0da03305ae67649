#include "storage/sql/control/control_tables.hpp"

#include "storage/db/mysql_literal.hpp"
#include "storage/sql/control/schedules.hpp"
#include "storage/sql/push/unique_keys.hpp"
#include "storage/sql/text.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::sql {

ControlSql::ControlSql(db::Kind kind, std::string_view job_table)
    : kind_(kind), dialect_(dialect_for(kind)) {
    const TableSpec table(Access::description(rowq::table(job_table).id("id")));
    static_cast<void>(dialect_.quote_table(job_table)); // throws if a part is too long
    schema_ = table.schema();
    relation_ = table.relation();
}

// To change the control tables, append a step. Never edit one that has been released.
// - Each statement must be idempotent. Migrations take no lock and use no transaction, because
//   MySQL commits DDL implicitly, so a statement can run twice or concurrently.
// - A step may only add, because older versions of rowq keep using the tables.
std::vector<Migration> ControlSql::migrations() const {
    std::vector<Migration> steps;
    const auto add = [&](std::string_view table, std::vector<std::string> statements) {
        const int version = static_cast<int>(steps.size()) + 1;
        statements.push_back(fmt::format(
            "INSERT INTO {} (version) VALUES ({}){}", qualified(migrations_table), version,
            on_duplicate("version", "")));
        steps.push_back({version, table, std::move(statements)});
    };
    const auto time = pick(
        "timestamptz NOT NULL DEFAULT now()", "datetime NOT NULL DEFAULT (UTC_TIMESTAMP())",
        "text NOT NULL DEFAULT CURRENT_TIMESTAMP");
    const auto name = pick("text", "varchar(64)", "text COLLATE NOCASE");

    add(migrations_table,
        {create(migrations_table, {"version integer NOT NULL PRIMARY KEY", "applied_at " + time})});
    add(registrations_table,
        {create(
            registrations_table, {"table_name " + name + " NOT NULL PRIMARY KEY",
                                  "claim text NOT NULL", "lock_key text", "fifo_order text"})});

    const auto table = "table_name " + name + " NOT NULL";
    const auto queue = "queue " + pick("text", "varchar(255)", "text") + " NOT NULL";
    const auto id = "id " + pick("text", "varchar(64)", "text") + " NOT NULL";
    add(pauses_table, {create(
                          pauses_table, {table, queue, "paused_ms bigint NOT NULL",
                                         "PRIMARY KEY (table_name, queue)"})});
    add(requests_table,
        {create(
            requests_table, {table, id, "job_id text NOT NULL", "action text NOT NULL",
                             "fingerprint bigint NOT NULL", "requested_ms bigint NOT NULL",
                             "PRIMARY KEY (table_name, id)"})});
    add(workers_table,
        {create(
            workers_table, {table, id, "name text NOT NULL", "version text NOT NULL",
                            "status " + pick("text", "longtext", "text") + " NOT NULL",
                            "heartbeat_ms bigint NOT NULL", "PRIMARY KEY (table_name, id)"})});
    add(counters_table,
        {create(
            counters_table,
            {table, "minute_ms bigint NOT NULL", queue, "started bigint NOT NULL",
             "succeeded bigint NOT NULL", "retried bigint NOT NULL", "dead bigint NOT NULL",
             "waits bigint NOT NULL", "total_wait_ms bigint NOT NULL",
             "max_wait_ms bigint NOT NULL", "PRIMARY KEY (table_name, minute_ms, queue)"})});
    add(unique_keys_table, create_unique_keys(table));
    add(limit_usage_table,
        {create(
            limit_usage_table,
            {table, queue, "bucket bigint NOT NULL", "version bigint NOT NULL",
             "refilled_us bigint NOT NULL", "shares text NOT NULL", "expires_us bigint NOT NULL",
             "PRIMARY KEY (table_name, queue, bucket)"})});
    add(limits_table,
        {create(
            limits_table, {table, queue, "per_key integer NOT NULL", "concurrency bigint",
                           "rate_jobs bigint", "rate_period_ms bigint", "burst bigint",
                           "declared text", "PRIMARY KEY (table_name, queue, per_key)"})});
    auto schedule = schedule_columns(*this);
    schedule.insert(schedule.begin(), table);
    add(schedules_table, {create(schedules_table, schedule)});
    add(schedules_table, {}); // created rowq_run_stats, which the history has replaced
    const auto key = " " + pick("text COLLATE \"C\"", "varbinary(300)", "text");
    add(promises_table,
        create_indexed(
            promises_table,
            {table, "scope" + key + " NOT NULL", "name" + key + " NOT NULL",
             "state integer NOT NULL", "value " + pick("bytea", "mediumblob", "blob"),
             "changed_us bigint NOT NULL", "keep_ms bigint NOT NULL", "check_us bigint NOT NULL",
             "ordinal bigint NOT NULL", "job_group" + key, "queue text", "kind text",
             "dead_letter text", "incarnation text", "PRIMARY KEY (scope, name, table_name)"},
            {{"job_group", "(job_group, state, ordinal)", "job_group IS NOT NULL"},
             {"check_us", "(table_name, check_us)", ""}}));
    add(waits_table,
        create_indexed(
            waits_table,
            {table, "job_id" + key + " NOT NULL", "scope" + key + " NOT NULL",
             "relation integer NOT NULL", "ticket bigint NOT NULL", "ordinal bigint NOT NULL",
             "until_us bigint", "due_us bigint NOT NULL", "check_us bigint NOT NULL",
             "job_incarnation text", "awaited_incarnation text",
             "PRIMARY KEY (job_id, scope, relation, table_name)"},
            {{"scope", "(scope)", ""},
             {"ticket", "(table_name, ticket)", "ticket > 0"},
             {"check_us", "(table_name, check_us)", ""}}));
    // Earlier versions left no record when a wait ended, so each waiting job gets a wake-up.
    add(wakeups_table,
        {create(
             wakeups_table, {table, "due_us bigint NOT NULL", id,
                             "subjects " + pick("bytea", "blob", "blob") + " NOT NULL",
                             "PRIMARY KEY (table_name, due_us, id)"}),
         create(
             dead_letters_table, {table, "name" + key + " NOT NULL", "is_table integer NOT NULL",
                                  "PRIMARY KEY (table_name, name, is_table)"}),
         create(
             death_hooks_table,
             {table, "queue" + key + " NOT NULL", "kind" + key + " NOT NULL",
              "hook_kind text NOT NULL", "hook_queue text NOT NULL", "copied_columns text NOT NULL",
              "PRIMARY KEY (table_name, queue, kind)"}),
         fmt::format(
             "INSERT INTO {} (table_name, due_us, id, subjects) SELECT table_name, 1, ticket, {} FROM {}"
             " WHERE ticket > 0{}",
             qualified(wakeups_table),
             pick(
                 "convert_to('check:' || job_id, 'UTF8')", "CONCAT('check:', job_id)",
                 "'check:' || job_id"),
             qualified(waits_table), on_duplicate("id, due_us, table_name", ""))});
    add(history_table, create_history());
    return steps;
}

// No index has the successful runs by their outcome, because the primary key finds them nearly as fast.
std::vector<std::string> ControlSql::create_history() const {
    const auto name = pick("text COLLATE \"C\"", "varchar(255)", "text");
    const auto text = pick("text", "mediumtext", "text");
    return create_indexed(
        history_table,
        {"ended_us bigint NOT NULL",
         "writer integer NOT NULL",
         "attempt integer NOT NULL",
         "table_name " + pick("text COLLATE \"C\"", "varchar(64)", "text COLLATE NOCASE") +
             " NOT NULL",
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
         "payload " + pick("bytea", "mediumblob", "blob"),
         "incarnation " + pick("text", "varchar(16)", "text"),
         "PRIMARY KEY (table_name, ended_us, writer)"},
        {{"job_id", "(job_id, ended_us, writer)", ""},
         {"kind", "(kind, ended_us, writer)", "kind IS NOT NULL"},
         {"outcome", "(outcome, ended_us, writer)", "outcome <> 'succeeded'"}});
}

// Binary columns, because MySQL's binary collation still ignores trailing spaces.
std::vector<std::string> ControlSql::create_unique_keys(const std::string& table_name) const {
    const auto exact = pick("text", "varbinary(255)", "text") + " NOT NULL";
    const auto id = pick("text", "varbinary(767)", "text");
    const std::string number = " bigint NOT NULL DEFAULT 0";
    std::vector columns{
        table_name,
        "queue " + exact,
        "unique_key " + exact,
        "revision" + number,
        "job_id " + id,
        "job_fingerprint" + number,
        "next_id " + id,
        "next_fingerprint" + number,
        "next_due_us" + number,
        "held_until_us" + number,
        "window_end_us" + number,
        "check_us" + number,
        std::string("PRIMARY KEY (unique_key, queue, table_name)")};
    return create_indexed(
        unique_keys_table, std::move(columns),
        {{"job_id", "(job_id)", ""}, {"check_us", "(check_us)", ""}});
}

std::vector<std::string> ControlSql::create_indexed(
    std::string_view table, std::vector<std::string> columns,
    const std::vector<IndexParts>& indexes) const {
    std::vector<std::string> statements{""};
    const bool is_sqlite = kind_ == db::Kind::sqlite; // qualifies the index instead of the table
    for (const auto& index : indexes) {
        const auto name = fmt::format("{}_{}", table, index.suffix);
        if (is_mysql())
            columns.push_back(fmt::format("INDEX {} {}", name, index.columns));
        else
            statements.push_back(fmt::format(
                "CREATE INDEX IF NOT EXISTS {} ON {} {}{}", is_sqlite ? qualified(name) : name,
                is_sqlite ? std::string(table) : qualified(table), index.columns,
                index.predicate.empty() ? "" : " WHERE " + index.predicate));
    }
    statements.front() = create(table, columns);
    return statements;
}

// Only PostgreSQL has a search path. MySQL hides tables on which the user has no privilege.
std::string ControlSql::locate(std::string_view control_table) const {
    if (kind_ != db::Kind::postgres)
        return fmt::format(
            "SELECT {}, ({})", text_or_null(schema_), select_if_exists(control_table));
    return fmt::format(
        "SELECT name, has_table_privilege(to_regclass(quote_ident(name) || '.{}'), 'SELECT')"
        " FROM (SELECT {} AS name) AS rowq_schema",
        control_table, postgres_schema_name());
}

std::string ControlSql::postgres_schema_name() const {
    return fmt::format(
        "CAST(COALESCE({}, (SELECT nspname FROM pg_namespace n JOIN pg_class c"
        " ON c.relnamespace = n.oid WHERE c.oid = to_regclass({})), current_schema()) AS text)",
        text_or_null(schema_), literal(qualified(relation_)));
}

// pg_publication_namespace lists the publications FOR TABLES IN SCHEMA, but a server before version 15
// would reject a query that reads it. Each of its rows depends on its schema and its publication, so
// pg_depend has the same facts. A user who may not create tables cannot harm a replica.
std::string ControlSql::select_replication_problem(bool with_job_table) const {
    if (kind_ != db::Kind::postgres) return {};
    std::vector<std::string> tables;
    if (with_job_table) tables.push_back("(0, " + literal(relation_) + ")");
    for (const auto& step : migrations())
        tables.push_back(fmt::format("({}, {})", step.version, literal(step.table)));
    return fmt::format(
        "SELECT 'the publication ' || CAST(p.pubname AS text) || ' would include the new table '"
        " || CAST(s.nspname AS text) || '.' || wanted.name || ', and a logical replica that lacks"
        " a published table stops applying all changes: use a database or schema that is not"
        " published, or list your own tables in the publication, or create the same tables on each"
        " subscriber and then agree with allow_replication (--allow-replication)'"
        " FROM pg_publication p, pg_namespace s, (VALUES {}) AS wanted (step, name)"
        " WHERE s.nspname = {} AND has_schema_privilege(s.oid, 'CREATE')"
        " AND NOT EXISTS (SELECT 1 FROM pg_class WHERE relnamespace = s.oid AND relname = wanted.name)"
        " AND (p.puballtables OR EXISTS (SELECT 1 FROM pg_depend a JOIN pg_depend b"
        " USING (classid, objid) WHERE classid = to_regclass('pg_catalog.pg_publication_namespace')"
        " AND a.refclassid = to_regclass('pg_catalog.pg_namespace') AND a.refobjid = s.oid"
        " AND b.refclassid = to_regclass('pg_catalog.pg_publication') AND b.refobjid = p.oid))"
        " ORDER BY wanted.step, p.pubname LIMIT 1",
        joined(tables, ", "), postgres_schema_name());
}

std::optional<std::string> ControlSql::require_job_table_schema() const {
    if (kind_ != db::Kind::postgres || !schema_.empty()) return std::nullopt;
    return fmt::format(
        "DO $rowq$ BEGIN IF EXISTS (SELECT 1 FROM pg_class c JOIN pg_namespace n"
        " ON n.oid = relnamespace WHERE c.oid = to_regclass({0}) AND nspname <> current_schema())"
        " THEN RAISE 'the job table % is not in the schema %, where this script creates tables',"
        " {0}, current_schema() USING HINT = 'Print the script with --table SCHEMA.TABLE.';"
        " END IF; END $rowq$",
        literal(qualified(relation_)));
}

std::string ControlSql::select_versions() const {
    return "SELECT version FROM " + qualified(migrations_table);
}

std::string ControlSql::select_control_tables() const {
    if (kind_ == db::Kind::postgres)
        return "SELECT CAST(relname AS text), EXISTS (SELECT 1 FROM pg_index WHERE indrelid = c.oid"
               " AND indisunique) FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
               " WHERE relname LIKE 'rowq%' AND relkind IN ('r', 'p') AND nspname = " +
               literal(schema_);
    if (kind_ == db::Kind::sqlite)
        return "SELECT name, 1 FROM " + qualified("sqlite_master") + " WHERE name LIKE 'rowq%'";
    return "SELECT table_name, 1 FROM information_schema.tables WHERE table_name LIKE 'rowq%'"
           " AND table_schema = " +
           (schema_.empty() ? "DATABASE()" : text_or_null(schema_));
}

std::string ControlSql::select_nothing_from(std::string_view control_table) const {
    return "SELECT 1 FROM " + qualified(control_table) + " WHERE 1 = 0";
}

std::string ControlSql::select_registration() const {
    return "SELECT claim, lock_key, fifo_order FROM " + qualified(registrations_table) +
           " WHERE table_name = " + job_table_key();
}

std::vector<std::string> ControlSql::write_registration(
    const Registration& settings, bool replace) const {
    const auto claim = text_or_null(settings.claim + std::string(format_mark));
    const auto key = text_or_null(settings.lock_key);
    // Order by queue has been stored under these names since version 0.9.0.
    const auto stored_name = [](Ordering one) {
        return orders_by_queue(one) ? to_string(fifo_order_of(one)) : to_string(one);
    };
    const auto order = text_or_null(settings.order ? stored_name(*settings.order) : "");
    const auto update =
        fmt::format("claim = {}, lock_key = {}, fifo_order = {}", claim, key, order);
    return {
        fmt::format(
            "INSERT INTO {} (table_name, claim, lock_key, fifo_order) VALUES ({}, {}, {}, {}){}",
            qualified(registrations_table), job_table_key(), claim, key, order,
            on_duplicate("table_name", replace ? update : "")),
        fmt::format(
            "UPDATE {} SET {} WHERE table_name = {} AND claim = '{}'",
            qualified(registrations_table), update, job_table_key(), format_mark)};
}

std::string ControlSql::own_lock_key() const {
    auto name = schema_.empty() || is_mysql() ? relation_ : schema_ + "." + relation_;
    std::ranges::replace(name, '{', '('); // braces would name a column
    std::ranges::replace(name, '}', ')');
    return "rowq:" + name + ":{id}";
}

std::string ControlSql::insert_own_lock_key_if_new() const {
    auto key = text_or_null(own_lock_key());
    if (kind_ == db::Kind::postgres && schema_.empty())
        key = "overlay(" + key + " PLACING translate(current_schema(), '{}', '()') || '.'" +
              " FROM 6 FOR 0)";
    return fmt::format(
        "INSERT INTO {} (table_name, claim, lock_key) SELECT {}, 'advisory', {}{}"
        " WHERE NOT EXISTS ({}){}",
        qualified(registrations_table), job_table_key(), key, pick("", " FROM DUAL", ""),
        select_if_exists(relation_), on_duplicate("table_name", ""));
}

std::string ControlSql::register_new_key_column() const {
    return fmt::format(
        "UPDATE {} SET fifo_order = '{}' WHERE table_name = {} AND fifo_order IS NULL",
        qualified(registrations_table), new_key_column_mark, job_table_key());
}

std::string ControlSql::register_no_order() const {
    return fmt::format(
        "UPDATE {} SET fifo_order = 'none' WHERE table_name = {} AND (fifo_order IS NULL OR fifo_order = '{}')",
        qualified(registrations_table), job_table_key(), new_key_column_mark);
}

std::string ControlSql::mark_registrations() const {
    const auto strategy = fmt::format("REPLACE(claim, '{}', '')", previous_format_mark);
    const auto marked = fmt::format(
        fmt::runtime(pick("{} || '{}'", "CONCAT({}, '{}')", "{} || '{}'")), strategy, format_mark);
    return fmt::format(
        "UPDATE {} SET claim = {} WHERE claim NOT LIKE '%+format-%'",
        qualified(registrations_table), marked);
}

std::string ControlSql::mark_registration() const {
    return mark_registrations() + " AND table_name = " + job_table_key();
}

std::string ControlSql::select_unlisted_tables() const {
    return fmt::format(
        "SELECT table_name AS name FROM (SELECT table_name FROM {} UNION SELECT {}{} WHERE EXISTS ({}))"
        " AS rowq_used WHERE table_name NOT IN (SELECT table_name FROM {})",
        qualified(counters_table), job_table_key(), pick("", " FROM DUAL", ""),
        select_if_exists(relation_), qualified(registrations_table));
}

std::vector<std::string> ControlSql::mark_all_tables() const {
    return {
        mark_registrations(),
        fmt::format(
            "INSERT INTO {} (table_name, claim) SELECT name, '{}' FROM ({}) AS rowq_new WHERE true{}",
            qualified(registrations_table), format_mark, select_unlisted_tables(),
            on_duplicate("table_name", ""))};
}

std::string ControlSql::select_unmarked_tables() const {
    return fmt::format(
        "{} UNION ALL SELECT table_name FROM {} WHERE claim NOT LIKE '%+format-%'",
        select_unlisted_tables(), qualified(registrations_table));
}

std::string ControlSql::delete_registration() const {
    return "DELETE FROM " + qualified(registrations_table) +
           " WHERE table_name = " + job_table_key();
}

std::string ControlSql::delete_registration_if_dropped() const {
    return delete_registration() + " AND NOT EXISTS (" + select_if_exists(relation_) + ")";
}

std::vector<std::string> ControlSql::delete_workflows_if_dropped() const {
    std::vector<std::string> statements;
    for (const auto table :
         {waits_table, promises_table, history_table, dead_letters_table, death_hooks_table})
        statements.push_back(fmt::format(
            "DELETE FROM {} WHERE table_name = {} AND NOT EXISTS ({})", qualified(table),
            job_table_key(), select_if_exists(relation_)));
    return statements;
}

std::string ControlSql::grant_reading() const {
    return "GRANT SELECT ON " + qualified(registrations_table);
}

std::string ControlSql::grant_shared_state() const {
    std::vector<std::string> names;
    for (const auto table :
         {pauses_table, requests_table, workers_table, counters_table, unique_keys_table,
          history_table})
        names.push_back(qualified(table));
    return "GRANT SELECT, INSERT, UPDATE, DELETE on " + joined(names, ", ") + " to this user";
}

std::string ControlSql::grant_limits() const {
    return fmt::format(
        "GRANT SELECT, INSERT, UPDATE, DELETE on {}, {} to this user", qualified(limits_table),
        qualified(limit_usage_table));
}

bool ControlSql::is_mysql() const noexcept {
    return kind_ == db::Kind::mysql || kind_ == db::Kind::mariadb;
}

std::string ControlSql::pick(const char* postgres, const char* mysql, const char* sqlite) const {
    if (is_mysql()) return mysql;
    return kind_ == db::Kind::postgres ? postgres : sqlite;
}

std::string ControlSql::text_or_null(std::string_view text) const {
    if (text.empty()) return "NULL";
    if (!is_mysql()) return literal(text);
    std::string result; // printed statements run under any sql_mode
    db::append_mysql_text(result, text);
    return result;
}

std::string ControlSql::qualified(std::string_view table) const {
    return (schema_.empty() ? "" : dialect_.quote(schema_) + ".") + dialect_.quote(table);
}

std::string ControlSql::select_if_exists(std::string_view table) const {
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
std::string ControlSql::job_table_key() const {
    const auto name = text_or_null(relation_);
    return is_mysql() ? fmt::format("IF(@@lower_case_table_names = 0, {0}, LOWER({0}))", name)
                      : name;
}

// Has the same value throughout a statement.
std::string ControlSql::epoch_milliseconds() const {
    return pick(
        "CAST(extract(epoch FROM statement_timestamp()) * 1000 AS bigint)",
        "(TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(3)) DIV 1000)",
        "CAST((julianday('now') - 2440587.5) * 86400000 AS integer)");
}

// Leaves the existing row unchanged if `update` is empty.
std::string ControlSql::on_duplicate(const std::string& key, const std::string& update) const {
    const auto column = key.substr(0, key.find(','));
    if (is_mysql())
        return " ON DUPLICATE KEY UPDATE " + (update.empty() ? column + " = " + column : update);
    return " ON CONFLICT (" + key + ") DO " + (update.empty() ? "NOTHING" : "UPDATE SET " + update);
}

std::string ControlSql::create(
    std::string_view table, const std::vector<std::string>& columns) const {
    return fmt::format(
        "CREATE TABLE IF NOT EXISTS {} (\n    {}\n){}", qualified(table),
        joined(columns, ",\n    "),
        is_mysql() ? " ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin" : "");
}

} // namespace rowq::detail::sql
