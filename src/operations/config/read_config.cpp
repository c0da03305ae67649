// The keys of the configuration file, and the rules between them that need no database.
#include "core/model/table/description.hpp"
#include "features/cron/definition.hpp"
#include "operations/config/entry.hpp"
#include "operations/config/key_depth.hpp"
#include "operations/config/options.hpp"

#include <rowq/config.hpp>
#include <rowq/internal/input.hpp>

#include <algorithm>
#include <filesystem>

namespace rowq::detail::config { namespace {

// A key that is absent keeps the inherited value.
template <class Target, class T>
void update(Target& target, std::optional<T> given) {
    if (given) target = std::move(*given);
}

std::optional<std::size_t> read_size(Entry& entry, std::string_view key, int max) {
    const auto size = entry.number(key, 1, max);
    return size ? std::optional(static_cast<std::size_t>(*size)) : std::nullopt;
}

TimeColumn read_time_column(const std::string& name, Entry& options) {
    const auto format = options.text("format").value_or("timestamp");
    if (format == "timestamp") return name;
    if (format == "whole_seconds") return whole_seconds(name);
    if (format == "epoch_seconds") return epoch_seconds(name);
    if (format == "epoch_milliseconds") return epoch_milliseconds(name);
    options.reject(
        "format", "format must be timestamp, whole_seconds, epoch_seconds or epoch_milliseconds");
}

std::optional<IdFormat> read_id_format(Entry& options) {
    const auto format = options.text("format");
    if (!format) return std::nullopt;
    if (*format == "uuid") return uuid;
    if (*format == "binary_uuid") return binary_uuid;
    options.reject("format", "the format of an id must be uuid or binary_uuid");
}

void read_role(Description& table, Role role, const std::string& name, Entry& options) {
    const auto column = is_time(role) ? read_time_column(name, options) : TimeColumn(name);
    const auto is_generated = options.flag("generated");
    if (role == Role::id) table.id_format = read_id_format(options);
    if (role == Role::attempt) update(table.first_attempt, options.number("from", 0, 1));
    if (role == Role::priority) update(table.largest_priority_first, options.flag("largest_first"));
    if (role == Role::last_error)
        table.max_error_length = options.number("max_length", 1, max_count);
    options.attempt([&] {
        add_time_column(table, role, column, is_generated.value_or(true));
        table.columns.at(table.count - 1).infers_generated = !is_generated.has_value();
        if (role == Role::unique_key) add_column(table, Role::unique_slot, "unique_slot", true);
    });
}

void read_status(Description& table, const std::string& name, Entry& options) {
    const auto pending = options.pending_values("pending");
    const auto done = options.status_value("done");
    const auto running = options.status_value("running"), dead = options.status_value("dead");
    options.require(
        pending && done,
        fmt::format(
            "status needs at least two values: status = {{ column = \"{}\", pending = .., done = .. }}",
            name));
    options.attempt([&] {
        if (pending && done) set_status(table, name, {*pending, running, *done, dead});
    });
}

void reject_open_questions(Entry& entry, const std::string& table) {
    std::string listed;
    for (const auto& [subject, text] : entry.named_texts("question"))
        listed += fmt::format(" [{}] {}", subject, text);
    if (listed.empty()) return;
    entry.reject(
        "question",
        fmt::format(
            "the description of {} has open questions; for each, uncomment an answer if one applies, and delete the question's line:{}",
            table, listed));
}

void read_columns(Description& table, Entry& entry) {
    entry.require(entry.has("id"), "a table needs an id column: id = \"..\"");
    for (const Role role :
         {Role::id, Role::queue, Role::priority, Role::due_at, Role::attempt, Role::locked_until,
          Role::processed_at, Role::partition_key, Role::headers, Role::payload, Role::locked_by,
          Role::failed_at, Role::last_error, Role::errors, Role::created_at, Role::unique_key,
          Role::kind, Role::started_at}) {
        entry.column(rowq::to_string(role), [&](const auto& name, Entry& options) {
            read_role(table, role, name, options);
        });
    }
    entry.column("finished_at", [&](const auto& name, Entry& options) {
        options.require(
            !entry.has("processed_at"), "set processed_at or finished_at, but not both");
        read_role(table, Role::processed_at, name, options);
        table.has_finished_at = true;
    });
    entry.column("locked_at", [&](const auto& name, Entry& options) {
        const auto column = read_time_column(name, options);
        const auto lease = options.duration("lease");
        update(table.keeps_locked_at, options.flag("keep_after_ack"));
        options.attempt([&] { set_locked_at(table, column, lease); });
    });
    entry.column(
        "status", [&](const auto& name, Entry& options) { read_status(table, name, options); });
    for (const auto& name : entry.texts("header_columns").value_or(std::vector<std::string>()))
        entry.attempt([&] { add_column(table, Role::header_column, name, true); });
}

CustomSql read_custom_sql(Entry& entry, CustomSql custom) {
    update(custom.where, entry.text("where"));
    update(custom.claim, entry.text("claim"));
    update(custom.fetch, entry.text("fetch"));
    update(custom.ack, entry.text("ack"));
    update(custom.drop, entry.text("drop"));
    update(custom.retry, entry.text("retry"));
    update(custom.retry_after, entry.text("retry_after"));
    update(custom.dead_letter, entry.text("dead_letter"));
    update(custom.renew, entry.text("renew"));
    update(custom.lock, entry.text("lock"));
    update(custom.unlock, entry.text("unlock"));
    return custom;
}

// An inherited key is ignored where it does not apply, but an entry's own key is a mistake there.
void check_handler_keys(Entry& entry, bool posts, bool has_resident_command) {
    for (const char* key : {"processes", "max_jobs", "max_memory", "kill_after"})
        entry.require(
            has_resident_command || !entry.has(key), fmt::format("{} needs resident = true", key));
    for (const char* key :
         {"retry_statuses", "success_statuses", "headers", "ca_file", "secret_file", "secret_env"})
        entry.require(posts || !entry.has(key), fmt::format("{} needs post", key));
}

class Reader {
public:
    Reader(const std::string& file, const std::string& folder) {
        config_.file = file;
        config_.folder = config_.defaults.handler.cwd = folder;
    }

    // Entries refer only to those that are read before them, whatever their order in the file is.
    Config read(const toml::table& document) {
        Entry root(config_.file, "", document);
        root.require(
            !document.empty(), "the file is empty; add a [[table]], [[route]] or [[subscription]]");
        read_process(root);
        root.each("table", std::bind_front(&Reader::read_table, this));
        root.each("route", std::bind_front(&Reader::read_route, this));
        root.each("worker_pool", std::bind_front(&Reader::read_worker_pool, this));
        root.section("defaults", [this](Entry& entry) {
            update(config_.defaults.table, entry.text("table"));
            read_options(entry, config_.defaults);
        });
        root.each("subscription", std::bind_front(&Reader::read_subscription, this));
        root.each("relay", std::bind_front(&Reader::read_relay, this));
        root.each("limit", std::bind_front(&Reader::read_limit, this));
        root.each("schedule", std::bind_front(&Reader::read_schedule, this));
        for (const auto& [name, workers] : pools_)
            root.require(
                is_pool_used(name),
                fmt::format(
                    "nothing uses the worker pool {0}: add worker_pool = \"{0}\" to a subscription or to [defaults]",
                    name));
        root.finish();
        return std::move(config_);
    }

private:
    struct Destination {
        std::string table, queue;
    };

    [[nodiscard]] std::string resolved(const std::string& path) const {
        return std::filesystem::path(config_.folder) / path;
    }

    [[nodiscard]] std::optional<std::string> read_path(Entry& entry, std::string_view key) const {
        const auto path = entry.text(key);
        return path ? std::optional(resolved(*path)) : std::nullopt;
    }

    [[nodiscard]] std::string resolved_url(const std::string& url) const {
        if (!url.starts_with("sqlite:") || config_.folder.empty()) return url;
        const auto path = url.substr(url.starts_with("sqlite://") ? 9 : 7);
        if (path.empty() || path.starts_with('/') || path.starts_with(":memory:")) return url;
        std::string folder;
        for (const char c : config_.folder)
            folder += c == '%' ? "%25" : c == '?' ? "%3F" : std::string(1, c);
        return fmt::format("sqlite:{}/{}", folder, path);
    }

    void read_process(Entry& root) {
        if (const auto url = root.text("db")) config_.db = resolved_url(*url);
        config_.db_env = root.text("db_env");
        root.require(!config_.db || !config_.db_env, "set db or db_env, but not both");
        if (config_.db_env && config_.db_env->find_first_of(":=$ ") != std::string::npos)
            root.reject(
                "db_env", "db_env must be the name of a variable, such as \"DATABASE_URL\"");
        config_.set(root.options(
            {Option::Scope::connection, Option::Scope::worker, Option::Scope::service}));
    }

    void read_table(Entry& entry) {
        const auto name = entry.text("name").value_or("");
        reject_open_questions(entry, name);
        Description table;
        entry.attempt([&] { set_table(table, name); });
        read_columns(table, entry);
        const auto set = [&](auto setter, const auto& value) {
            if (value) entry.attempt([&, given = *value] { setter(table, given); });
        };
        set(set_filter, entry.text("where"));
        set(set_order_by, entry.text("order_by"));
        set(set_null_queue, entry.text("null_queue"));
        set(set_lock_key, entry.text("lock_key"));
        set(set_order, entry.choice("order", Ordering::queue_relaxed));
        set(set_isolation, entry.choice("isolation", Isolation::serializable));
        entry.require(
            config_.tables.emplace(name, Access::make<Table<void>>(table)).second,
            fmt::format("table {} is described twice", name));
    }

    void read_route(Entry& entry) {
        const auto name = entry.text("name"), prefix = entry.text("prefix");
        const Config::Route route{
            name.value_or(prefix.value_or("")), prefix.has_value(),
            entry.text("table").value_or(""), entry.text("queue").value_or("")};
        entry.require(
            name.has_value() != route.is_prefix,
            "a route needs either name or prefix, but not both");
        entry.require(entry.has("table"), "a route needs a table");
        entry.require(
            !prefix || !entry.has("queue"),
            "a prefix route uses the full name as the queue: leave queue out");
        entry.attempt([&] {
            // Only the database knows the columns of a standard table, and only the name is needed.
            const auto placeholder = rowq::table(route.table).id("id").queue("queue");
            if (route.is_prefix)
                routes_.add_prefix(route.name, placeholder);
            else
                routes_.add(route.name, placeholder, route.queue);
        });
        config_.routes.push_back(route);
    }

    void read_worker_pool(Entry& entry) {
        const auto name = entry.text("name").value_or("");
        const auto workers = read_size(entry, "workers", max_workers);
        entry.require(!name.empty() && workers, "a worker pool needs a name and workers");
        entry.require(
            pools_.emplace(name, workers.value_or(1)).second,
            fmt::format("worker pool {} is described twice", name));
    }

    [[nodiscard]] bool is_pool_used(const std::string& name) const {
        const auto uses = [&](const Config::Subscription& one) {
            return one.worker_pool && one.worker_pool->name == name;
        };
        return uses(config_.defaults) || std::ranges::any_of(config_.subscriptions, uses) ||
               std::ranges::any_of(config_.relays, uses);
    }

    [[nodiscard]] Destination read_destination(Entry& entry) const {
        Destination to{
            entry.text("table").value_or(config_.defaults.table),
            entry.text("queue").value_or("default")};
        if (const auto route = entry.text("route")) {
            entry.require(
                !entry.has("table") && !entry.has("queue") && !entry.has("all_queues"),
                "route cannot be combined with table, queue or all_queues");
            entry.attempt([&, name = *route] {
                const auto found = routes_.find(name);
                to = {std::string(found.table.name()), found.queue};
            });
        }
        const auto described = config_.tables.find(to.table);
        if (described != config_.tables.end() && !AnyTable(described->second).has(Role::queue)) {
            entry.require(!entry.has("queue"), "the table has no queue column: leave queue out");
            to.queue.clear();
        }
        return to;
    }

    void read_handler(Entry& entry, Config::Handler& handler) const {
        const auto exec = entry.text("exec"), post = entry.text("post");
        entry.require(!exec || !post, "post cannot be combined with exec");
        if (exec && exec->find_first_not_of(" \t\n") == std::string::npos)
            entry.reject("exec", "the command is empty");
        if (exec || post) std::tie(handler.exec, handler.post) = std::tie(exec, post);
        for (const auto& [name, value] : entry.named_texts("env")) {
            if (name.empty() || name.find('=') != std::string::npos ||
                (name + value).find('\0') != std::string::npos)
                entry.reject("env", "a variable needs a name without \"=\", and no zero bytes");
            handler.env[name] = value;
        }
        update(handler.cwd, read_path(entry, "cwd"));
        update(handler.resident, entry.flag("resident"));
        entry.require(!post || !handler.resident || !entry.has("resident"), "resident needs exec");
        update(handler.processes, read_size(entry, "processes", max_workers));
        update(handler.max_jobs, read_size(entry, "max_jobs", max_count));
        update(handler.max_memory, entry.parsed("max_memory", parse_size));
        update(handler.kill_after, entry.duration("kill_after"));
        update(handler.headers, entry.texts("headers"));
        for (auto& header : handler.headers) {
            if (header.starts_with('@')) header = '@' + resolved(header.substr(1));
        }
        update(handler.with_parents, entry.flag("with_parents"));
        update(handler.retry_statuses, entry.text("retry_statuses"));
        update(handler.success_statuses, entry.text("success_statuses"));
        if (entry.has("ca_file") && handler.post.value_or("").starts_with("http:"))
            entry.reject("ca_file", "certificates need TLS: start the URL with https://");
        read_credentials(entry, handler);
    }

    void read_credentials(Entry& entry, Config::Handler& handler) const {
        update(handler.ca_file, read_path(entry, "ca_file"));
        const auto file = read_path(entry, "secret_file"), variable = entry.text("secret_env");
        entry.require(!file || !variable, "set secret_file or secret_env, but not both");
        if (file || variable)
            std::tie(handler.secret_file, handler.secret_env) = std::tie(file, variable);
    }

    void read_job_options(Entry& entry, Config::JobOptions& options) const {
        options.location = entry.location();
        if (!options.handler.to) read_handler(entry, options.handler);
        options.set(entry.options({Option::Scope::kind}));
    }

    // The keys that [defaults], [[subscription]] and [[relay]] have in common.
    void read_options(Entry& entry, Config::Subscription& options) const {
        read_job_options(entry, options);
        update(options.row_json, entry.flag("row_json"));
        options.set(entry.options({Option::Scope::subscription, Option::Scope::batch}));
        if (const auto name = entry.text("worker_pool")) {
            if (!pools_.contains(*name))
                entry.reject(
                    "worker_pool",
                    fmt::format("there is no [[worker_pool]] with the name \"{}\"", *name));
            options.worker_pool = WorkerPool{*name, pools_.at(*name)};
        }
        entry.require(
            !options.worker_pool || !entry.has("workers"),
            "a subscription in a worker pool has no workers of its own; to limit its share of the pool, write max_workers");
        update(options.share.max_workers, read_size(entry, "max_workers", max_workers));
        update(options.share.priority, entry.number("priority", -max_count, max_count));
        update(options.share.weight, entry.number("weight", 1, max_count));
        entry.section("sql", [&](Entry& custom) {
            options.sql = read_custom_sql(custom, options.sql.value_or(CustomSql()));
        });
    }

    void read_kinds(Entry& parent, Config::Subscription& subscription) const {
        const Config::JobOptions& inherited = subscription;
        std::set<std::string> names;
        parent.each("kind", [&](Entry& entry) {
            Config::Kind kind{inherited, entry.text("name").value_or("")};
            entry.require(entry.has("name"), "a kind needs a name");
            update(kind.aliases, entry.texts("aliases"));
            kind.on_death = entry.text("on_death");
            update(kind.on_death_queue, entry.text("on_death_queue"));
            entry.require(
                kind.on_death || !entry.has("on_death_queue"), "on_death_queue needs on_death");
            read_job_options(entry, kind);
            kind.own_options = entry.options({Option::Scope::kind});
            check_handler_keys(entry, kind.handler.post.has_value(), kind.handler.resident);
            const auto add_name = [&](const std::string& name) {
                entry.require(
                    names.insert(name).second, fmt::format("the kind \"{}\" is named twice", name));
            };
            add_name(kind.name);
            std::ranges::for_each(kind.aliases, add_name);
            subscription.kinds.push_back(std::move(kind));
        });
    }

    void read_source(Entry& entry, Config::Subscription& one) const {
        const auto to = read_destination(entry);
        update(one.all_queues, entry.flag("all_queues"));
        one.table = to.table;
        one.queue = one.all_queues ? "" : to.queue;
        read_options(entry, one);
        entry.require(
            !one.all_queues || !entry.has("queue"),
            "all_queues reads every queue: leave queue out");
        entry.require(one.batch || !entry.has("batch_wait"), "batch_wait requires batch");
        entry.require(
            one.worker_pool ||
                (!entry.has("priority") && !entry.has("weight") && !entry.has("max_workers")),
            "priority, weight and max_workers need worker_pool");
        entry.require(
            !one.worker_pool || !one.workers || one.share.max_workers,
            "the workers of [defaults] do not apply in a worker pool; write max_workers to say how many of the pool's workers this subscription may use");
    }

    // Of [defaults], only the table applies: its timeouts, attempts and secrets are meant for handlers.
    void read_relay(Entry& entry) {
        Config::Subscription one;
        one.handler.to = entry.text("to").value_or("");
        entry.require(entry.has("to"), "a relay needs a message broker: to = \"nats://HOST\"");
        one.handler.topic = entry.text("topic");
        update(one.handler.allow_unroutable, entry.flag("allow_unroutable"));
        one.handler.cert_file = read_path(entry, "cert_file");
        one.handler.key_file = read_path(entry, "key_file");
        read_credentials(entry, one.handler);
        read_source(entry, one);
        for (const auto* others : {&config_.subscriptions, &config_.relays}) {
            for (const auto& other : *others)
                entry.require(
                    other.table != one.table || other.queue != one.queue,
                    "this queue has another relay or subscription, and each job would reach only one of them: give each its own queue");
        }
        config_.relays.push_back(std::move(one));
    }

    void read_subscription(Entry& entry) {
        auto one = config_.defaults;
        read_source(entry, one);
        read_kinds(entry, one);
        const auto posts = [](const Config::JobOptions& job) { return bool(job.handler.post); };
        const auto resides = [](const Config::JobOptions& job) { return job.handler.resident; };
        check_handler_keys(
            entry, posts(one) || std::ranges::any_of(one.kinds, posts),
            resides(one) || std::ranges::any_of(one.kinds, resides));

        entry.require(
            !one.batch || !posts(one),
            "post sends one request per job, and cannot be combined with batch");
        entry.require(
            !one.batch || one.kinds.empty(),
            "a batch holds jobs of any kind: remove batch, or give each kind its own queue");

        for (const auto& other : config_.subscriptions)
            entry.require(
                other.table != one.table || other.queue != one.queue,
                "this queue has another subscription: raise its workers, or add a [[subscription.kind]] to it");
        // A default handler serves the listed kinds, and must not take those of a newer version.
        if (!one.kinds.empty() && !entry.has("exec") && !entry.has("post"))
            one.handler.exec = one.handler.post = std::nullopt;
        config_.subscriptions.push_back(std::move(one));
    }

    void read_limit(Entry& entry) {
        const auto to = read_destination(entry);
        Limit limit{
            .queue = to.queue,
            .per_partition_key = entry.flag("per_partition_key").value_or(false),
            .concurrency = entry.number("concurrency", 1, max_limit),
            .rate = entry.parsed("rate", parse_rate),
            .partition_key = entry.text("partition_key")};
        entry.require(
            !limit.partition_key || !limit.per_partition_key,
            "a limit is for each key or for one: remove per_partition_key or partition_key");
        const auto burst = entry.number("burst", 1, max_limit);
        entry.require(!burst || limit.rate, "burst needs a rate, such as rate = \"100/m\"");
        if (limit.rate) limit.rate->burst = burst;
        entry.require(limit.concurrency || limit.rate, "a limit needs concurrency, rate or both");
        for (const auto& other : config_.limits)
            entry.require(
                other.table != to.table || other.limit.queue != to.queue ||
                    other.limit.per_partition_key != limit.per_partition_key ||
                    other.limit.partition_key != limit.partition_key,
                "this limit is declared twice: put concurrency and rate in one [[limit]]");
        config_.limits.push_back({to.table, std::move(limit)});
    }

    void read_schedule(Entry& entry) {
        const auto to = read_destination(entry);
        Schedule schedule{
            .name = entry.text("name").value_or(""),
            .cron = entry.text("cron").value_or(""),
            .every = entry.duration("every"),
            .queue = to.queue,
            .kind = entry.text("kind").value_or(""),
            .payload = entry.text("payload").value_or(""),
            .priority = entry.integer("priority"),
            .headers = entry.named_texts("headers"),
            .partition_key = entry.text("partition_key"),
            .columns = entry.named_texts("columns"),
            .expires = entry.duration("expires")};
        update(schedule.time_zone, entry.text("time_zone"));
        update(schedule.missed, entry.choice("missed", MissedRuns::all));
        update(schedule.max_missed, entry.number("max_missed", 1, max_count));
        update(schedule.overlap, entry.choice("overlap", Overlap::skip));
        entry.attempt([&] { cron::check_schedule(schedule); });
        config_.schedules.push_back({to.table, std::move(schedule)});
    }

    Config config_;
    std::map<std::string, std::size_t> pools_; // the number of workers, by name
    Routes routes_;
};

// Empty for a pipe or a descriptor. Links are not followed, because the target of a mounted file
// may be in a folder that the next update removes.
std::string folder_of(const std::string& file) {
    std::error_code error;
    if (!std::filesystem::is_regular_file(file, error) || file == "/dev/stdin" ||
        file.starts_with("/dev/fd/") || file.starts_with("/proc/"))
        return {};
    return std::filesystem::absolute(file, error).parent_path();
}

Config read_document(
    const std::string& file, const std::string& folder, std::string_view text) try {
    check_key_depth(file, text);
    return Reader(file, folder).read(toml::parse(text));
} catch (const toml::parse_error& error) {
    throw Error(
        ErrorCode::invalid_config,
        fmt::format("{}: {}", location(file, error.source()), error.description()));
}

}} // namespace rowq::detail::config

namespace rowq {

Config read_config(const std::string& file) {
    const auto text = Input::file(file, "the configuration file " + file).text();
    return detail::config::read_document(file, detail::config::folder_of(file), text);
}

Config parse_config(std::string_view text, const std::string& name) {
    return detail::config::read_document(name, "", text);
}

} // namespace rowq
