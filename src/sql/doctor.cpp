#include "sql/doctor.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::sql {

std::string Probe::text() const {
    std::string select = "SELECT ";
    for (const auto& fact : facts) select += fact.expression + ", ";
    return select + fix + " FROM " + from + " LIMIT " + std::to_string(threshold::findings);
}

Probe connection_headroom_probe(std::string fix, std::string from) {
    return {
        .problem = {.check = "connections", .code = "connection_headroom"},
        .message = "few connections are left, so a worker that starts or reconnects may be refused",
        .facts = {{"limit", "rowq_name"}, {"allowed", "rowq_limit"}, {"in use", "rowq_used"}},
        .fix = std::move(fix),
        .from = std::move(from)};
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

std::vector<std::string> control_privilege_tests(db::Kind kind, const ControlSql& control) {
    std::vector<std::string> tests;
    if (kind == db::Kind::sqlite) return tests;
    for (const auto table : {workers_table, counters_table}) {
        const auto name = control.qualified(table);
        tests.push_back("EXPLAIN INSERT INTO " + name + " SELECT * FROM " + name + " WHERE false");
        tests.push_back("EXPLAIN UPDATE " + name + " SET table_name = table_name WHERE false");
        tests.push_back("EXPLAIN DELETE FROM " + name + " WHERE false");
    }
    return tests;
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
