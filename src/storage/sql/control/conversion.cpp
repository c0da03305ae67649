#include "storage/sql/control/conversion.hpp"

#include "storage/sql/text.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::sql {

namespace {

struct RenamedColumn {
    std::string_view table, former, name;
};

// rowq 0.11 reads the first two before it migrates or claims, so from then on it fails at its start.
constexpr std::array<RenamedColumn, 9> renamed_columns{
    {{migrations_table, "version", "schema_version"},
     {registrations_table, "fifo_order", "job_order"},
     {pauses_table, "paused_ms", "changed_ms"},
     {limits_table, "per_key", "per_partition_key"},
     {limits_table, "declared", "declaration"},
     {limit_usage_table, "bucket", "key_hash"},
     {promises_table, "scope", "owner"},
     {waits_table, "scope", "owner"},
     {waits_table, "ticket", "version"}}};

// The name that a column has at this point of the conversion.
std::string_view present_name(
    std::string_view table, std::string_view name, const Catalog& catalog) {
    for (const auto& one : renamed_columns) {
        if (one.table == table && one.name == name && catalog.find(one.former) != nullptr)
            return one.former;
    }
    return name;
}

// Expands the names of tables, and the parameters {1} to {7}.
std::string conversion_text(const ControlSql& control, const std::string& text) {
    const auto p = [&](std::size_t number) { return control.dialect().placeholder(number); };
    const auto prefix =
        control.schema().empty() ? "" : control.dialect().quote(control.schema()) + ".";
    return fmt::format(
        fmt::runtime(text), "", p(1), p(2), p(3), p(4), p(5), p(6), p(7),
        fmt::arg("rowq", prefix + "rowq"));
}

std::vector<std::string> plain_updates(const ControlSql& control) {
    std::vector<std::string> all{
        "DELETE FROM {rowq}_migrations WHERE schema_version > 1",
        // A table without a registration had a row for the mark of the data format.
        "DELETE FROM {rowq}_tables WHERE claim = '+format-2'",
        // NOLINTNEXTLINE(bugprone-suspicious-missing-comma): one statement on four lines
        "UPDATE {rowq}_tables SET claim = REPLACE(REPLACE(claim, '+format-2', ''), '+unique-keys', ''),"
        " job_order = CASE job_order WHEN 'strict' THEN 'queue' WHEN 'relaxed' THEN 'queue-relaxed'"
        " WHEN 'strict-skip-dead' THEN 'queue-skip-dead' WHEN 'none' THEN NULL"
        " WHEN 'new-key-column' THEN NULL ELSE job_order END",
        "UPDATE {rowq}_schedules SET is_retired = 1, error = NULL WHERE error = 'no running process declares it'",
        "DELETE FROM {rowq}_wakeups WHERE due_us = -1", // the position of the sweep, which starts afresh
        // The column dead_letter also had a mark for events, and the reason why a result was not kept.
        "UPDATE {rowq}_promises SET has_fixed_end = 1, dead_letter = NULL"
        " WHERE owner LIKE 'event:%' AND dead_letter = 'expires'",
        "UPDATE {rowq}_promises SET value_error = dead_letter, dead_letter = NULL"
        " WHERE owner LIKE 'job:%' AND state = 1 AND dead_letter IS NOT NULL"};
    if (control.kind() == db::Kind::postgres) // an index has replaced it
        all.emplace_back(
            "ALTER TABLE {rowq}_schedules DROP CONSTRAINT IF EXISTS rowq_schedules_table_name_next_ms_name_key");
    for (auto& text : all) text = conversion_text(control, text);
    return all;
}

} // namespace

std::vector<std::string> reshape_table(
    const ControlSql& control, const TableDefinition& table, const Catalog& catalog) {
    std::vector<std::string> ddl;
    const auto alter = "ALTER TABLE " + control.qualified(table.name);
    for (const auto& column : table.columns) {
        const auto name = column.substr(0, column.find(' '));
        if (const auto former = present_name(table.name, name, catalog); former != name)
            ddl.push_back(fmt::format("{} RENAME COLUMN {} TO {}", alter, former, name));
        else if (catalog.find(name) == nullptr)
            ddl.push_back(fmt::format("{} ADD COLUMN {}", alter, column));
    }
    const auto has_index = [&](const std::string& name) {
        return std::ranges::count(catalog.indexes, name, &CatalogIndex::name) > 0;
    };
    for (const auto& column : renamed_columns) { // indexes are named after their columns
        const auto name = fmt::format("{}_{}", column.table, column.former);
        if (has_index(name))
            ddl.push_back(
                control.is_mysql() ? fmt::format("{} DROP INDEX {}", alter, name)
                                   : "DROP INDEX IF EXISTS " + control.qualified(name));
    }
    for (const auto& index : table.indexes) {
        if (!has_index(fmt::format("{}_{}", table.name, index.suffix)))
            ddl.push_back(create_control_index(control, table.name, index));
    }
    return ddl;
}

// The records named "b", "f" and "p" are no steps, and this version reads them too.
std::string select_unfinished_with_steps(
    const ControlSql& control, const std::string& job_table, const Catalog& jobs,
    const Catalog& promises, const Catalog& waits) {
    std::string unfinished =
        "SELECT job_id FROM {waits} WHERE table_name = {table} AND {version} > 0 UNION SELECT"
        " SUBSTR({owner}, 5) FROM {promises} WHERE table_name = {table} AND {owner} LIKE 'job:%' AND state = 0";
    if (is_standard_table(jobs) && jobs.find("id") != nullptr) {
        unfinished = "SELECT CAST(id AS {text}) AS job_id FROM {jobs} WHERE failed_at IS NULL";
        if (jobs.find("processed_at") != nullptr) unfinished += " AND processed_at IS NULL";
    }
    return fmt::format(
        fmt::runtime(
            "SELECT job_id FROM (" + unfinished +
            ") AS rowq_unfinished WHERE EXISTS (SELECT 1 FROM {promises}"
            " WHERE table_name = {table} AND {owner} = {steps}"
            " AND SUBSTR(name, {position}(name, ':') + 1, 1) NOT IN ('b', 'f', 'p')) ORDER BY 1 LIMIT 10"),
        fmt::arg("jobs", control.qualified(job_table)),
        fmt::arg("promises", control.qualified(promises_table)),
        fmt::arg("waits", control.qualified(waits_table)),
        fmt::arg("table", control.dialect().placeholder(1)),
        fmt::arg("owner", present_name(promises_table, "owner", promises)),
        fmt::arg("version", present_name(waits_table, "version", waits)),
        fmt::arg("text", control.pick("text", "binary", "text")),
        fmt::arg("position", control.pick("strpos", "INSTR", "instr")),
        fmt::arg(
            "steps",
            control.pick("'steps:' || job_id", "CONCAT('steps:', job_id)", "'steps:' || job_id")));
}

ConversionSql::ConversionSql(const ControlSql& control) : updates(plain_updates(control)) {
    const auto text = [&](const std::string& statement) {
        return conversion_text(control, statement);
    };
    const auto query = [&](const std::string& statement) { return db::Query(text(statement)); };
    const auto if_missing = [&](const std::string& table_and_rows) {
        return control.is_mysql() ? "INSERT IGNORE INTO " + table_and_rows
                                  : "INSERT INTO " + table_and_rows + " ON CONFLICT DO NOTHING";
    };

    select_last_migration = text("SELECT max(version) FROM {rowq}_migrations");
    select_tables_with_promises = text("SELECT DISTINCT table_name FROM {rowq}_promises");
    updates.push_back(text("DELETE FROM {rowq}_promises WHERE owner = 'dead_letter_tables:'"));
    copy_unique_windows = text(if_missing(
        "{rowq}_unique_windows (table_name, queue, unique_key, job_id, end_us) SELECT table_name,"
        " queue, unique_key, job_id, window_end_us FROM {rowq}_unique_keys WHERE window_end_us > 0"));

    const std::string request = "table_name, id, job_id, action, fingerprint, requested_ms";
    select_requests = text("SELECT " + request + " FROM {rowq}_requests");
    insert_cancel_request = query(if_missing(
        "{rowq}_cancel_requests (" + request + ") VALUES ({1}, {2}, {3}, {4}, {5}, {6})"));
    insert_history_settings = query(
        if_missing("{rowq}_history_settings (table_name, queue, settings) VALUES ({1}, {2}, {3})"));
    insert_pause =
        query(if_missing("{rowq}_pauses (table_name, queue, changed_ms) VALUES ({1}, {2}, {3})"));
    insert_limit = query(
        if_missing("{rowq}_limits (table_name, queue, per_partition_key, concurrency, rate_jobs,"
                   " rate_period_ms, burst) VALUES ({1}, {2}, {3}, {4}, {5}, {6}, {7})"));

    // A digest of this version has no space.
    select_declared_limits =
        text("SELECT table_name, queue, per_partition_key, declaration, concurrency, rate_jobs,"
             " rate_period_ms, burst FROM {rowq}_limits WHERE declaration LIKE '% %'");
    forget_declaration =
        query("UPDATE {rowq}_limits SET declaration = NULL WHERE table_name = {1}"
              " AND queue = {2} AND per_partition_key = {3} AND declaration = {4}");

    select_schedules =
        text("SELECT table_name, name, definition FROM {rowq}_schedules WHERE progress IS NULL");
    select_progress = text(
        "SELECT job_id FROM {rowq}_requests WHERE table_name = " +
        control.pick("'/' || {1}", "LEFT(CONCAT('/', {1}), 64)", "'/' || {1}") + " AND id = {2}");
    update_schedule =
        query("UPDATE {rowq}_schedules SET definition = {3}, declaration = {4}, progress = {5}"
              " WHERE table_name = {1} AND name = {2} AND progress IS NULL");

    // The drops of a minute were in the column `succeeded` of a second row, 1 ms later.
    const std::string drop_rows = " FROM {rowq}_counters WHERE minute_ms % 60000 = 1";
    select_drops = text("SELECT table_name, queue, minute_ms - 1, succeeded" + drop_rows);
    update_drops = query(
        "UPDATE {rowq}_counters SET dropped = {4} WHERE table_name = {1} AND queue = {2} AND minute_ms = {3}");
    delete_drops = text("DELETE" + drop_rows);

    const std::string of_step = " WHERE table_name = {1} AND owner = {2} AND name = {3}";
    select_step_owners = text(
        "SELECT DISTINCT owner FROM {rowq}_promises WHERE owner > {1} AND owner < 'steps;' ORDER BY owner LIMIT 200");
    select_steps = text("SELECT table_name, owner, name FROM {rowq}_promises WHERE owner > {1}"
                        " AND owner <= {2} ORDER BY owner, table_name, ordinal, name");
    // A step is done (1) or has failed for good (3).
    update_step = query(
        "UPDATE {rowq}_promises SET name = {4}, call_type = 's', call_name = {5}, call_use = 1,"
        " kind = NULL, dead_letter = NULL, state = CASE state WHEN 1 THEN 1 ELSE 3 END" +
        of_step);
    delete_step = query("DELETE FROM {rowq}_promises" + of_step);
}

} // namespace rowq::detail::sql
