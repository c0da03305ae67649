// Runs the startup checks of a subscription and builds its Queue.
#include "claim/open_queue.hpp"

#include "base/value_conversions.hpp"
#include "claim/custom_statements.hpp"
#include "claim/schema_tracker.hpp"
#include "preflight/startup_checks.hpp"
#include "sql/custom_sql.hpp"

#include <utility>

namespace rowq::detail::claim {

namespace {

QueueStatements prepare_all(sql::Statements texts) {
    QueueStatements s;
    for (auto& text : texts.before_claim) s.before_claim.emplace_back(std::move(text));
    for (auto& text : texts.lock_next) s.lock_next.emplace_back(std::move(text));
    s.claim = Prepared(std::move(texts.claim));
    s.claim_behind = Prepared(std::move(texts.claim_behind));
    s.claim_found = Prepared(std::move(texts.claim_found));
    s.candidates = Prepared(std::move(texts.candidates));
    s.candidates_behind = Prepared(std::move(texts.candidates_behind));
    s.next_priority = Prepared(std::move(texts.next_priority));
    s.still_due = Prepared(std::move(texts.still_due));
    s.take = Prepared(std::move(texts.take));
    s.taken = Prepared(std::move(texts.taken));
    s.free_groups = Prepared(std::move(texts.free_groups));
    s.free_groups_behind = Prepared(std::move(texts.free_groups_behind));
    s.free_group = Prepared(std::move(texts.free_group));
    s.due_heads = Prepared(std::move(texts.due_heads));
    s.claims_found_groups = texts.claims_found_groups;
    s.last_group = Prepared(std::move(texts.last_group));
    s.ack = Prepared(std::move(texts.ack));
    s.ack_many = Prepared(std::move(texts.ack_many));
    s.ack_found = Prepared(std::move(texts.ack_found));
    s.retry = Prepared(std::move(texts.retry));
    s.retry_after = Prepared(std::move(texts.retry_after));
    s.release = Prepared(std::move(texts.release));
    s.release_later = Prepared(std::move(texts.release_later));
    for (auto& text : texts.dead_letter) s.dead_letter.emplace_back(std::move(text));
    s.look = Prepared(std::move(texts.look));
    s.renew = Prepared(std::move(texts.renew));
    s.renewable = Prepared(std::move(texts.renewable));
    s.tokens = Prepared(std::move(texts.tokens));
    s.due_groups = Prepared(std::move(texts.due_groups));
    s.unfinished = Prepared(std::move(texts.unfinished));
    s.unreadable = Prepared(std::move(texts.unreadable));
    s.unlock = Prepared(std::move(texts.unlock));
    s.passed_over = Prepared(std::move(texts.passed_over));
    return s;
}

// Lists every statement with the name that error messages use for it.
auto statements_by_name(const QueueStatements& s) {
    std::vector<preflight::NamedStatement> named{
        {"claim", &s.claim},
        {"claim", &s.claim_behind},
        {"claim", &s.claim_found},
        {"claim", &s.candidates},
        {"claim", &s.candidates_behind},
        {"claim", &s.next_priority},
        {"claim", &s.still_due},
        {"claim", &s.take},
        {"claim", &s.taken},
        {"claim", &s.free_groups},
        {"claim", &s.free_groups_behind},
        {"claim", &s.free_group},
        {"claim", &s.due_heads},
        {"claim", &s.last_group},
        {"ack", &s.ack},
        {"ack", &s.ack_many},
        {"ack", &s.ack_found},
        {"retry", &s.retry},
        {"retry_after", &s.retry_after},
        {"release", &s.release},
        {"release", &s.release_later},
        {"inspecting a row", &s.look},
        {"renew", &s.renew},
        {"renew", &s.renewable},
        {"renew", &s.tokens},
        {"polling for due jobs", &s.due_groups},
        {"unfinished", &s.unfinished},
        {"unreadable", &s.unreadable},
        {"unlock", &s.unlock},
        {"claim", &s.passed_over},
        {"renew", &s.custom_renew},
        {"fetch", &s.fetch}};
    for (const auto& statement : s.before_claim) named.emplace_back("claim", &statement);
    for (const auto& statement : s.lock_next) named.emplace_back("claim", &statement);
    for (const auto& own : s.custom) named.emplace_back("a custom settlement", &own);
    for (const auto& statement : s.dead_letter) named.emplace_back("dead letter", &statement);
    return named;
}

// Returns the batch size. It is 1 for FIFO groups, whose jobs run one at a time, and at isolation
// levels where the claim's transaction may read only its own row.
std::size_t batch_of(const Request& request, const Table& table) {
    constexpr std::size_t by_default = 100;
    const bool several = request.batches && !table.fifo() && !table.locks_separately();
    return several ? request.options.batch.value_or(by_default) : 1;
}

// If no isolation level is declared, a handler that writes in its row-lock transaction gets the
// server's default level, like the application's other transactions. Other handlers do not: they
// would gain nothing, and a conflict could cost them the row lock.
void apply_default_isolation(
    db::Database& database, const sql::Dialect& dialect, const Request& request, Table& table) {
    if (!request.writes) return;
    const auto statement = dialect.default_isolation();
    if (table.isolation() || table.strategy() != ClaimStrategy::row_lock || table.fifo() ||
        statement.empty())
        return;
    const auto result = query::ask(database, Prepared(statement), {});
    const auto level = result.rows() == 1 ? as_text(result.at(0, 0)) : std::nullopt;
    if (level == "repeatable read") table.isolate(Isolation::repeatable_read);
    if (level == "serializable") table.isolate(Isolation::serializable);
}

// Returns the precision of the lease column, such as 1 ms for "timestamp(3) with time zone".
std::chrono::microseconds step_of_leases(const Table& table, const sql::Catalog& catalog) {
    std::chrono::microseconds step{1};
    const auto* column =
        table.has(Role::locked_until) ? catalog.find(table.column(Role::locked_until)) : nullptr;
    if (column == nullptr || !column->type.starts_with("timestamp(")) return step;
    for (char digits = column->type[10]; digits < '6'; ++digits) step *= 10;
    return step;
}

} // namespace

Opened open_queue(
    db::Database& database, const Clock& clock, const sql::Dialect& dialect, Request request) {
    if (!request.options.custom.fetch.empty()) request.table.use_custom_fetch();
    request.table.narrow(sql::own_condition(dialect, request.options.custom.where));
    request.table.lock_by({request.options.custom.lock, request.options.custom.unlock});
    preflight::StartupChecks checks(database, dialect, request);
    preflight::throw_errors(checks.check_table());
    const auto& catalog = checks.catalog();
    Table table = request.table;
    if (request.options.ordered_by_key) table.order_by_key();
    apply_default_isolation(database, dialect, request, table);
    auto statements =
        prepare_all(dialect.statements(table, catalog, dead_letter_destination(request)));
    apply_custom_sql(statements, request, table, catalog, dialect);
    auto findings = checks.check_operation(table, statements_by_name(statements), clock);
    preflight::throw_errors(findings);
    const std::size_t batch = batch_of(request, table);
    const auto step = step_of_leases(table, catalog);
    Queue queue{database,         dialect,       clock,
                std::move(table), request.queue, request.options.dead_letter,
                request.lease,    batch,         std::move(statements)};
    queue.lease_step = step;
    queue.schema =
        std::make_shared<SchemaTracker>(queue, catalog, dead_letter_destination(request));
    return {std::move(queue), std::move(findings)};
}

void replace_texts(const QueueStatements& statements, sql::Statements texts) {
    const auto regenerated = prepare_all(std::move(texts));
    const auto from = statements_by_name(regenerated);
    const auto to = statements_by_name(statements);
    for (std::size_t i = 0; i < to.size(); ++i) to[i].second->replace_text(*from.at(i).second);
}

} // namespace rowq::detail::claim
