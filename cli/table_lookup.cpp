// Resolves --db, --table, --queue and --route, using --config, the registration or the catalog.
#include "table_lookup.hpp"

#include "admin/source.hpp"
#include "config.hpp"
#include "connection_options.hpp"
#include "control/registry.hpp"
#include "sql/create_table.hpp"
#include "sql/dialect.hpp"

#include <rowq/error.hpp>
#include <rowq/text.hpp>

#include <fmt/format.h>

namespace rowq::cli {

std::string without_file_creation(const std::string& url) {
    const auto query = url.find('?');
    const bool is_file = url.starts_with("sqlite:") && url.substr(0, query) != "sqlite::memory:";
    const bool has_mode =
        query != std::string::npos && (url.find("?mode=", query) != std::string::npos ||
                                       url.find("&mode=", query) != std::string::npos);
    if (!is_file || has_mode) return url;
    return url + (query == std::string::npos ? "?mode=rw" : "&mode=rw");
}

std::shared_ptr<detail::db::Database> open_database(const GlobalOptions& globals) {
    return detail::db::open_database(without_file_creation(globals.db), database_options(globals));
}

const Config& load_config(const GlobalOptions& globals) {
    if (!globals.loaded_config)
        globals.loaded_config = std::make_shared<const Config>(read_config(globals.config));
    return *globals.loaded_config;
}

namespace {

std::string missing_table_hint(const GlobalOptions& globals) {
    if (globals.config.empty() || load_config(globals).tables.empty())
        return "create it with \"rowq init\", or name another with --table";
    std::string names;
    for (const auto& described : load_config(globals).tables)
        names += (names.empty() ? "" : ", ") + described.first;
    return fmt::format("name one with --table; {} describes {}", globals.config, names);
}

detail::Description describe_standard_table(const GlobalOptions& globals, const std::string& key) {
    detail::sql::InitOptions options;
    options.table = globals.table;
    options.strategy = ClaimStrategy::row_lock;
    const auto database = open_database(globals);
    const auto catalog = [&] {
        try {
            return detail::admin::read_columns(
                *database, detail::TableSpec(detail::sql::init_description(options)));
        } catch (const Error& error) {
            if (error.cause() != ErrorCause::file_not_found) throw;
            throw Error(
                error.code(),
                fmt::format(
                    "{}; choose another database with --db or ROWQ_DB, or create it with \"rowq init\"",
                    error.text()),
                error.details());
        }
    }();
    if (catalog.columns.empty())
        throw Error(
            ErrorCode::schema, fmt::format(
                                   "there is no table {} in {}: {}", globals.table,
                                   database->name(), missing_table_hint(globals)));
    if (catalog.find("retry_after") == nullptr && catalog.find("attempt") == nullptr)
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "{0} was not created by \"rowq init\": it has no column \"retry_after\"; "
                "pass --config with a file that describes it, which \"rowq adopt {1}\" prints",
                globals.table, shell_operand(globals.table)));
    const bool has_lease = catalog.find("locked_until") != nullptr;
    detail::control::Schema schema(*database, globals.table);
    const auto registered = detail::control::look_up_registration(schema).registration;
    // If the table has lost its lease column, other commands still work and a broker refuses it.
    const auto strategy = detail::control::parse_claim(registered ? registered->claim : "");
    if (registered && strategy && (has_lease || strategy != ClaimStrategy::lease)) {
        options.strategy = *strategy;
        options.lock_key = registered->lock_key;
        options.order = registered->order.value_or(options.order);
    } else if (has_lease) {
        options.strategy = ClaimStrategy::lease;
    }
    if (!key.empty() && options.strategy == ClaimStrategy::lease)
        throw UsageError(fmt::format(
            "--key: {} uses the lease strategy, which has no lock key; leave --key out, or {}",
            globals.table,
            registered ? fmt::format(
                             "stop the table's workers and run \"{}\"",
                             detail::control::replace_command(globals.table, {"advisory", key}))
                       : "create the table with rowq init --claim advisory"));
    if (!key.empty()) {
        options.strategy = ClaimStrategy::advisory;
        options.lock_key = key;
        options.order = Ordering::key_local;
    }
    return detail::sql::init_description(detail::sql::with_existing_columns(options, catalog));
}

} // namespace

detail::Description describe(const GlobalOptions& globals, const std::string& key) {
    if (!globals.config.empty()) {
        const auto& tables = load_config(globals).tables;
        const auto found = tables.find(globals.table);
        if (found != tables.end() && !key.empty())
            throw UsageError(
                "--key: this table is described by --config; set lock_key there instead");
        if (found != tables.end()) return found->second;
    }
    if (!key.empty()) return describe_standard_table(globals, key);
    auto& known = *globals.described_tables;
    if (!known.contains(globals.table))
        known.emplace(globals.table, describe_standard_table(globals, key));
    return known.at(globals.table);
}

std::string resolve_queue(
    const detail::Description& description, const std::optional<std::string>& given) {
    if (detail::TableSpec(description).has(detail::Role::queue)) return given.value_or("default");
    if (given) throw UsageError("--queue: the table has no queue column; leave --queue out");
    return {};
}

Route resolve_route(
    const GlobalOptions& globals, const std::optional<std::string>& route,
    const std::optional<std::string>& queue) {
    if (!route) {
        const auto description = describe(globals);
        return {detail::Access::make<Table<void>>(description), resolve_queue(description, queue)};
    }
    if (globals.config.empty())
        throw UsageError("--route requires --config, the file that defines the routes");
    if (globals.table_given) throw UsageError("--route already selects a table: leave --table out");
    // Resolve the route with placeholder descriptions, so that only the selected table must exist.
    Routes routes;
    for (const auto& known : load_config(globals).routes) {
        const auto table = rowq::table(known.table).id("id").queue("queue");
        if (known.is_prefix)
            routes.add_prefix(known.name, table);
        else
            routes.add(known.name, table, known.queue);
    }
    const auto found = routes.find(*route);
    GlobalOptions with_table = globals;
    with_table.table = found.table.name();
    const auto description = describe(with_table);
    const bool has_queues = detail::TableSpec(description).has(detail::Role::queue);
    return {detail::Access::make<Table<void>>(description), has_queues ? found.queue : ""};
}

} // namespace rowq::cli
