#include "core/engine/claim/open_queue.hpp"

#include "core/engine/claim/custom_statements.hpp"
#include "core/engine/claim/schema_tracker.hpp"
#include "core/engine/claim/topology_guard.hpp"
#include "core/engine/preflight/startup_checks.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/json_columns.hpp"
#include "core/storage/sql/claims/custom_sql.hpp"
#include "core/storage/sql/claims/key_plans.hpp"
#include "core/storage/sql/claims/poll_queries.hpp"
#include "core/storage/sql/postgres/citus.hpp"
#include "core/storage/sql/schema/column_types.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace rowq::detail::claim {

using preflight::Request;

namespace {

// A batch has one job at isolation levels where the claim's transaction may read only its own row.
std::size_t batch_size_of(const Request& request, const TableSpec& table) {
    const bool several = request.batches && !table.locks_separately();
    return several ? request.options.batch.value_or(default_batch_size) : 1;
}

// If no isolation level is declared, a handler that writes in its row-lock transaction gets the
// server's default level, like the application's other transactions. Other handlers do not: they
// would gain nothing, and a conflict could cost them the row lock.
void apply_default_isolation(
    db::Database& database, const sql::Dialect& dialect, const Request& request, TableSpec& table) {
    if (!request.writes) return;
    const auto statement = dialect.default_isolation();
    if (table.isolation() || table.strategy() != ClaimStrategy::row_lock || table.fifo() ||
        !statement)
        return;
    const auto result = query::fetch(database, *statement, {});
    const auto level = result.rows() == 1 ? as_text(result.at(0, 0)) : std::nullopt;
    if (level == "repeatable read") table.set_isolation(Isolation::repeatable_read);
    if (level == "serializable") table.set_isolation(Isolation::serializable);
}

// A guard is an advisory lock, which all workers must see. Citus and clusters with several
// primaries keep such locks on one node, and SQLite has no row locks to guard against.
bool can_guard_leases(db::Database& database, const TableSpec& table) {
    return table.strategy() == ClaimStrategy::lease && !table.is_distributed() &&
           !sql::capabilities_of(database.kind()).single_writer &&
           !database.cluster().is_multi_primary();
}

// The table of `rowq init` keeps dead and, optionally, done jobs. They must not run again even if
// the description omits the columns that mark them.
void exclude_undescribed_finished_jobs(const sql::Catalog& catalog, TableSpec& table) {
    if (!is_standard_table(catalog)) return;
    std::vector<std::string> terms;
    for (const char* name : {"processed_at", "failed_at"}) {
        if (catalog.find(name) != nullptr && table.find_named(name) == nullptr)
            terms.push_back(std::string(name) + " IS NULL");
    }
    if (terms.empty() || table.has(Role::status)) return;
    if (!table.condition().empty()) terms.push_back("(" + table.condition() + ")");
    table.set_condition(sql::joined(terms, " AND "));
}

// Combines the `where` of the table with that of the subscription.
std::string combined_filter(const sql::Dialect& dialect, const Request& request) {
    const auto first = sql::custom_condition(dialect, request.table.condition());
    const auto second = sql::custom_condition(dialect, request.options.custom.where);
    return first.empty() || second.empty() ? first + second
                                           : "(" + first + ") AND (" + second + ")";
}

// A KeyWatch must find each new job by its id, and see each job until it has ended. A filter or a running status
// lets rows come and go without an event, and several writers generate ids in no common order.
bool can_watch_keys(db::Database& database, const sql::TableSql& t) {
    const auto* id = t.find(Role::id);
    if (id == nullptr || !sql::is_integer(*id) || !sql::is_sequence(*id) ||
        !t.table.condition().empty() || t.table.writes_running() || t.table.has_custom_claim() ||
        t.table.only_job() || t.table.is_distributed() || database.cluster().several_writers())
        return false;
    const auto reuse = sql::select_if_ids_are_reused(t.dialect, t.table, t.catalog);
    return reuse.empty() || query::fetch(database, sql::Statement(reuse), {}).rows() == 0;
}

} // namespace

// The server would round to the nearest step, but leases and delays must be rounded up.
void apply_time_precision(
    const sql::Dialect& dialect, const sql::Catalog& catalog, TableSpec& table) {
    for (const Role role : {Role::locked_until, Role::due_at}) {
        if (!table.has(role)) continue;
        std::chrono::microseconds step{1};
        for (int digits = dialect.time_precision(*catalog.find(table.column(role))); digits < 6;
             ++digits)
            step *= 10;
        table.limit_precision(role, step);
    }
}

void apply_options(const sql::Dialect& dialect, Request& request) {
    if (!request.options.custom.fetch.empty()) request.table.use_custom_fetch();
    if (!request.options.custom.claim.empty()) request.table.use_custom_claim();
    request.table.set_condition(combined_filter(dialect, request));
    request.table.set_lease(request.lease);
    request.table.set_key_lock({request.options.custom.lock, request.options.custom.unlock});
}

Planned plan_queue(
    db::Database& database, const sql::Dialect& dialect, const Request& request,
    const sql::Catalog& catalog) {
    TableSpec table = request.table;
    table.match_columns(catalog);
    exclude_undescribed_finished_jobs(catalog, table);
    if (table.row_json() || table.has(Role::header_column))
        table.set_json_columns(query::find_json_columns(database, table, catalog));
    if (orders_by_key(table.ordering())) table.order_by_key(fifo_order_of(table.ordering()));
    // Ordered keys take turns anyway.
    if (request.options.fair && !table.fifo()) table.make_fair();
    if (preflight::is_in_distributed_schema(database, table)) table.make_distributed();
    if (can_guard_leases(database, table)) table.guard_leases();
    apply_default_isolation(database, dialect, request, table);
    apply_time_precision(dialect, catalog, table);
    if (batch_size_of(request, table) > 1) table.use_batches();
    auto plan = dialect.plan(table, catalog, dead_letter_destination(request));
    plan.custom = custom_statements(request.options.custom, table, catalog, dialect);
    // Also for an ordinary table, whose schema can be distributed while the worker runs.
    if (request.writes && database.kind() == db::Kind::postgres && database.server().has_citus)
        plan.two_phase_commit = sql::require_two_phase_commit(dialect.quote_table(table.name()));
    if (request.options.batch_wait.count() > 0 && batch_size_of(request, table) > 1)
        plan.due_ids = sql::select_due_ids({dialect, table, catalog});
    return {std::move(table), std::move(plan)};
}

Opened open_queue(
    db::Database& database, const Clock& clock, const sql::Dialect& dialect, Request request) {
    apply_options(dialect, request);
    preflight::StartupChecks checks(database, dialect, request);
    preflight::throw_errors(checks.check_table());
    const auto& catalog = checks.catalog();
    auto [table, plan] = plan_queue(database, dialect, request, catalog);
    auto key_plans = sql::key_plans(dialect, table, catalog, dead_letter_destination(request));
    auto statements = sql::list_statements(plan);
    if (table.fair())
        std::ranges::copy(sql::list_statements(key_plans.value()), std::back_inserter(statements));
    auto findings = checks.check_operation(table, statements, clock);
    preflight::throw_errors(findings);
    const std::size_t batch = batch_size_of(request, table);
    Queue queue{database,         dialect,       clock,
                std::move(table), request.queue, request.options.dead_letter,
                request.lease,    batch,         std::move(plan)};
    queue.handler_takes_tx = request.writes;
    if (const auto select = dialect.select_channel(queue.table.name()))
        queue.channel = as_text(query::fetch(database, *select, {}).at(0, 0)).value_or("");
    queue.key_plans = std::move(key_plans);
    if ((queue.key_plans || queue.table.ordered_by_key()) &&
        can_watch_keys(database, {dialect, queue.table, catalog}))
        queue.key_survey = sql::key_survey_plan(dialect, queue.table, catalog);
    queue.had_key_index = queue.key_survey && sql::has_key_index(dialect, queue.table, catalog);
    queue.key_weights = request.options.weights;
    queue.schema =
        std::make_shared<SchemaTracker>(queue, catalog, dead_letter_destination(request));
    queue.topology = std::make_shared<TopologyGuard>(database, request, checks.topology());
    return {std::move(queue), std::move(findings)};
}

} // namespace rowq::detail::claim
