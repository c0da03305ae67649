// Global options, database and table lookup, and output helpers for all commands.
#pragma once

#include "db/database.hpp"
#include "table/description.hpp"

#include <rowq/routes.hpp>

#include <nlohmann/json_fwd.hpp>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::cli {

struct Config;

struct Globals {
    std::string db = "sqlite:rowq.db";
    std::string table = "rowq_jobs";
    bool table_given = false;
    std::string config;
    bool json = false;
    bool quiet = false;
    bool verbose = false;
    mutable std::shared_ptr<const Config> read; // see configured()
};

// An invalid command line. The CLI exits with code 2.
class UsageError : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

// Parses "500ms", "30s", "5m" or "2h"; fractions are allowed. Throws UsageError naming `option`.
[[nodiscard]] std::chrono::milliseconds duration(std::string_view option, const std::string& text);

// Formats a relative time, such as "3s ago" or "in 2m".
[[nodiscard]] std::string distance(std::chrono::microseconds from_now);

// Adjusts a connection URL so that a missing SQLite file is an error instead of being created. Used
// by every command except init.
[[nodiscard]] std::string existing(const std::string& url);

[[nodiscard]] std::shared_ptr<detail::db::Database> open(const Globals& globals);

// Returns the database's current time, because host clocks may be skewed.
[[nodiscard]] Timestamp now(const std::shared_ptr<detail::db::Database>& database);

// Returns the parsed --config file. The result is cached, because a pipe can be read only once.
[[nodiscard]] const Config& configured(const Globals& globals);

// Returns the table's description from --config if it is there. Otherwise assumes the recommended
// schema, infers the claim strategy from the columns and `key`, and throws Error `schema` if the
// table does not exist.
[[nodiscard]] detail::Description describe(const Globals& globals, const std::string& key = {});

// Returns the given queue name or "default". For a table without a queue column, returns an empty
// string, or throws UsageError if a name was given.
[[nodiscard]] std::string queue_to_use(
    const detail::Description& description, const std::optional<std::string>& given);

// Resolves `route` using --config. Without a route, uses --table and `queue`.
[[nodiscard]] Route route_to_use(
    const Globals& globals, const std::optional<std::string>& route,
    const std::optional<std::string>& queue);

// These write to standard output and throw std::runtime_error if it is closed or full.
void print_line(std::string_view line);
void print_json(const nlohmann::json& object);
void flush_output();

// Writes to standard error and ignores write failures.
void print_error(const std::string& text) noexcept;

// Prints aligned columns separated by two spaces.
void print_table(const std::vector<std::string>& head, std::vector<std::vector<std::string>> cells);

} // namespace rowq::cli
