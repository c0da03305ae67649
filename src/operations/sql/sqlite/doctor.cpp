// SQLite: the queries of Admin::doctor().
#include "operations/sql/doctor.hpp"

#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/claims/predicates.hpp"
#include "operations/sql/sqlite/due_times.hpp"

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

// One finding for each form of time.
Probe sqlite_misread_due_times(const TableSql& t) {
    const auto due_at = t.column(Role::due_at);
    const bool is_epoch = t.table.time(Role::due_at).is_epoch;
    const auto rows = t.statement(where(
        {is_pending(t),
         is_epoch ? "typeof(" + due_at + ") IN ('text', 'blob')" : is_misread_time(due_at)}));
    return {
        .problem = {.check = "due_times", .code = "misread_due_time"},
        .severity = Severity::error,
        .message = "some due times have another form than their column, so their jobs run early, "
                   "late or never",
        .facts = {{"form", "rowq_form"}, {"jobs", "rowq_count"}, {"example", "rowq_example"}},
        .fix = literal(
            is_epoch
                ? "write and convert them as whole numbers since 1970, as with unixepoch(text)"
                : "write and convert them with datetime(text), or datetime(seconds, 'unixepoch')"),
        .from = fmt::format(
            "(SELECT CASE WHEN substr({0}, 11, 1) = 'T' THEN 'a T before the time'"
            " WHEN {0} NOT GLOB '*[^0-9.]*' THEN 'a number' ELSE 'other text, or an offset' END AS rowq_form,"
            " count(*) AS rowq_count, substr(quote(min({0})), 1, 40) AS rowq_example FROM {1}{2} GROUP BY 1)",
            due_at, t.name, rows.text()),
        .reads_table = true};
}

class SqliteDoctorSql final : public DoctorSql {
public:
    std::vector<Probe> probes(const TableSql& t, const DoctorOptions&) const override {
        std::vector all{
            sqlite_bloat(),
            sqlite_synchronous(
                0, Severity::warning, "a power failure can corrupt the database and lose jobs"),
            sqlite_synchronous(
                1, Severity::info,
                "a power failure can lose the latest jobs or bring finished ones back")};
        if (t.has(Role::due_at)) all.push_back(sqlite_misread_due_times(t));
        return all;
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
