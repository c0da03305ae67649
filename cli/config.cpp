// Parses the --config TOML file of tables, routes and subscriptions. Example:
//
//   [[table]]
//   name = "email_jobs"
//   id = "job_id"                  # a column's name, or { column = "..", generated = false }
//   queue = "queue"
//   due_at = { column = "due", generated = true }
//   locked_until = "locked_until"  # or: lock_key = "accounts-{account}"
//   payload = "payload"
//   order = "queue"                # run the jobs of each queue one at a time
//
//   [[route]]
//   prefix = "mail."               # or: name = "mail.welcome"
//   table = "email_jobs"
//
//   [[subscription]]
//   route = "mail.welcome"         # or: table = "email_jobs", queue = "mail.welcome"
//   exec = "./send.sh"
//   workers = 4
#include "config.hpp"

#include "cron/definition.hpp"
#include "duration.hpp"
#include "global_options.hpp"
#include "limit_text.hpp"
#include "post/response_rules.hpp"
#include "table/description.hpp"

#include <rowq/subscription.hpp>
#include <rowq/table.hpp>

#include <fmt/format.h>
#include <toml++/toml.h>

#include <algorithm>
#include <functional>
#include <set>
#include <stdexcept>
#include <utility>

namespace rowq::cli {

namespace {

using detail::Role;

constexpr std::int64_t max_workers = 10'000;
constexpr std::int64_t max_count = 1'000'000;

[[noreturn]] void reject(
    const std::string& file, const toml::source_region& where, std::string_view text) {
    if (where.begin.line == 0) throw std::runtime_error(fmt::format("{}: {}", file, text));
    throw std::runtime_error(
        fmt::format("{}:{}:{}: {}", file, where.begin.line, where.begin.column, text));
}

// Reads one TOML table and records the keys requested, so that unknown keys can be rejected.
class Entry {
public:
    Entry(const std::string& file, std::string what, const toml::table& table)
        : file_(file), what_(std::move(what)), table_(table) {}

    [[noreturn]] void reject(std::string_view text) const { cli::reject(file_, source_, text); }

    template <class T>
    [[nodiscard]] std::optional<T> get(std::string_view key, const char* kind) {
        const auto* node = find(key);
        if (node == nullptr) return std::nullopt;
        if (auto value = node->value_exact<T>()) return value;
        cli::reject(file_, node->source(), fmt::format("{} must be {}", key, kind));
    }
    [[nodiscard]] std::optional<std::string> text(std::string_view key) {
        return get<std::string>(key, "a string");
    }
    [[nodiscard]] std::vector<std::string> texts(std::string_view key) {
        const auto* node = find(key);
        if (node == nullptr) return {};
        const auto* list = node->as_array();
        if (list == nullptr || (!list->empty() && !list->is_homogeneous<std::string>()))
            cli::reject(file_, node->source(), fmt::format("{} must be an array of strings", key));
        std::vector<std::string> all;
        for (const auto& element : *list) all.push_back(element.as_string()->get());
        return all;
    }
    [[nodiscard]] std::map<std::string, std::string> named_texts(std::string_view key) {
        std::map<std::string, std::string> all;
        auto values = section(key);
        if (!values) return all;
        for (const auto& [name, node] : values->table_)
            all.emplace(name.str(), values->text(name.str()).value_or(""));
        return all;
    }
    [[nodiscard]] bool flag(std::string_view key, bool otherwise = false) {
        return get<bool>(key, "true or false").value_or(otherwise);
    }
    [[nodiscard]] std::optional<std::int64_t> count(std::string_view key, std::int64_t max) {
        const auto number = get<std::int64_t>(key, "a whole number");
        if (number && (*number < 1 || *number > max))
            cli::reject(
                file_, find(key)->source(), fmt::format("{} must be from 1 to {}", key, max));
        return number;
    }
    [[nodiscard]] std::optional<std::chrono::milliseconds> duration(std::string_view key) {
        const auto written = text(key);
        if (!written) return std::nullopt;
        try {
            return parse_duration(key, *written);
        } catch (const UsageError& error) {
            cli::reject(file_, find(key)->source(), error.what());
        }
    }
    // Parses "name" or { column = "name", .. }, and calls `read` with the name and the other keys.
    // Returns false if `key` is absent.
    bool column(std::string_view key, const std::function<void(const std::string&, Entry&)>& read) {
        const auto* node = find(key);
        if (node == nullptr) return false;
        if (!node->is_string() && !node->is_table())
            cli::reject(file_, node->source(), fmt::format("{} needs a column's name", key));
        const toml::table no_options;
        Entry options(file_, std::string(key), node->is_table() ? *node->as_table() : no_options);
        options.source_ = node->source();
        const auto name = node->is_table() ? options.text("column") : node->value<std::string>();
        if (!name) options.reject(fmt::format("{} needs a column's name: column = \"..\"", key));
        read(*name, options);
        options.reject_unknown_keys();
        return true;
    }

    [[nodiscard]] std::optional<StatusValue> status_value(std::string_view key) {
        const auto* node = find(key);
        if (node == nullptr) return std::nullopt;
        if (const auto* number = node->as_integer()) return number->get();
        if (const auto* truth = node->as_boolean()) return truth->get();
        return get<std::string>(key, "a string, an integer, true or false").value();
    }

    // Returns the nested table `key`, if there is one.
    [[nodiscard]] std::optional<Entry> section(std::string_view key) {
        const auto* node = find(key);
        if (node == nullptr) return std::nullopt;
        const auto name = fmt::format("{}.{}", what_, key);
        if (!node->is_table())
            cli::reject(file_, node->source(), fmt::format("{} must be a table: [{}]", key, name));
        return Entry(file_, name, *node->as_table());
    }

    // Reads every key of this table as a count.
    [[nodiscard]] std::map<std::string, int> counts(std::int64_t max) {
        std::map<std::string, int> all;
        for (const auto& [key, node] : table_)
            all.emplace(key.str(), static_cast<int>(count(key.str(), max).value_or(1)));
        return all;
    }

    void reject_unknown_keys() const {
        for (const auto& [key, node] : table_) {
            if (!known_keys_.contains(key.str()))
                cli::reject(
                    file_, node.source(),
                    fmt::format("unknown key \"{}\" of {}", key.str(), what_));
        }
    }

private:
    [[nodiscard]] const toml::node* find(std::string_view key) {
        known_keys_.emplace(key);
        return table_.get(key);
    }

    const std::string& file_;
    std::string what_;
    const toml::table& table_;
    toml::source_region source_ = table_.source();
    std::set<std::string, std::less<>> known_keys_;
};

TimeColumn read_time_column(const std::string& name, Entry& options) {
    const auto format = options.text("format").value_or("timestamp");
    if (format == "timestamp") return name;
    if (format == "whole_seconds") return whole_seconds(name);
    if (format == "epoch_seconds") return epoch_seconds(name);
    if (format == "epoch_milliseconds") return epoch_milliseconds(name);
    options.reject("format must be timestamp, whole_seconds, epoch_seconds or epoch_milliseconds");
}

std::optional<IdFormat> read_id_format(Entry& options) {
    const auto format = options.text("format");
    if (!format) return std::nullopt;
    if (*format == "uuid") return uuid;
    if (*format == "binary_uuid") return binary_uuid;
    options.reject("the format of an id must be uuid or binary_uuid");
}

void read_role(detail::Description& table, Role role, const std::string& name, Entry& options) {
    const auto column = detail::is_time(role) ? read_time_column(name, options) : TimeColumn(name);
    const auto is_generated = options.get<bool>("generated", "true or false");
    detail::add_time_column(table, role, column, is_generated.value_or(true));
    table.columns.at(table.count - 1).infers_generated = !is_generated.has_value();
    if (role == Role::id) table.id_format = read_id_format(options);
    if (role == Role::unique_key) detail::add_column(table, Role::unique_slot, "unique_slot", true);
    if (role != Role::attempt) return;
    const auto first = options.get<std::int64_t>("from", "0 or 1").value_or(1);
    if (first != 0 && first != 1) options.reject("from must be 0 or 1");
    table.first_attempt = static_cast<int>(first);
}

void read_status(detail::Description& table, const std::string& name, Entry& options) {
    const auto pending = options.status_value("pending"), done = options.status_value("done");
    if (!pending || !done)
        options.reject(fmt::format(
            "status needs at least two values: status = {{ column = \"{}\", pending = .., done = .. }}",
            name));
    detail::set_status(
        table, name,
        {*pending, options.status_value("running"), *done, options.status_value("dead")});
}

void read_columns(detail::Description& table, Entry& entry) {
    for (const Role role :
         {Role::id, Role::queue, Role::priority, Role::due_at, Role::attempt, Role::locked_until,
          Role::processed_at, Role::partition_key, Role::headers, Role::payload, Role::locked_by,
          Role::failed_at, Role::last_error, Role::errors, Role::created_at, Role::bucket,
          Role::unique_key, Role::kind}) {
        const bool found = entry.column(to_string(role), [&](const auto& name, Entry& options) {
            read_role(table, role, name, options);
        });
        if (!found && role == Role::id) entry.reject("a table needs an id column: id = \"..\"");
    }
    entry.column("locked_at", [&](const auto& name, Entry& options) {
        detail::set_locked_at(table, read_time_column(name, options), options.duration("lease"));
    });
    entry.column(
        "status", [&](const auto& name, Entry& options) { read_status(table, name, options); });
    for (const auto& name : entry.texts("header_columns"))
        detail::add_column(table, Role::header_column, name, true);
}

std::optional<Ordering> read_order(Entry& entry) {
    const auto name = entry.text("order");
    if (!name) return std::nullopt;
    if (const auto order = parse_ordering(*name)) return order;
    entry.reject(
        "order must be none, key-local, key, key-skip-dead, key-relaxed, queue, queue-skip-dead or queue-relaxed");
}

void read_table(Config& config, Entry& entry) {
    const auto name = entry.text("name");
    if (!name) entry.reject("a table needs a name");
    detail::Description description;
    try {
        detail::set_table(description, *name);
        read_columns(description, entry);
        if (const auto filter = entry.text("where")) detail::set_filter(description, *filter);
        if (const auto order = entry.text("order_by")) detail::set_order_by(description, *order);
        if (const auto queue = entry.text("null_queue"))
            detail::set_null_queue(description, *queue);
        if (const auto key = entry.text("lock_key")) detail::set_lock_key(description, *key);
        if (const auto order = read_order(entry)) detail::set_order(description, *order);
    } catch (const Error& error) {
        entry.reject(error.what());
    }
    if (!config.tables.emplace(*name, description).second)
        entry.reject(fmt::format("table {} is described twice", *name));
}

void read_route(Config& config, Entry& entry) {
    const auto name = entry.text("name");
    const auto prefix = entry.text("prefix");
    const auto table = entry.text("table");
    if (name.has_value() == prefix.has_value())
        entry.reject("a route needs either name or prefix, but not both");
    if (!table) entry.reject("a route needs a table");
    const auto queue = entry.text("queue");
    if (queue && prefix)
        entry.reject("a prefix route uses the full name as the queue: leave queue out");
    config.routes.push_back(
        {name ? *name : *prefix, prefix.has_value(), *table, queue.value_or("")});
}

void read_limit(Config& config, Entry& entry) {
    Config::DeclaredLimit declared{
        entry.text("table").value_or(GlobalOptions().table),
        entry.text("queue"),
        {.per_key = entry.flag("per_key"), .concurrency = entry.count("concurrency", max_limit)}};
    Limit& limit = declared.limit;
    try {
        if (const auto rate = entry.text("rate")) limit.rate = parse_rate("rate", *rate);
    } catch (const UsageError& error) {
        entry.reject(error.what());
    }
    const auto burst = entry.count("burst", max_limit);
    if (burst && !limit.rate) entry.reject("burst needs a rate, such as rate = \"100/m\"");
    if (limit.rate) limit.rate->burst = burst;
    if (!limit.concurrency && !limit.rate) entry.reject("a limit needs concurrency, rate or both");
    for (const auto& other : config.limits) {
        if (other.table == declared.table && other.limit.per_key == limit.per_key &&
            other.queue.value_or("default") == declared.queue.value_or("default"))
            entry.reject("this limit is declared twice: put concurrency and rate in one [[limit]]");
    }
    config.limits.push_back(std::move(declared));
}

CustomSql read_custom_sql(Entry& entry) {
    const auto text = [&](std::string_view key) { return entry.text(key).value_or(""); };
    CustomSql custom{
        .where = text("where"),
        .claim = text("claim"),
        .fetch = text("fetch"),
        .ack = text("ack"),
        .drop = text("drop"),
        .retry = text("retry"),
        .retry_after = text("retry_after"),
        .dead_letter = text("dead_letter"),
        .renew = text("renew"),
        .lock = text("lock"),
        .unlock = text("unlock")};
    entry.reject_unknown_keys();
    return custom;
}

void read_worker_pool(Config& config, Entry& entry) {
    const auto name = entry.text("name").value_or("");
    const auto workers = entry.count("workers", max_workers);
    if (name.empty() || !workers) entry.reject("a worker pool needs a name and workers");
    if (!config.worker_pools.emplace(name, static_cast<std::size_t>(*workers)).second)
        entry.reject(fmt::format("worker pool {} is described twice", name));
}

void read_pool_share(const Config& config, Entry& entry, WorkOptions& options) {
    const auto name = entry.text("worker_pool");
    const auto priority = entry.get<std::int64_t>("pool_priority", "a whole number");
    const auto weight = entry.count("pool_weight", max_count);
    if (!name && (priority || weight))
        entry.reject("pool_priority and pool_weight need worker_pool");
    if (!name) return;
    if (!config.worker_pools.contains(*name))
        entry.reject(fmt::format("there is no [[worker_pool]] with the name \"{}\"", *name));
    if (!std::in_range<int>(priority.value_or(0))) entry.reject("pool_priority is out of range");
    options.worker_pool = WorkerPool{*name, config.worker_pools.at(*name)};
    options.share = {static_cast<int>(priority.value_or(0)), static_cast<int>(weight.value_or(1))};
    if (entry.count("workers", max_workers)) options.share.max_workers = options.workers;
}

void read_post(Entry& entry, WorkOptions& options) {
    options.post = {entry.text("post"),       entry.texts("headers"),
                    entry.text("ca_file"),    entry.text("secret_file"),
                    entry.text("secret_env"), entry.text("retry_statuses")};
    const auto& post = options.post;
    if (!post.url && (!post.headers.empty() || post.ca_file || post.secret_file ||
                      post.secret_env || post.retry_statuses))
        entry.reject("retry_statuses, headers, ca_file, secret_file and secret_env need post");
    if (post.url && (entry.text("exec") || options.batch))
        entry.reject("post sends one request per job, and cannot be combined with exec or batch");
    if (post.retry_statuses && !post::parse_statuses(*post.retry_statuses))
        entry.reject("retry_statuses must list statuses from 300 to 599, such as \"409,429,5xx\"");
    if (post.secret_file && post.secret_env)
        entry.reject("set secret_file or secret_env, but not both");
}

void read_subscription(Config& config, Entry& entry) {
    const auto table = entry.text("table");
    const auto route = entry.text("route");
    WorkOptions options{
        .exec = entry.text("exec").value_or(""),
        .queue = entry.text("queue"),
        .workers = static_cast<std::size_t>(entry.count("workers", max_workers).value_or(1)),
        .row_json = entry.flag("row_json"),
        .batch = entry.count("batch", max_count),
        .max_attempts = entry.count("max_attempts", max_count),
        .dead_letter = entry.text("dead_letter").value_or(""),
        .lease = entry.duration("lease"),
        .timeout = entry.duration("timeout"),
        .poll_interval = entry.duration("poll_interval"),
        .all_queues = entry.flag("all_queues"),
        .order = read_order(entry)};
    read_post(entry, options);
    read_pool_share(config, entry, options);
    if (!options.post.url && options.exec.find_first_not_of(" \t\n") == std::string::npos)
        entry.reject(
            "a subscription needs the command that it runs, or a URL: exec = \"..\" or post = \"..\"");
    options.batch_wait = entry.duration("batch_wait");
    if (options.batch_wait && !options.batch) entry.reject("batch_wait requires batch");
    options.keep_done = entry.duration("keep_done");
    options.keep_dead = entry.duration("keep_dead");
    if (auto custom = entry.section("sql")) options.sql = read_custom_sql(*custom);
    options.fair = entry.flag("fair");
    if (auto weights = entry.section("key_weights"))
        options.key_weights = weights->counts(detail::max_key_weight);
    if (!options.key_weights.empty() && !options.fair)
        entry.reject("key_weights needs fair = true");
    if (route && (table || options.queue || options.all_queues))
        entry.reject("route cannot be combined with table, queue or all_queues");
    if (options.all_queues && options.queue)
        entry.reject("all_queues reads every queue: leave queue out");
    config.subscriptions.push_back(
        {table.value_or(GlobalOptions().table), route, std::move(options)});
}

void read_schedule(Config& config, Entry& entry) {
    const auto missed = parse_missed_runs(entry.text("missed").value_or("one"));
    if (!missed) entry.reject("missed must be skip, one or all");
    const auto overlap = parse_overlap(entry.text("overlap").value_or("allow"));
    if (!overlap) entry.reject("overlap must be allow or skip");
    Schedule schedule{
        .name = entry.text("name").value_or(""),
        .cron = entry.text("cron").value_or(""),
        .time_zone = entry.text("tz").value_or("UTC"),
        .every = entry.duration("every"),
        .payload = entry.text("payload").value_or(""),
        .priority = entry.get<std::int64_t>("priority", "a whole number"),
        .headers = entry.named_texts("headers"),
        .partition_key = entry.text("partition_key"),
        .columns = entry.named_texts("columns"),
        .missed = *missed,
        .overlap = *overlap};
    if (const auto limit = entry.count("max_missed", max_count))
        schedule.max_missed = static_cast<int>(*limit);
    const auto table = entry.text("table"), route = entry.text("route");
    const auto queue = entry.text("queue");
    entry.reject_unknown_keys(); // a misspelled key explains a missing one
    if (route && (table || queue)) entry.reject("route cannot be combined with table or queue");
    try {
        detail::cron::check_schedule(schedule);
    } catch (const Error& error) {
        entry.reject(error.what());
    }
    config.schedules.push_back(
        {table.value_or(GlobalOptions().table), route, queue, std::move(schedule)});
}

using Read = void (*)(Config&, Entry&);

// In the order in which they are read. Subscriptions refer to worker pools.
constexpr std::pair<std::string_view, Read> kinds[]{
    {"table", read_table},
    {"route", read_route},
    {"worker_pool", read_worker_pool},
    {"limit", read_limit},
    {"subscription", read_subscription},
    {"schedule", read_schedule}};

Config read_document(const std::string& file, const std::function<toml::table()>& parse) {
    toml::table document;
    try {
        document = parse();
    } catch (const toml::parse_error& error) {
        reject(file, error.source(), error.description());
    }
    if (document.empty())
        throw std::runtime_error(fmt::format(
            "{}: the file is empty; add a [[table]], [[route]] or [[subscription]]", file));
    for (const auto& [key, node] : document) {
        if (std::ranges::count(kinds, key.str(), &std::pair<std::string_view, Read>::first) == 0)
            reject(
                file, node.source(),
                fmt::format(
                    "unknown key \"{}\": expected [[table]], [[route]], [[worker_pool]], [[limit]], [[schedule]] or [[subscription]]",
                    key.str()));
        const auto* entries = node.as_array();
        if (entries == nullptr || !entries->is_homogeneous<toml::table>())
            reject(
                file, node.source(),
                fmt::format("this key must be an array of tables: write it as [[{}]]", key.str()));
    }
    Config config;
    for (const auto& [key, read] : kinds) {
        const auto* entries = document.get_as<toml::array>(key);
        if (entries == nullptr) continue;
        for (const auto& one : *entries) {
            Entry entry(file, std::string(key), *one.as_table());
            read(config, entry);
            entry.reject_unknown_keys();
        }
    }
    return config;
}

} // namespace

Config read_config(const std::string& file) {
    return read_document(file, [&] { return toml::parse_file(file); });
}

Config parse_config(std::string_view text, const std::string& name) {
    return read_document(name, [&] { return toml::parse(text); });
}

} // namespace rowq::cli
