// --config: tables, routes to them, and subscriptions, in a TOML file.
//
//   [[table]]
//   name = "email_jobs"
//   id = "job_id"                  # a column's name, or { column = "..", generated = false }
//   group = "queue"
//   retry_after = { column = "due", generated = true }
//   locked_until = "locked_until"  # or: lock_key = "accounts-{account}"
//   payload = "payload"
//   fifo = true                    # groups in strict order
//
//   [[route]]
//   prefix = "mail."               # or: name = "mail.welcome"
//   table = "email_jobs"
//
//   [[subscription]]
//   route = "mail.welcome"         # or: table = "email_jobs", group = "mail.welcome"
//   exec = "./send.sh"
//   workers = 4
#include "config.hpp"

#include "common.hpp"

#include <rowq/table.hpp>

#include <fmt/format.h>
#include <toml++/toml.h>

#include <algorithm>
#include <set>
#include <stdexcept>
#include <utility>

namespace rowq::cli {

namespace {

using detail::Role;

constexpr std::int64_t most_workers = 10'000;
constexpr std::int64_t max_rows = 1'000'000;

[[noreturn]] void refuse(
    const std::string& file, const toml::source_region& where, std::string_view text) {
    throw std::runtime_error(
        fmt::format("{}:{}:{}: {}", file, where.begin.line, where.begin.column, text));
}

// One table of the file, read key by key: a key that nobody has asked for is a mistake.
class Entry {
public:
    Entry(const std::string& file, std::string what, const toml::table& table)
        : file_(file), what_(std::move(what)), table_(table) {}

    [[noreturn]] void refuse(std::string_view text) const {
        cli::refuse(file_, table_.source(), text);
    }

    template <class T>
    [[nodiscard]] std::optional<T> get(std::string_view key, const char* kind) {
        const auto* node = find(key);
        if (node == nullptr) return std::nullopt;
        if (auto value = node->value_exact<T>()) return value;
        cli::refuse(file_, node->source(), fmt::format("{} is {}", key, kind));
    }
    [[nodiscard]] std::optional<std::string> text(std::string_view key) {
        return get<std::string>(key, "a text");
    }
    [[nodiscard]] bool flag(std::string_view key, bool otherwise = false) {
        return get<bool>(key, "true or false").value_or(otherwise);
    }
    [[nodiscard]] std::optional<std::int64_t> count(std::string_view key, std::int64_t most) {
        const auto number = get<std::int64_t>(key, "a whole number");
        if (number && (*number < 1 || *number > most))
            cli::refuse(file_, find(key)->source(), fmt::format("{} is from 1 to {}", key, most));
        return number;
    }
    [[nodiscard]] std::optional<std::chrono::milliseconds> span(std::string_view key) {
        const auto written = text(key);
        if (!written) return std::nullopt;
        try {
            return duration(key, *written);
        } catch (const UsageError& error) {
            cli::refuse(file_, find(key)->source(), error.what());
        }
    }
    // "name" or { column = "name", generated = false }. Columns are generated unless the file says otherwise: the program gives a value only where it was
    // told one.
    [[nodiscard]] std::optional<std::pair<std::string, bool>> column(std::string_view key) {
        const auto* node = find(key);
        if (node == nullptr) return std::nullopt;
        if (const auto* name = node->as_string()) return std::pair(name->get(), true);
        if (!node->is_table())
            cli::refuse(file_, node->source(), fmt::format("{} needs a column's name", key));
        Entry entry(file_, std::string(key), *node->as_table());
        auto name = entry.text("column");
        if (!name) entry.refuse(fmt::format("{} needs a column's name: column = \"..\"", key));
        const bool generated = entry.flag("generated", true);
        entry.refuse_others();
        return std::pair(std::move(*name), generated);
    }

    void refuse_others() const {
        for (const auto& [key, node] : table_) {
            if (!asked_.contains(key.str()))
                cli::refuse(
                    file_, node.source(),
                    fmt::format("unknown key \"{}\" of {}", key.str(), what_));
        }
    }

private:
    [[nodiscard]] const toml::node* find(std::string_view key) {
        asked_.emplace(key);
        return table_.get(key);
    }

    const std::string& file_;
    std::string what_;
    const toml::table& table_;
    std::set<std::string, std::less<>> asked_;
};

constexpr std::pair<std::string_view, Role> roles[]{
    {"id", Role::id},
    {"queue", Role::queue},
    {"priority", Role::priority},
    {"retry_after", Role::retry_after},
    {"attempt", Role::attempt},
    {"locked_until", Role::locked_until},
    {"processed_at", Role::processed_at},
    {"partition_key", Role::partition_key},
    {"headers", Role::headers},
    {"payload", Role::payload}};

void read_table(Config& config, Entry& entry) {
    const auto name = entry.text("name");
    if (!name) entry.refuse("a table needs a name");
    detail::Description description;
    try {
        detail::set_table(description, *name);
        for (const auto& [key, role] : roles) {
            const auto column = entry.column(key);
            if (column) detail::add_column(description, role, column->first, column->second);
            if (!column && role == Role::id)
                entry.refuse("a table needs an id column: id = \"..\"");
        }
        if (const auto key = entry.text("lock_key")) detail::set_lock_key(description, *key);
        if (entry.flag("fifo")) detail::set_fifo(description);
    } catch (const Error& error) {
        entry.refuse(error.what());
    }
    if (!config.tables.emplace(*name, description).second)
        entry.refuse(fmt::format("table {} is described twice", *name));
}

void read_route(Config& config, Entry& entry) {
    const auto name = entry.text("name");
    const auto prefix = entry.text("prefix");
    const auto table = entry.text("table");
    if (name.has_value() == prefix.has_value())
        entry.refuse("a route has either a name or a prefix of names");
    if (!table) entry.refuse("a route needs the table that it leads to");
    const auto queue = entry.text("queue");
    if (queue && prefix)
        entry.refuse("a route by prefix leads to the groups of these names: leave group out");
    config.routes.push_back(
        {name ? *name : *prefix, prefix.has_value(), *table, queue.value_or("")});
}

void read_subscription(Config& config, Entry& entry) {
    const auto table = entry.text("table");
    const auto route = entry.text("route");
    WorkOptions options{
        .exec = entry.text("exec").value_or(""),
        .queue = entry.text("queue"),
        .workers = static_cast<std::size_t>(entry.count("workers", most_workers).value_or(1)),
        .batch = entry.count("batch", max_rows),
        .max_attempts = entry.count("max_attempts", max_rows),
        .dead_letter = entry.text("dead_letter").value_or(""),
        .lease = entry.span("lease"),
        .timeout = entry.span("timeout"),
        .poll = entry.span("poll"),
        .fifo_all = entry.flag("fifo_all")};
    if (options.exec.find_first_not_of(" \t\n") == std::string::npos)
        entry.refuse("a subscription needs the command that it runs: exec = \"..\"");
    if (route && (table || options.queue || options.fifo_all))
        entry.refuse("a route says table and group: leave them out");
    if (options.fifo_all && options.queue)
        entry.refuse("fifo_all reads every group: leave group out");
    if (options.max_attempts.has_value() == options.dead_letter.empty())
        entry.refuse(
            "max_attempts and dead_letter come together: after how many runs, and where the row goes then");
    config.subscriptions.push_back({table.value_or(Globals().table), route, std::move(options)});
}

using Read = void (*)(Config&, Entry&);
constexpr std::pair<std::string_view, Read> kinds[]{
    {"table", read_table}, {"route", read_route}, {"subscription", read_subscription}};

} // namespace

Config read_config(const std::string& file) {
    toml::table document;
    try {
        document = toml::parse_file(file);
    } catch (const toml::parse_error& error) {
        refuse(file, error.source(), error.description());
    }
    if (document.empty())
        throw std::runtime_error(fmt::format(
            "{}: describes nothing: it takes [[table]], [[route]] and [[subscription]]", file));
    Config config;
    for (const auto& [key, node] : document) {
        const auto* kind =
            std::ranges::find(kinds, key.str(), &std::pair<std::string_view, Read>::first);
        if (kind == std::end(kinds))
            refuse(
                file, node.source(),
                fmt::format(
                    "unknown key \"{}\": there are [[table]], [[route]] and [[subscription]]",
                    key.str()));
        const auto* entries = node.as_array();
        if (entries == nullptr || !entries->is_homogeneous<toml::table>())
            refuse(file, node.source(), fmt::format("write it as [[{}]]", key.str()));
        for (const auto& one : *entries) {
            Entry entry(file, std::string(key.str()), *one.as_table());
            kind->second(config, entry);
            entry.refuse_others();
        }
    }
    return config;
}

} // namespace rowq::cli
