// Validates a subscription's options against its table description, server and catalog.
#include "preflight/config_checks.hpp"

#include "preflight/bucket_checks.hpp"
#include "preflight/role_checks.hpp"

#include <rowq/table.hpp>

#include <fmt/format.h>

#include <utility>

namespace rowq::detail::preflight {

using namespace std::chrono_literals;

std::string dead_letter_destination(const Request& request) {
    const bool generated =
        request.options.custom.dead_letter.empty() || request.table.moves_dead_letters_to_queue();
    return generated ? request.options.dead_letter : "";
}

std::string dead_letter_table(const Request& request) {
    return request.table.moves_dead_letters_to_queue() ? "" : dead_letter_destination(request);
}

namespace {

void check_key_options(const Request& request, Findings& findings) {
    const auto& options = request.options;
    if (!options.fair && !options.unordered_keys) return;
    const std::string name = options.fair ? "fair" : "unordered_keys";
    const auto reject = [&](std::string message, std::string hint) {
        findings.push_back({ErrorCode::invalid_config, std::move(message), std::move(hint)});
    };
    if (request.table.fifo() || options.ordered_by_key)
        reject(
            name + " cannot be combined with fifo or ordered_by_key, which run jobs in order",
            "choose one; FIFO groups and ordered keys already take turns");
    else if (!request.table.keyed())
        reject(
            name + " needs a partition key column",
            "describe the column that names each job's tenant as partition_key");
    if (!options.fair) return;
    if (!options.custom.claim.empty())
        reject(
            "fair cannot be combined with a custom claim query, which chooses the jobs itself",
            "use where and order_by instead");
    if (options.batch_wait > 0ms)
        reject(
            "fair cannot be combined with batch_wait, because each batch holds the jobs of one key",
            "remove batch_wait");
    for (const auto& [key, weight] : options.weights) {
        if (weight < 1 || weight > max_key_weight)
            reject(
                fmt::format("the weight of partition key \"{}\" is {}", key, weight),
                fmt::format("choose a weight from 1 to {}", max_key_weight));
    }
}

} // namespace

Findings check_options(const Request& request, db::Kind kind) {
    const auto& options = request.options;
    const auto& table = request.table;
    Findings findings = check_bucket_options(request, kind);
    const auto reject = [&](std::string_view message, std::string_view hint = {}) {
        findings.push_back({ErrorCode::invalid_config, std::string(message), std::string(hint)});
    };
    if (options.workers < 1) reject("a subscription needs at least one worker");
    if (options.inbox && (options.workers != 1 || options.worker_pool))
        reject("a receiver has no workers", "use max_in_flight() to bound its jobs");
    if (options.worker_pool && options.worker_pool->name.empty())
        reject("a worker pool needs a name");
    if (options.pool_share.weight < 1 || options.pool_share.weight > 1'000'000)
        reject("the weight in a worker pool must be between 1 and 1,000,000");
    if (options.max_in_flight.value_or(options.workers) < options.workers)
        reject("max_in_flight must be at least the number of workers");
    if (options.batch && !request.batches)
        reject("batch() is for handlers that take std::span<const T>; this one takes single rows");
    if (options.batch && *options.batch < 1) reject("the batch size must be at least 1");
    if (options.max_in_flight && request.batches)
        reject("max_in_flight does not apply to batch handlers: a worker runs one batch at a time");
    const bool in_order = table.fifo() || options.ordered_by_key;
    if (options.batch_wait < 0ms || options.batch_wait > 24h)
        reject("batch_wait must be between 0 ms and 24 h");
    if (options.batch_wait > 0ms && !request.batches)
        reject("batch_wait is for batch handlers; this one takes single rows");
    if (options.batch_wait > 0ms && in_order)
        reject(
            "batch_wait cannot be combined with fifo or ordered_by_key, whose batches have one job");
    if (!options.custom.claim.empty() && in_order)
        reject(
            "a custom claim query cannot be combined with fifo or ordered_by_key, which must run "
            "the head of each group",
            "use where and order_by instead");
    if (options.poll_interval < 1ms) reject("the poll interval must be at least 1 ms");
    constexpr std::chrono::hours year{24 * 365};
    if (options.timeout && (*options.timeout < 1ms || *options.timeout > year))
        reject("the timeout must be between 1 ms and 1 year");
    if (options.stuck_after < 0ms || options.stuck_after > year)
        reject("the timeout's stuck_after must be between 0 ms and 1 year");
    if (options.first_backoff < 0ms || options.max_backoff < options.first_backoff)
        reject("the initial backoff must be between 0 ms and the maximum backoff");
    if (options.lease && table.strategy() != ClaimStrategy::lease)
        reject("lease() is set, but the table's description has no locked_until column");
    if (request.lease < 1s) reject("the lease must be at least 1 s");
    if (options.max_attempts && *options.max_attempts < 1)
        reject("max_attempts must be at least 1");
    const bool jobs_can_die = !options.dead_letter.empty() || table.has_dead_state();
    if (options.max_attempts && !jobs_can_die)
        reject(
            "max_attempts needs a dead state or a dead letter destination",
            "describe a failed_at column or a dead status, or set dead_letter");
    if (!options.max_attempts && !options.dead_letter.empty())
        reject("dead_letter() needs an attempt limit", "set one with max_attempts()");
    if (!jobs_can_die && options.on_decode_error &&
        options.on_decode_error->kind() == Outcome::Kind::dead_letter)
        reject(
            "on_decode_error() dead-letters jobs, but no dead letter is declared",
            "set a destination with dead_letter()");
    if (!options.dead_letter.empty() &&
        options.dead_letter == (table.has(Role::queue) ? request.queue : table.name()))
        reject("the dead letter destination is the queue itself", "choose another queue or table");
    if (table.row_json() && !options.custom.fetch.empty())
        reject(
            "row_json cannot be combined with a custom fetch query",
            "describe the query's payload column instead");
    if (options.custom.lock.empty() != options.custom.unlock.empty())
        reject("custom lock and unlock statements must be set together");
    if (!options.custom.lock.empty() && table.strategy() != ClaimStrategy::advisory)
        reject("custom lock and unlock statements need a table with a lock_key");
    if (!options.custom.renew.empty() && table.strategy() != ClaimStrategy::lease)
        reject("a custom renew statement needs a table with a locked_until column");

    if (!table.null_queue().empty() &&
        (!table.has(Role::queue) || table.fifo() || options.ordered_by_key))
        reject(
            "null_queue needs a queue column, and cannot be combined with fifo or ordered_by_key",
            "remove null_queue, and give every job a queue");
    const auto order = options.ordered_by_key ? options.key_order : table.fifo_order();
    if (order != FifoOrder::relaxed && table.declares_order_by_due_time())
        reject(
            "strict order cannot follow the retry_after column, which changes with each retry",
            "set order_by to a sequence or creation time column, or leave it out");
    const auto level = table.isolation();
    check_key_options(request, findings);
    if (options.ordered_by_key && !table.keyed())
        reject("ordered_by_key() needs a partition key column", "add it to the table description");
    if (options.ordered_by_key && table.strategy() == ClaimStrategy::advisory)
        reject(
            "a lock key cannot be combined with ordered_by_key()",
            "add the partition key column to the lock key instead, so that jobs with the same "
            "key run one at a time");
    if (options.ordered_by_key && level && level != Isolation::read_committed)
        reject(fifo_isolation);
    if (const auto why = level ? sql::dialect_for(kind).isolation_problem(*level) : "";
        !why.empty())
        reject(fmt::format("the isolation level {} is not supported: {}", to_string(*level), why));
    if (request.writes && request.batches && table.strategy() == ClaimStrategy::advisory &&
        kind != db::Kind::sqlite)
        reject(
            "a batch handler cannot take a Tx with advisory locks: each lock belongs to its own "
            "connection, so one transaction could commit after losing some of them",
            "use the lease or row-lock strategy, or a handler for single jobs");
    // InnoDB's ack sees the renewed row. PostgreSQL's fails, as the row changed after its snapshot.
    if (request.writes && table.strategy() == ClaimStrategy::lease &&
        level > Isolation::read_committed && kind == db::Kind::postgres)
        reject(
            "on PostgreSQL, lease renewals conflict with the handler's transaction at "
            "isolation levels above read_committed",
            "declare read_committed, or use the row-lock strategy");
    return findings;
}

Findings check_server(const Request& request, const db::Server& server) {
    Findings findings;
    const ClaimStrategy strategy = request.table.strategy();
    if (server.shares_sessions && strategy == ClaimStrategy::advisory)
        findings.push_back(
            {ErrorCode::invalid_config,
             "advisory locks need a dedicated session, but the connection goes through a "
             "transaction-pooling proxy",
             "connect directly to the server, enable session pooling (PgBouncer: pool_mode = "
             "session), or use the row-lock or lease strategy"});
    const bool ordered = request.table.fifo() || request.options.ordered_by_key;
    if (!server.takes_named_locks && (ordered || strategy == ClaimStrategy::advisory))
        findings.push_back(
            {ErrorCode::invalid_config,
             std::string(ordered ? "ordered delivery" : "the advisory strategy") +
                 " needs advisory locks, which this server lacks according to its PostgresDialect",
             "use the row-lock or lease strategy, without FIFO groups or ordered_by_key()"});
    // Use the kind that the server reports, because a mysql:// URL may also lead to MariaDB.
    const auto& dialect = sql::dialect_for(server.kind);
    const auto oldest = dialect.min_server_version();
    if (std::pair(server.major, server.minor) < std::pair(oldest.major, oldest.minor))
        findings.push_back(
            {ErrorCode::server_too_old,
             fmt::format("{} {} is too old", dialect.name(), server.version),
             fmt::format("rowq needs {}.{} or newer", oldest.major, oldest.minor)});
    return findings;
}

Findings check_columns(
    const Request& request, const sql::Dialect& dialect, const sql::Catalog& catalog) {
    Findings findings = check_bucket_columns(request.table, catalog);
    const auto require = [&](std::string_view name, std::string_view purpose) {
        if (catalog.find(name) != nullptr) return;
        const auto message = fmt::format("the table has no column \"{}\" for {}", name, purpose);
        findings.push_back({ErrorCode::schema, message, "add it, or correct the description"});
    };
    for (const auto& column : request.table.columns())
        require(column.name, fmt::format("the role {}", column.role_name()));
    for (const auto& part : request.table.lock_key()) {
        if (part.is_column) require(part.text, "the lock key");
    }
    for (const auto& problem : dialect.type_problems(request.table, catalog))
        findings.push_back({ErrorCode::schema, problem});
    for (auto& finding :
         check_role_options(request.table, catalog, request.options.max_attempts.value_or(0)))
        findings.push_back(std::move(finding));
    if (auto error = check_filter(dialect, request.table)) findings.push_back(std::move(*error));
    if (!request.options.ordered_by_key) return findings;
    const auto* key = catalog.find(request.table.column(Role::partition_key));
    // A job without a key would belong to no FIFO group.
    if (key != nullptr && key->nullable)
        findings.push_back(
            {ErrorCode::schema, "ordered_by_key() needs a partition key column that cannot be NULL",
             "declare the column \"" + key->name +
                 "\" NOT NULL, and give a unique key to each job that needs no ordering"});
    return findings;
}

} // namespace rowq::detail::preflight
