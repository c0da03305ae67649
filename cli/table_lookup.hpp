// Finds the database, table and queue that the command line selects.
#pragma once

#include "global_options.hpp"

#include <rowq/routes.hpp>

#include <memory>
#include <optional>
#include <string>

namespace rowq::cli {

// Adjusts a connection URL so that a missing SQLite file is an error instead of being created,
// unless the URL sets `mode`. Used by every command except init and migrate.
[[nodiscard]] std::string without_file_creation(const std::string& url);

// Returns the parsed --config file. The result is cached, because a pipe can be read only once.
[[nodiscard]] const Config& load_config(const GlobalOptions& globals);

// Returns the table's description from --config if it is there. Otherwise assumes the recommended
// schema with the registered claim settings, or infers them from the columns. `key` overrides them.
// Throws Error `schema` if the table does not exist.
[[nodiscard]] AnyTable describe(const GlobalOptions& globals, const std::string& key = {});

// Returns the given queue name or "default". For a table without a queue column, returns an empty
// string, or throws UsageError if a name was given.
[[nodiscard]] std::string resolve_queue(
    const AnyTable& table, const std::optional<std::string>& given);

// Resolves `route` using --config. Without a route, uses --table and `queue`.
[[nodiscard]] Route resolve_route(
    const GlobalOptions& globals, const std::optional<std::string>& route,
    const std::optional<std::string>& queue);

} // namespace rowq::cli
