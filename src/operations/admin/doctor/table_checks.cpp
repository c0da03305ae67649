// Checks whether workers can start on the table, and whether their claims are efficient.
#include "core/engine/preflight/topology.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/schema/recommended_indexes.hpp"
#include "operations/admin/doctor/examination.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <stdexcept>

namespace rowq::detail::admin {

namespace {

// The largest queues that are searched for locked rows, with one query each.
constexpr std::size_t max_probed_queues = 10;

bool is_lock_timeout(const Error& error) { return error.cause() == ErrorCause::lock_not_available; }

// A missing table or privilege is left to the checks that follow.
bool waits_for_table_lock(Examination& exam) {
    for (const auto& test : exam.queries().table_lock_tests(exam.described())) {
        try {
            static_cast<void>(exam.read(test));
        } catch (const Error& error) {
            if (is_lock_timeout(error)) return true;
            const bool denied = error.cause() == ErrorCause::permission_denied;
            if (!denied && error.cause() != ErrorCause::read_only &&
                error.code() != ErrorCode::schema)
                throw;
        }
    }
    return false;
}

// The queues whose due jobs could hide `threshold::locked_rows` locked ones, the largest first.
std::vector<std::string> long_queues(const TableStats& stats) {
    auto queues = stats.queues;
    const auto length = [](const QueueStats& queue) { return queue.due.value; };
    std::ranges::sort(queues, std::greater(), length);
    std::vector<std::string> names;
    for (const auto& queue : queues) {
        if (length(queue) >= sql::threshold::locked_rows && names.size() < max_probed_queues)
            names.push_back(queue.queue);
    }
    return names;
}

// Only the row-lock strategy keeps the rows of running jobs locked.
std::int64_t rows_locked_by_workers(Examination& exam, const std::string& queue) {
    if (exam.target().table.strategy() != ClaimStrategy::row_lock) return 0;
    return std::ranges::count_if(
        exam.live().running, [&](const auto& entry) { return entry.second.job.queue == queue; });
}

} // namespace

void add_startup_findings(
    Examination& exam, const char* code, const preflight::Findings& findings) {
    for (const auto& finding : findings) {
        const Error error(finding.code, finding.message, finding.details);
        if (error.retryable()) throw Error(error);
        if (finding.lists_grants) {
            exam.add_missing_privileges(
                Severity::error, "the database user cannot run workers", finding.hint);
            continue;
        }
        const auto severity = finding.severity == preflight::Severity::notice    ? Severity::info
                              : finding.severity == preflight::Severity::warning ? Severity::warning
                                                                                 : Severity::error;
        exam.add({code, severity, reason_of(error), {}, finding.hint});
    }
}

void check_table_lock(Examination& exam) {
    const auto probe = exam.queries().table_lock(exam.described());
    if (waits_for_table_lock(exam)) {
        exam.give_up_on_table("the table is locked");
        const bool is_server = exam.database().kind() != db::Kind::sqlite;
        if (is_server && exam.add(probe)) return;
        exam.add(
            {probe.problem.code,
             probe.severity,
             probe.message,
             {},
             preflight::is_in_distributed_schema(exam.database(), exam.described().table)
                 ? "find its transaction on a data node in the view citus_locks, and end it"
                 : "end the transaction that holds it"});
    } else if (
        const auto writer = idle_sqlite_writer(sqlite_path(exam), ReadOnlyDatabase::lock_timeout)) {
        auto named = probe;
        named.facts = {{"holder", sql::literal(*writer)}};
        exam.add(named);
    }
}

void check_table(Examination& exam) try {
    exam.require_table();
    const auto t = exam.described();
    if (query::fetch(exam.database(), t.dialect.catalog_columns(t.table), {}).rows() == 0) {
        exam.give_up_on_table("the table does not exist");
        exam.add(
            {"missing_table",
             Severity::error,
             "the table does not exist, or the database user cannot see it",
             {{"table", t.table.name()}, {"database", exam.database().name()}},
             "create it with \"rowq init" + table_option(exam) +
                 "\", or check its name, schema and privileges"});
        return;
    }
    const auto& errors = exam.subscription().table_errors();
    add_startup_findings(exam, "invalid_setup", errors);
    if (!errors.empty()) exam.give_up_on_table("workers cannot start on the table");
} catch (const Error& error) {
    const auto t = exam.described();
    if (error.cause() == ErrorCause::permission_denied) {
        exam.give_up_on_table("the database user cannot see the table");
        exam.add(
            {"missing_privileges",
             Severity::error,
             reason_of(error),
             {},
             t.dialect.schema_usage_grant(t.table)});
    } else if (error.code() == ErrorCode::schema || error.code() == ErrorCode::invalid_config) {
        exam.give_up_on_table("the table is not as described");
        exam.add({"invalid_setup", Severity::error, reason_of(error)});
    } else {
        throw;
    }
}

void check_access(Examination& exam) {
    auto& subscription = exam.subscription();
    const auto& [table, plan] = subscription.planned();
    add_startup_findings(
        exam, "invalid_setup",
        subscription.checks().check_access(table, sql::list_statements(plan)));
}

void check_indexes(Examination& exam) {
    auto& subscription = exam.subscription();
    const auto t = subscription.table_sql();
    for (const auto& advice : sql::index_advice(t.dialect, t.table, t.catalog)) {
        exam.add(
            {"missing_claim_index",
             Severity::warning,
             advice.problem,
             {},
             exam.queries().online(advice.ddl, t.catalog)});
    }
    add_startup_findings(exam, "schema_warning", subscription.checks().schema_warnings(t.table));
}

void check_claim_plan(Examination& exam) {
    const auto& subscription = exam.subscription();
    const auto t = subscription.table_sql();
    if (t.table.is_distributed()) throw std::runtime_error("the schema's node plans the claims");
    const auto plan =
        subscription.explain(sql::head_query(subscription.planned().plan), exam.largest_queue())
            .value();
    const auto fix =
        t.claim_index().skips_finished
            ? "update the table's statistics with ANALYZE; see \"rowq doctor --sql\""
            : exam.queries().online(sql::claim_index_ddl(t.dialect, t.table), t.catalog);
    const auto report = [&](const char* code, const char* message, const std::string& step) {
        if (!step.empty()) exam.add({code, Severity::warning, message, {{"plan", step}}, fix});
    };
    report("claim_scans", "each claim reads the whole table", plan.scan);
    report("claim_sorts", "each claim sorts all due jobs to take the first few", plan.sort);
    // An advisory claim locks only the row that it has chosen.
    if (plan.locks_sorted_rows && !t.uses(ClaimStrategy::advisory))
        report(
            "claim_locks_too_many",
            "each claim locks every row that it sorts, so concurrent claims find nothing",
            plan.sort);
}

void check_locked_rows(Examination& exam) {
    const auto t = exam.subscription().table_sql();
    if (t.table.is_distributed()) throw std::runtime_error("the schema's node holds the row locks");
    for (const auto& queue : long_queues(exam.stats())) {
        const auto probe = exam.queries().locked_rows(
            t, queue, rows_locked_by_workers(exam, queue), exam.options());
        if (!probe) return;
        if (probe->reads_table && !t.claim_index().skips_finished)
            throw std::runtime_error("without a claim index, this would read the whole table");
        exam.run(
            "locked_rows", [&] { exam.add(*probe); }, probe->grant);
    }
}

} // namespace rowq::detail::admin
