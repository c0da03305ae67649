#include "operations/sql/doctor.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "features/cron/sql/schedules.hpp"
#include "features/unique/sql/unique_keys.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::sql {

std::string Probe::text() const {
    std::string select = "SELECT ";
    for (const auto& fact : facts) select += fact.expression + ", ";
    return select + fix + " FROM " + from + " LIMIT " + std::to_string(threshold::findings);
}

std::vector<Finding> Probe::findings(const db::Result& rows) const {
    std::vector<Finding> all;
    for (std::size_t row = 0; row < rows.rows(); ++row) {
        Finding finding{problem.code, severity, message};
        for (std::size_t i = 0; i < facts.size(); ++i) {
            if (auto value = as_text(rows.at(row, i)))
                finding.evidence.emplace_back(facts[i].name, std::move(*value));
        }
        finding.fix = as_text(rows.at(row, facts.size())).value_or("");
        all.push_back(std::move(finding));
    }
    return all;
}

Probe statement_wait_probe(std::vector<Probe::Fact> facts, std::string fix, std::string from) {
    return {
        .problem = {.check = "statements", .code = "statement_waiting"},
        .message = "a write or commit does not finish, which can hold up pushes and workers",
        .facts = std::move(facts),
        .fix = std::move(fix),
        .from = std::move(from)};
}

Probe id_headroom_probe(std::string fix, const std::string& from) {
    return {
        .problem = {.check = "ids", .code = "ids_running_out"},
        .message = "few or no ids are left, and without one every push fails",
        .facts = {{"next id", "CONCAT(rowq_next)"}, {"largest possible id", "CONCAT(rowq_limit)"}},
        .fix = std::move(fix),
        .from = from + " WHERE rowq_next > rowq_limit * 0.01 * " +
                std::to_string(threshold::used_ids_percent),
        .reads_table = true};
}

Probe connection_headroom_probe(std::string fix, std::string from) {
    return {
        .problem = {.check = "connections", .code = "connection_headroom"},
        .message = "few connections are left, so a worker that starts or reconnects may be refused",
        .facts = {{"limit", "rowq_name"}, {"allowed", "rowq_limit"}, {"in use", "rowq_used"}},
        .fix = std::move(fix),
        .from = std::move(from)};
}

std::string own_table_names(const TableSql& t) {
    std::string list = literal(t.table.relation());
    for (const auto table : control_tables) list += ", " + literal(table);
    return list;
}

Probe unsafe_durability_probe(std::string from) {
    return {
        .problem = problems::unsafe_durability,
        .message = "a crash can lose committed jobs or bring finished ones back",
        .facts = {{"setting", "rowq_setting"}},
        .fix = "rowq_fix",
        .from = std::move(from)};
}

const DoctorSql& doctor_sql(db::Kind kind) {
    if (kind == db::Kind::postgres) return postgres_doctor_sql();
    if (kind == db::Kind::sqlite) return sqlite_doctor_sql();
    return kind == db::Kind::mysql ? mysql_doctor_sql() : mariadb_doctor_sql();
}

// On PostgreSQL, FOR UPDATE needs the privilege to update any one column. MariaDB requires none.
std::vector<std::string> write_privilege_tests(db::Kind kind, const TableSql& t) {
    return {
        kind == db::Kind::postgres
            ? "EXPLAIN SELECT 1 FROM " + t.name + " WHERE false FOR UPDATE"
            : "EXPLAIN UPDATE " + t.name + " SET " + t.id + " = " + t.id + " WHERE false",
        "EXPLAIN DELETE FROM " + t.name + " WHERE false"};
}

std::string grant_reading(std::string_view name) {
    return "GRANT SELECT ON " + std::string(name) + " TO this user";
}

std::string grant_pushing(const TableSql& t) {
    std::vector<std::string> columns;
    for (const auto& column : t.catalog.columns) {
        const bool is_generated_id = &column == t.find(Role::id) && is_filled_by_database(column);
        if (!is_generated_id && !column.computed) columns.push_back(t.dialect.quote(column.name));
    }
    return "GRANT INSERT (" + joined(columns, ", ") + ") ON " + t.name;
}

std::string insert_privilege_test(const TableSql& t) {
    const auto payload = t.column(Role::payload);
    return "EXPLAIN INSERT INTO " + t.name + " (" + payload + ") SELECT " + payload + " FROM " +
           t.name + " WHERE false";
}

std::vector<FeaturePrivilege> feature_privileges(const TableSql& t, const ControlSql& control) {
    using Verbs = std::vector<std::string>;
    std::vector<FeaturePrivilege> all;
    std::string_view feature;
    std::string in_use;
    const auto need_on = [&](const std::string& table, const std::string& column,
                             const Verbs& verbs) {
        const auto select = "SELECT " + column + " FROM " + table;
        for (const auto& verb : verbs) {
            const auto test =
                verb == "SELECT"   ? select
                : verb == "INSERT" ? "INSERT INTO " + table + " (" + column + ") " + select
                : verb == "UPDATE" ? "UPDATE " + table + " SET " + column + " = " + column
                                   : "DELETE FROM " + table;
            all.push_back(
                {feature, "GRANT " + verb + " ON " + table, "EXPLAIN " + test + " WHERE false",
                 in_use});
        }
    };
    const auto need = [&](std::string_view table, const Verbs& verbs) {
        need_on(control.qualified(table), "table_name", verbs);
    };
    const auto begin = [&](std::string_view name, std::string_view definitions = {}) {
        feature = name;
        in_use = definitions.empty()
                     ? ""
                     : "SELECT 1 FROM " + control.qualified(definitions) +
                           " WHERE table_name = " + control.job_table_key() + " LIMIT 1";
        if (!definitions.empty()) need(definitions, {"SELECT"});
    };
    const Verbs every{"SELECT", "INSERT", "UPDATE", "DELETE"};

    begin("the checks at their start");
    need_on(control.qualified(migrations_table), "schema_version", {"SELECT"});
    need(registrations_table, {"SELECT"});
    begin("heartbeats");
    need(workers_table, every);
    need(counters_table, every);
    need(maintenance_leases_table, every);
    begin("the history");
    need(history_table, every);
    need(history_settings_table, {"SELECT"});
    begin("pauses and cancels");
    need(pauses_table, {"SELECT", "DELETE"});
    need(cancel_requests_table, {"SELECT", "DELETE"});
    need(rules_table, every);
    begin("death hooks");
    need(death_hooks_table, every);
    begin("limits", limits_table);
    need(limit_usage_table, every);
    begin("schedules", schedules_table);
    need(schedules_table, {"UPDATE"});
    if (t.has(Role::payload)) need_on(t.name, t.column(Role::payload), {"INSERT"});
    begin("results, dependencies and steps", promises_table);
    need(promises_table, {"INSERT", "UPDATE", "DELETE"});
    need(waits_table, every);
    need(wakeups_table, every);
    need(sweeps_table, {"SELECT", "INSERT", "UPDATE"});
    if (!t.has(Role::unique_key)) return all;
    begin("unique jobs");
    need_on(t.name, t.column(Role::unique_slot), {"UPDATE", "DELETE"});
    need(unique_windows_table, {"SELECT", "DELETE"});
    return all;
}

const Statement& head_query(const QueuePlan& plan) {
    if (const auto* rows = std::get_if<RowLockPlan>(&plan.claim)) return rows->claim.from_head;
    if (const auto* files = std::get_if<FileLockPlan>(&plan.claim))
        return files->candidates.from_head;
    if (const auto* keys = std::get_if<AdvisoryPlan>(&plan.claim)) {
        // MySQL searches in a setup statement, and then only reads the row that it found.
        for (const auto& statement : keys->claim.setup) {
            if (std::ranges::count(statement.parameters, Parameter::limit) > 0) return statement;
        }
        return keys->claim.from_head;
    }
    const auto& lease = std::get<LeasePlan>(plan.claim);
    const auto* update = std::get_if<LeasePlan::UpdateReturning>(&lease.method);
    return update != nullptr ? update->claim.from_head : lease.candidates.value().from_head;
}

bool has_plan(const Statement& statement) {
    return std::ranges::any_of(
        std::array{"SELECT ", "WITH ", "(", "INSERT ", "UPDATE ", "DELETE "},
        [&](const char* start) { return statement.text().starts_with(start); });
}

} // namespace rowq::detail::sql
