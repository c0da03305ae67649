// Resolves --db, --table, --queue and --route, using --config, the registration or the catalog.
#include "table_lookup.hpp"

#include "connection_options.hpp"

#include <rowq/broker.hpp>
#include <rowq/error.hpp>
#include <rowq/internal/database.hpp>
#include <rowq/internal/table_setup.hpp>
#include <rowq/internal/text.hpp>
#include <rowq/standard_table.hpp>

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

AnyTable describe_standard_table(const GlobalOptions& globals, const std::string& key) try {
    Broker broker(without_file_creation(globals.db), broker_options(globals));
    if (const auto table = open_standard_table(broker, globals.table, key)) return *table;
    throw Error(
        ErrorCode::schema, fmt::format(
                               "there is no table {} in {}: {}", globals.table,
                               database_info(globals.db).name, missing_table_hint(globals)));
} catch (const Error& error) {
    if (!key.empty() && error.code() == ErrorCode::invalid_config)
        throw UsageError("--lock-key: " + error.text());
    if (error.cause() != ErrorCause::file_not_found) throw;
    throw Error(
        error.code(),
        fmt::format(
            "{}; choose another database with --db or ROWQ_DB, or create it with \"rowq init\"",
            error.text()),
        error.details());
}

} // namespace

AnyTable describe(const GlobalOptions& globals, const std::string& key) {
    if (!globals.config.empty()) {
        const auto& tables = load_config(globals).tables;
        const auto found = tables.find(globals.table);
        if (found != tables.end() && !key.empty())
            throw UsageError(
                "--lock-key: this table is described by --config; set lock_key there instead");
        if (found != tables.end()) return found->second;
    }
    if (!key.empty()) return describe_standard_table(globals, key);
    auto& known = *globals.described_tables;
    if (!known.contains(globals.table))
        known.emplace(globals.table, describe_standard_table(globals, key));
    return known.at(globals.table);
}

std::string resolve_queue(const AnyTable& table, const std::optional<std::string>& given) {
    if (table.has(Role::queue)) return given.value_or("default");
    if (given) throw UsageError("--queue: the table has no queue column; leave --queue out");
    return {};
}

Route resolve_route(
    const GlobalOptions& globals, const std::optional<std::string>& route,
    const std::optional<std::string>& queue) {
    if (!route) {
        const auto description = describe(globals);
        return {description, resolve_queue(description, queue)};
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
    const bool has_queues = description.has(Role::queue);
    return {description, has_queues ? found.queue : ""};
}

} // namespace rowq::cli
