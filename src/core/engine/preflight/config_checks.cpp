// Validates a subscription's options against its table description, server and catalog.
#include "core/engine/preflight/config_checks.hpp"

#include "core/engine/preflight/role_checks.hpp"
#include "core/engine/preflight/rules.hpp"
#include "core/storage/sql/schema/column_types.hpp"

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

Findings check_options(const Request& request, db::Kind kind) {
    const auto& options = request.options;
    const auto& table = request.table;
    Findings findings = check_rules(traits_of(request, kind));
    const auto reject = [&](std::string_view message, std::string_view hint = {}) {
        findings.push_back({ErrorCode::invalid_config, std::string(message), std::string(hint)});
    };
    if (options.workers < 1) reject("a subscription needs at least one worker");
    if (options.worker_pool && options.worker_pool->name.empty())
        reject("a worker pool needs a name");
    if (options.pool_share.weight < 1 || options.pool_share.weight > 1'000'000)
        reject("the weight in a worker pool must be between 1 and 1,000,000");
    if (options.max_in_flight == 0U) reject("max_in_flight must be at least 1");
    if (options.batch && *options.batch < 1) reject("the batch size must be at least 1");
    if (options.batch_wait < 0ms || options.batch_wait > 24h)
        reject("batch_wait must be between 0 ms and 24 h");
    if (options.poll_interval < 1ms) reject("the poll interval must be at least 1 ms");
    if (request.lease < 1s) reject("the lease must be at least 1 s");
    if (!options.dead_letter.empty() &&
        options.dead_letter == (table.has(Role::queue) ? request.queue : table.name()))
        reject("the dead letter destination is the queue itself", "choose another queue or table");
    if (options.custom.lock.empty() != options.custom.unlock.empty())
        reject("custom lock and unlock statements must be set together");
    for (const auto& [key, weight] : options.weights) {
        if (weight < 1 || weight > max_key_weight)
            reject(
                fmt::format("the weight of partition key \"{}\" is {}", key, weight),
                fmt::format("choose a weight from 1 to {}", max_key_weight));
    }
    // Without a lease, only the end of a job with a status writes the column.
    if (table.has(Role::locked_by) && table.strategy() != ClaimStrategy::lease &&
        (!table.has(Role::status) || table.has(Status::running)))
        reject(
            fmt::format(
                "nobody would see the worker of a running job in column \"{}\", because only a lease "
                "writes it, and the description has no lease column",
                table.column(Role::locked_by)),
            fmt::format(
                "describe a nullable time column as the lease's start{0}, with locked_at = \"{1}\" in "
                "TOML or .locked_at(\"{1}\") in C++; or leave locked_by out",
                table.has(Role::started_at) ? " instead of as started_at" : "",
                table.has(Role::started_at) ? table.column(Role::started_at) : "COLUMN"));
    const auto level = table.isolation();
    if (const auto why = level ? sql::dialect_for(kind).isolation_problem(*level) : "";
        !why.empty())
        reject(fmt::format("the isolation level {} is not supported: {}", to_string(*level), why));
    return findings;
}

Findings check_server(const Request& request, const db::Server& server) {
    auto traits = traits_of(request, server.kind);
    if (server.shares_sessions) traits.push_back(trait::transaction_pooler);
    Findings findings = check_rules(traits);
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

std::string missing_kind_column(const sql::Dialect& dialect, const TableSpec& table) {
    return "the table has no kind column: describe one, or add it to a table of \"rowq init\" with " +
           sql::add_kind_column_ddl(dialect, table.name());
}

Findings check_columns(
    const Request& request, const sql::Dialect& dialect, const sql::Catalog& catalog) {
    Findings findings;
    const auto require = [&](std::string_view name, std::string_view purpose) {
        if (catalog.find(name) != nullptr) return;
        const auto message = fmt::format("the table has no column \"{}\" for {}", name, purpose);
        findings.push_back({ErrorCode::schema, message, "add it, or correct the description"});
    };
    for (const auto& column : request.table.columns()) {
        if (!column.may_be_missing)
            require(
                column.name, column.role == Role::header_column
                                 ? "a header or a template"
                                 : fmt::format("the role {}", column.role_name()));
    }
    const auto* kind = request.table.find(Role::kind);
    if (request.routes_kinds &&
        (kind == nullptr || (kind->may_be_missing && catalog.find(kind->name) == nullptr)))
        findings.push_back({ErrorCode::schema, missing_kind_column(dialect, request.table)});
    if (const auto* described = request.table.find(Role::partition_key);
        described != nullptr && described->may_be_missing &&
        catalog.find(described->name) == nullptr &&
        (request.options.fair || orders_by_key(request.table.ordering())))
        findings.push_back(
            {ErrorCode::schema, "the table has no partition_key column",
             "repeat \"rowq init\" to add it"});
    for (const auto& part : request.table.lock_key()) {
        if (part.is_column) require(part.text, "the lock key");
    }
    for (const auto& problem : dialect.type_problems(request.table, catalog))
        findings.push_back({ErrorCode::schema, problem});
    for (auto& finding : check_role_options(request.table, catalog))
        findings.push_back(std::move(finding));
    if (auto error = check_filter(dialect, request.table)) findings.push_back(std::move(*error));
    if (!orders_by_key(request.table.ordering()) || !request.table.keyed()) return findings;
    const auto* key = catalog.find(request.table.column(Role::partition_key));
    // A job without a key would belong to no FIFO group.
    if (key != nullptr && key->nullable)
        findings.push_back(
            {ErrorCode::schema, "order by key needs a partition key column that cannot be NULL",
             "declare the column \"" + key->name +
                 "\" NOT NULL, and give a unique key to each job that needs no ordering; \"rowq init --order key\" creates such a table, as does Python's App(order=\"key\"). Or choose the order none"});
    return findings;
}

} // namespace rowq::detail::preflight
