// SQLite: the queries of Admin::doctor().
#include "operations/sql/doctor.hpp"

#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/base/value_conversions.hpp"

#include <fmt/format.h>

#include <map>
#include <set>

namespace rowq::detail::sql {

namespace {

Probe sqlite_synchronous(int level, Severity severity, const char* message) {
    return {
        .problem = problems::unsafe_durability,
        .severity = severity,
        .message = message,
        .facts = {{"setting", level == 0 ? "'synchronous = off'" : "'synchronous = normal'"}},
        .fix = "'set synchronous=full in the connection URL'",
        .from = fmt::format("pragma_synchronous WHERE synchronous = {}", level)};
}

Probe sqlite_bloat() {
    return {
        .problem = problems::bloat,
        .severity = Severity::info,
        .message = "most of the database file is unused; new jobs reuse the space",
        .facts = {{"unused", "(freelist_count * page_size / 1048576) || ' MB'"}},
        .fix = "'to free the disk, while workers can wait: VACUUM'",
        .from = fmt::format(
            "pragma_freelist_count, pragma_page_size, pragma_page_count"
            " WHERE freelist_count * page_size > {} AND 2 * freelist_count > page_count",
            threshold::bloat_bytes),
        .reads_table = true};
}

class SqliteDoctorSql final : public DoctorSql {
public:
    std::vector<Probe> probes(const TableSql&, const DoctorOptions&) const override {
        return {
            sqlite_bloat(),
            sqlite_synchronous(
                0, Severity::warning, "a power failure can corrupt the database and lose jobs"),
            sqlite_synchronous(
                1, Severity::info,
                "a power failure can lose the latest jobs or bring finished ones back")};
    }

    std::vector<std::string> table_lock_tests(const TableSql& t) const override {
        return {"SELECT 1 FROM " + t.name + " WHERE false"};
    }

    Probe table_lock(const TableSql&) const override {
        return {
            .problem = problems::table_locked,
            .severity = Severity::error,
            .message = "a transaction holds the database's write lock, so no job can be pushed, "
                       "claimed or settled",
            .facts = {},
            .fix =
                "'end that transaction; keep transactions short, also in handlers that take a Tx'",
            .from = "(SELECT 1)"};
    }

    std::optional<std::string> database_file() const override {
        return "SELECT file FROM pragma_database_list WHERE name = 'main'";
    }

    // EXPLAIN does not notice a changed schema, so a query goes first and reloads it.
    std::optional<ExplainScript> explain(
        const Statement& statement, std::span<const Value>) const override {
        if (!has_plan(statement)) return std::nullopt;
        return ExplainScript{
            {"SELECT 1 FROM sqlite_master LIMIT 1"},
            "EXPLAIN QUERY PLAN " + statement.text(),
            true};
    }

    ReadPlan read_plan(const db::Result& result) const override;
};

// Each row has an id, its parent's id and a description. A scan that needs no sort follows the
// rowid and ends at the LIMIT. A sort of a subquery's rows is bounded by that subquery's LIMIT.
ReadPlan SqliteDoctorSql::read_plan(const db::Result& result) const {
    ReadPlan plan;
    std::vector<std::string> steps;
    std::map<std::int64_t, std::size_t> depths;
    std::set<std::string> subqueries;
    std::map<std::int64_t, std::string> table_reads; // the outermost loop under each parent
    for (std::size_t row = 0; row < result.rows(); ++row) {
        const auto parent = as_integer(result.at(row, 1)).value_or(0);
        const auto step = as_text(result.at(row, 3)).value_or("");
        depths[as_integer(result.at(row, 0)).value_or(0)] = depths[parent] + 1;
        steps.push_back(std::string(2 * depths[parent], ' ') + step);
        const auto object = step.substr(step.find(' ') + 1);
        if (step.starts_with("CO-ROUTINE ") || step.starts_with("MATERIALIZE "))
            subqueries.insert(object);
        if (step.starts_with("SCAN ") || step.starts_with("SEARCH ") || step == "MULTI-INDEX OR")
            table_reads.emplace(parent, subqueries.contains(object) ? "" : step);
        const bool sorts = step.starts_with("USE TEMP B-TREE") && step.ends_with("ORDER BY");
        const auto input = sorts ? table_reads[parent] : "";
        if (input.empty() || !plan.sort.empty()) continue;
        plan.sort = step + " after " + input;
        if (input.starts_with("SCAN ")) plan.scan = input;
    }
    plan.text = joined(steps, "\n");
    return plan;
}

} // namespace

const DoctorSql& sqlite_doctor_sql() {
    static const auto& queries = never_destroyed<SqliteDoctorSql>();
    return queries;
}

} // namespace rowq::detail::sql
