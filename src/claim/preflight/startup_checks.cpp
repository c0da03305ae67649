// The startup checks of a subscription and their error messages.
#include "claim/preflight/startup_checks.hpp"

#include "base/value_conversions.hpp"
#include "claim/custom_statements.hpp"
#include "claim/schema_tracker.hpp"
#include "sql/custom_sql.hpp"

#include <rowq/table.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <utility>

namespace rowq::detail::claim {

namespace {

// Clock skew allowed for tables without leases, where skew only shifts due times.
constexpr std::chrono::milliseconds max_skew{10'000};

void check_isolation(db::Database& database, const Request& request, const sql::Dialect& dialect) {
    const auto level = request.table.isolation();
    const auto why = level ? dialect.lacks(*level) : "";
    if (!why.empty())
        refuse(
            request, ErrorCode::invalid_config,
            fmt::format("the isolation level {} is not supported: {}", to_string(*level), why));
    if (request.writes && request.table.strategy() == ClaimStrategy::lease &&
        level > Isolation::read_committed && database.file_locks() == nullptr)
        refuse(
            request, ErrorCode::invalid_config,
            "lease renewals conflict with the handler's transaction at isolation levels "
            "above read_committed: declare read_committed, or use the row-lock strategy");
}

// Uses the kind that the server reports, because a mysql:// URL may also lead to MariaDB.
void check_server(const Request& request, const db::Server& server) {
    if (server.shares_sessions && request.table.strategy() == ClaimStrategy::advisory)
        refuse(
            request, ErrorCode::invalid_config,
            "advisory locks need a dedicated session, but the connection goes through a "
            "transaction-pooling proxy: connect directly to the server, enable session "
            "pooling (PgBouncer: pool_mode = session), or use the row-lock or lease strategy");
    const bool in_order = request.table.fifo() || request.options.ordered_by_key;
    if (!server.locks_names && (in_order || request.table.strategy() == ClaimStrategy::advisory))
        refuse(
            request, ErrorCode::invalid_config,
            fmt::format(
                "{} needs advisory locks, which this server lacks according to its "
                "PostgresDialect: use the row-lock or lease strategy, without FIFO groups or "
                "ordered_by_key()",
                in_order ? "ordered delivery" : "the advisory strategy"));
    const auto& dialect = sql::dialect_for(server.kind);
    const auto oldest = dialect.oldest_server();
    if (std::pair(server.major, server.minor) >= std::pair(oldest.major, oldest.minor)) return;
    refuse(
        request, ErrorCode::server_too_old,
        fmt::format(
            "{} {} is too old: the {} strategy needs {}.{} or newer", dialect.name(),
            server.version, to_string(request.table.strategy()), oldest.major, oldest.minor));
}

db::Result ask(db::Database& database, const sql::Statement& statement, const Request& request) {
    Inputs inputs;
    inputs.group = request.group;
    return query::ask(database, Prepared(statement), inputs);
}

db::Result ask_columns(
    db::Database& database, const sql::Dialect& dialect, const Request& request) {
    try {
        return ask(database, dialect.catalog_columns(request.table), request);
    } catch (const Error& error) {
        const auto grant = dialect.grant_to_look(request.table);
        if (error.cause() != ErrorCause::permission_denied || grant.empty()) throw;
        refuse(
            request, ErrorCode::schema,
            fmt::format(
                "the database user lacks a privilege that the subscription needs: {}", grant));
    }
}

sql::Catalog read_catalog(
    db::Database& database, const sql::Dialect& dialect, const Request& request) {
    const auto columns = ask_columns(database, dialect, request);
    if (columns.rows() == 0)
        refuse(
            request, ErrorCode::schema,
            fmt::format(
                "there is no table {} in {}: create it, or check the name's case and schema",
                request.table.name(), database.name()));
    const auto indexes = ask(database, dialect.catalog_indexes(request.table), request);
    return sql::read_catalog(columns.values, columns.columns, indexes.values, indexes.columns);
}

void check_columns(
    const Request& request, const sql::Dialect& dialect, const sql::Catalog& catalog) {
    for (const auto& column : request.table.columns()) {
        if (catalog.find(column.name) == nullptr)
            refuse(
                request, ErrorCode::schema,
                fmt::format(
                    "the table has no column \"{}\" for the role {}", column.name,
                    to_string(column.role)));
    }
    for (const auto& part : request.table.lock_key()) {
        if (part.is_column && catalog.find(part.text) == nullptr)
            refuse(
                request, ErrorCode::schema,
                fmt::format("the table has no column \"{}\" for the lock key", part.text));
    }
    const auto problems = dialect.type_problems(request.table, catalog);
    if (!problems.empty())
        refuse(request, ErrorCode::schema, fmt::format("{}", fmt::join(problems, "; ")));
}

std::vector<std::string> texts_of(
    db::Database& database, const sql::Statement& statement, const Request& request) {
    std::vector<std::string> texts;
    if (statement.empty()) return texts;
    for (const auto& text : ask(database, statement, request).values)
        texts.push_back(as_text(text).value_or(""));
    return texts;
}

void check_obstacles(db::Database& database, const sql::Dialect& dialect, const Request& request) {
    const auto obstacles =
        texts_of(database, dialect.obstacles(request.table, moves_to(request)), request);
    if (!obstacles.empty())
        refuse(request, ErrorCode::schema, fmt::format("{}", fmt::join(obstacles, "; ")));
}

[[noreturn]] void refuse_privileges(
    const Request& request, const std::vector<std::string>& missing) {
    refuse(
        request, ErrorCode::schema,
        fmt::format(
            "the database user lacks privileges that the subscription needs: {}",
            fmt::join(missing, "; ")));
}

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
    std::vector<std::pair<std::string_view, const Prepared*>> named{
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

// Prepares each statement separately on the server, so that an error can name it. MySQL reports
// missing privileges at this point, one per statement.
void check_statements(db::Database& database, const Request& request, const QueueStatements& s) {
    std::vector<std::string> denied;
    for (const auto& [name, statement] : statements_by_name(s)) {
        if (statement->empty()) continue;
        try {
            database.prepare(std::array{statement->query()});
        } catch (const Error& error) {
            if (error.cause() == ErrorCause::permission_denied) {
                const auto& text = error.details().server_text;
                if (std::ranges::find(denied, text) == denied.end()) denied.push_back(text);
                continue;
            }
            if (error.code() != ErrorCode::schema) throw;
            throw Error(
                error.code(),
                fmt::format("the statement for {} cannot be prepared: {}", name, error.text()),
                error.details())
                .at(request.table.name(),
                    request.group.empty() ? request.table.name() : request.group);
        }
    }
    if (!denied.empty()) refuse_privileges(request, denied);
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
Table isolated(
    db::Database& database, const sql::Dialect& dialect, const Request& request, Table table) {
    if (!request.writes) return table;
    const auto statement = dialect.default_isolation();
    if (table.isolation() || table.strategy() != ClaimStrategy::row_lock || table.fifo() ||
        statement.empty())
        return table;
    const auto words = texts_of(database, statement, request);
    if (words == std::vector<std::string>{"repeatable read"})
        table.isolate(Isolation::repeatable_read);
    if (words == std::vector<std::string>{"serializable"}) table.isolate(Isolation::serializable);
    return table;
}

// Without this check, a missing privilege would surface only after the first handler has run.
void check_privileges(
    db::Database& database, const sql::Dialect& dialect, const Request& request,
    const sql::Catalog& catalog) {
    database.check_writable();
    if (database.file_locks() != nullptr && request.table.strategy() != ClaimStrategy::lease)
        static_cast<void>(database.file_locks()->try_lock(0)); // creates the lock directory
    const auto grants = texts_of(
        database, dialect.missing_privileges(request.table, catalog, moves_to(request)), request);
    if (!grants.empty()) refuse_privileges(request, grants);
}

// Leases and due times are compared with the host's clock, so hosts must agree.
void check_clock(
    db::Database& database, const Clock& clock, const sql::Dialect& dialect,
    const Request& request) {
    const bool lease = request.table.strategy() == ClaimStrategy::lease;
    const auto statement = dialect.server_clock();
    // Read the clock for every strategy: a database-based clock synchronizes on first use.
    const auto before = clock.now();
    if ((!lease && !request.table.has(Role::retry_after)) || statement.empty()) return;
    const auto result = ask(database, statement, request);
    const auto after = clock.now();
    const auto server = result.rows() == 1 ? as_timestamp(result.at(0, 0)) : std::nullopt;
    if (!server) return;
    const auto limit = lease ? request.lease / 4 : max_skew;
    if (*server >= before - limit && *server <= after + limit) return;
    const auto skew = std::chrono::duration_cast<std::chrono::milliseconds>(before - *server);
    refuse(
        request, ErrorCode::invalid_config,
        fmt::format(
            "this host's clock is {} ms {} the database's, {}: synchronize the clocks "
            "(NTP){} use the database clock (BrokerOptions::clock)",
            std::abs(skew.count()), skew.count() > 0 ? "ahead of" : "behind",
            lease ? fmt::format("more than a quarter of the lease of {} ms", request.lease.count())
                  : "so delayed jobs would start early or late by that amount",
            lease ? ", use longer leases, or" : " or"));
}

std::vector<std::string> time_limits(
    db::Database& database, const sql::Dialect& dialect, const Request& request) {
    std::vector<std::string> found;
    const auto statement = dialect.time_limits(request.table.strategy());
    if (statement.empty()) return found;
    const auto result = ask(database, statement, request);
    for (std::size_t row = 0; row < result.rows(); ++row) {
        const auto name = as_text(result.at(row, 0)).value_or("");
        found.push_back(fmt::format(
            "{} is {}: if a handler runs longer, the server closes its session and the job "
            "is redelivered; set it to 0 for rowq's user, or use the lease strategy",
            name, as_text(result.at(row, 1)).value_or("")));
    }
    return found;
}

std::vector<std::string> warnings(
    db::Database& database, const sql::Dialect& dialect, const Request& request, const Table& table,
    const sql::Catalog& catalog) {
    auto found = time_limits(database, dialect, request);
    const auto advice = dialect.advice(table, catalog);
    found.insert(found.end(), advice.begin(), advice.end());
    return found;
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

// Applies ordered_by_key(). Rejects a nullable key column, because a job without a key would belong
// to no FIFO group.
Table ordered(const Request& request, const sql::Catalog& catalog) {
    Table table = request.table;
    if (!request.options.ordered_by_key) return table;
    const auto* column = catalog.find(table.column(Role::partition_key));
    if (column != nullptr && column->nullable)
        refuse(
            request, ErrorCode::schema,
            fmt::format(
                "ordered_by_key() needs a partition key in every row: declare the column \"{}\" "
                "NOT NULL, and give a unique key to each job that needs no ordering",
                column->name));
    table.order_by_key();
    return table;
}

} // namespace

Opened open_queue(
    db::Database& database, const Clock& clock, const sql::Dialect& dialect, Request request) {
    check_config(request);
    if (!request.options.custom.fetch.empty()) request.table.use_custom_fetch();
    request.table.narrow(sql::own_condition(dialect, request.options.custom.where));
    request.table.lock_by({request.options.custom.lock, request.options.custom.unlock});
    for (const auto& column : request.table.columns())
        static_cast<void>(dialect.quote(column.name));
    if (!request.table.schema().empty()) static_cast<void>(dialect.quote(request.table.schema()));
    static_cast<void>(dialect.quote(request.table.relation()));
    check_isolation(database, request, dialect);
    check_server(request, database.server());
    const auto catalog = read_catalog(database, dialect, request);
    check_columns(request, dialect, catalog);
    check_obstacles(database, dialect, request);
    auto table = isolated(database, dialect, request, ordered(request, catalog));
    auto statements = prepare_all(dialect.statements(table, catalog, moves_to(request)));
    apply_custom_sql(statements, request, table, catalog, dialect);
    check_statements(database, request, statements);
    check_privileges(database, dialect, request, catalog);
    check_clock(database, clock, dialect, request);
    auto warned = warnings(database, dialect, request, table, catalog);
    const std::size_t batch = batch_of(request, table);
    const auto step = step_of_leases(table, catalog);
    Queue queue{database,         dialect,       clock,
                std::move(table), request.group, request.options.dead_letter,
                request.lease,    batch,         std::move(statements)};
    queue.lease_step = step;
    queue.schema = std::make_shared<SchemaTracker>(queue, catalog, moves_to(request));
    return {std::move(queue), std::move(warned)};
}

void replace_texts(const QueueStatements& statements, sql::Statements texts) {
    const auto regenerated = prepare_all(std::move(texts));
    const auto from = statements_by_name(regenerated);
    const auto to = statements_by_name(statements);
    for (std::size_t i = 0; i < to.size(); ++i) to[i].second->replace_text(*from.at(i).second);
}

} // namespace rowq::detail::claim
