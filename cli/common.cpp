// Duration parsing, table lookup and output helpers for all commands.
#include "common.hpp"

#include "admin/inspect.hpp"
#include "base/one_line.hpp"
#include "config.hpp"
#include "query/server_clock.hpp"
#include "sql/dialect.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstdlib>

namespace rowq::cli {

using namespace std::chrono_literals;

std::chrono::milliseconds duration(std::string_view option, const std::string& text) {
    char* end = nullptr;
    const double count = std::strtod(text.c_str(), &end);
    const bool hexadecimal = text.find_first_of("xX") != std::string::npos;
    const std::string_view unit(end);
    const double factor = unit == "ms"  ? 1
                          : unit == "s" ? 1e3
                          : unit == "m" ? 60e3
                          : unit == "h" ? 3'600e3
                                        : 0;
    const bool starts_as_number =
        !text.empty() && (text[0] == '.' || (text[0] >= '0' && text[0] <= '9'));
    if (!starts_as_number || hexadecimal || factor == 0 || !std::isfinite(count) ||
        count * factor > 3.2e12)
        throw UsageError(
            fmt::format("{}: \"{}\" is not a duration; write 500ms, 30s, 5m or 2h", option, text));
    return std::chrono::milliseconds(std::llround(count * factor));
}

std::string distance(std::chrono::microseconds from_now) {
    const auto span = std::chrono::abs(from_now);
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(span).count();
    const std::string text = seconds >= 172'800 ? fmt::format("{}d", seconds / 86'400)
                             : seconds >= 7'200 ? fmt::format("{}h", seconds / 3'600)
                             : seconds >= 120   ? fmt::format("{}m", seconds / 60)
                                                : fmt::format("{}s", seconds);
    return from_now > 0us ? "in " + text : text + " ago";
}

std::string existing(const std::string& url) {
    const auto query = url.find('?');
    const bool is_file = url.starts_with("sqlite:") && url.substr(0, query) != "sqlite::memory:";
    const bool says =
        query != std::string::npos && (url.find("?mode=", query) != std::string::npos ||
                                       url.find("&mode=", query) != std::string::npos);
    if (!is_file || says) return url;
    return url + (query == std::string::npos ? "?mode=rw" : "&mode=rw");
}

std::shared_ptr<detail::db::Database> open(const Globals& globals) {
    return detail::db::open_database(existing(globals.db), {});
}

Timestamp now(const std::shared_ptr<detail::db::Database>& database) {
    return detail::query::server_clock(database)->now();
}

const Config& configured(const Globals& globals) {
    if (!globals.read) globals.read = std::make_shared<const Config>(read_config(globals.config));
    return *globals.read;
}

detail::Description describe(const Globals& globals, const std::string& key) {
    if (!globals.config.empty()) {
        const auto& tables = configured(globals).tables;
        const auto found = tables.find(globals.table);
        if (found != tables.end() && !key.empty())
            throw UsageError(
                "--key: this table is described by --config; set lock_key there instead");
        if (found != tables.end()) return found->second;
    }
    detail::sql::InitOptions options;
    options.table = globals.table;
    options.strategy = detail::ClaimStrategy::row_lock;
    const auto database = open(globals);
    const auto catalog = [&] {
        try {
            return detail::admin::read_columns(
                *database, detail::Table(detail::sql::init_description(options)));
        } catch (const Error& error) {
            if (error.text().find("there is no such file") == std::string_view::npos) throw;
            throw Error(
                error.code(),
                fmt::format(
                    "{}; choose another file with --db, or create it with \"rowq init\"",
                    error.text()),
                error.details());
        }
    }();
    if (catalog.columns.empty())
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "there is no table {} in {}: create it with \"rowq init\", or name another with --table",
                globals.table, database->name()));
    const bool has_lease = catalog.find("locked_until") != nullptr;
    if (!key.empty() && has_lease)
        throw UsageError(fmt::format(
            "--key: {} uses the lease strategy, which has no lock key; leave --key out, or create the "
            "table with rowq init --claim advisory",
            globals.table));
    if (!key.empty()) {
        options.strategy = detail::ClaimStrategy::advisory;
        options.lock_key = key;
    } else if (has_lease) {
        options.strategy = detail::ClaimStrategy::lease;
    }
    return detail::sql::init_description(options);
}

std::string queue_to_use(
    const detail::Description& description, const std::optional<std::string>& given) {
    if (detail::Table(description).has(detail::Role::queue)) return given.value_or("default");
    if (given) throw UsageError("--queue: the table has no queue column; leave --queue out");
    return {};
}

Route route_to_use(
    const Globals& globals, const std::optional<std::string>& route,
    const std::optional<std::string>& queue) {
    if (!route) {
        const auto description = describe(globals);
        return {Table<void>(description, {}), queue_to_use(description, queue)};
    }
    if (globals.config.empty())
        throw UsageError("--route requires --config, the file that defines the routes");
    if (globals.table_given) throw UsageError("--route already selects a table: leave --table out");
    // Resolve the route with placeholder descriptions, so that only the selected table must exist.
    Routes routes;
    for (const auto& known : configured(globals).routes) {
        const auto table = rowq::table(known.table).id("id").queue("queue");
        if (known.is_prefix)
            routes.add_prefix(known.name, table);
        else
            routes.add(known.name, table, known.queue);
    }
    const auto found = routes.find(*route);
    Globals of_table = globals;
    of_table.table = found.table.description().table.view();
    const auto description = describe(of_table);
    const bool has_queues = detail::Table(description).has(detail::Role::queue);
    return {Table<void>(description, {}), has_queues ? found.queue : ""};
}

void print_line(std::string_view line) {
    if (std::fwrite(line.data(), 1, line.size(), stdout) != line.size() ||
        std::fputc('\n', stdout) == EOF)
        throw std::runtime_error("standard output cannot be written: is it closed or full?");
}

void print_json(const nlohmann::json& object) {
    print_line(object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
}

void flush_output() {
    if (std::fflush(stdout) != 0)
        throw std::runtime_error("standard output cannot be written: is it closed or full?");
}

void print_error(const std::string& text) noexcept {
    static_cast<void>(std::fwrite(text.data(), 1, text.size(), stderr));
}

void print_table(
    const std::vector<std::string>& head, std::vector<std::vector<std::string>> cells) {
    for (auto& row : cells) { // control characters in names and ids could break the layout
        for (auto& cell : row) cell = detail::on_one_line(std::move(cell));
    }
    std::vector<std::size_t> widths;
    for (const auto& cell : head) widths.push_back(cell.size());
    for (const auto& row : cells) {
        for (std::size_t i = 0; i < row.size(); ++i)
            widths.at(i) = std::max(widths.at(i), row[i].size());
    }
    const auto print_row = [&](const std::vector<std::string>& row) {
        std::string line;
        for (std::size_t i = 0; i < row.size(); ++i)
            line += i + 1 == row.size() ? row[i] : fmt::format("{:<{}}  ", row[i], widths[i]);
        print_line(line);
    };
    print_row(head);
    for (const auto& row : cells) print_row(row);
}

} // namespace rowq::cli
