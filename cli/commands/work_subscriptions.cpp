#include "commands/work_subscriptions.hpp"

#include "commands/work_residents.hpp"
#include "connection_options.hpp"
#include "handlers/exec/shell_handler.hpp"
#include "handlers/post/post_handler.hpp"
#include "handlers/result_json.hpp"
#include "table_lookup.hpp"

#include <rowq/admin.hpp>
#include <rowq/internal/database.hpp>
#include <rowq/internal/worker_limit.hpp>

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <thread>
#include <utility>

namespace rowq::cli {

namespace {

using handlers::resident::without_timeout;
using JobHandler = std::function<Outcome(const handlers::ShellHandler::Payload&, const Delivery&)>;

bool has_handler(const Config::JobOptions& options) {
    return options.handler.exec || options.handler.post;
}

// Leaves only the handlers for these kinds and their aliases, and the subscriptions that have one.
void select_kinds(std::vector<WorkSubscription>& all, const std::vector<std::string>& names) {
    std::set<std::string> unhandled(names.begin(), names.end());
    for (auto& [table, options] : all) {
        std::vector<Config::Kind> selected;
        std::set<std::string> covered;
        for (const auto& name : names) {
            auto kind = options.kind(name);
            if (!has_handler(kind) || options.batch || !table.has(Role::kind)) continue;
            unhandled.erase(name);
            if (!covered.insert(name).second) continue;
            covered.insert(kind.aliases.begin(), kind.aliases.end());
            selected.push_back(std::move(kind));
        }
        options.kinds = std::move(selected);
        options.handler = {};
    }
    if (!unhandled.empty())
        throw UsageError(fmt::format(
            "--kind {}: nothing handles this kind; check its spelling. It needs a table with a kind column, and a command or URL without batch",
            *unhandled.begin()));
    std::erase_if(all, [](const auto& work) { return work.options.kinds.empty(); });
}

// Empty if the job cannot be read. Broker::run_job() then says why.
std::optional<std::string> queue_of_job(
    Broker& broker, const AnyTable& table, const std::string& id, bool nowait) {
    const Admin admin(broker, table);
    for (;; std::this_thread::sleep_for(std::chrono::milliseconds(250))) {
        const auto found = admin.explain(id); // waits briefly for a locked table
        if (found.job && !found.job->queue.empty()) return found.job->queue;
        if (found.job || nowait || found.reasons.front().code != "table_locked")
            return std::nullopt;
    }
}

// Several queues of `rowq work` share one worker pool, by priority in their order.
std::vector<WorkSubscription> from_command_line(
    Broker& broker, const GlobalOptions& globals, const WorkCommand& command) {
    WorkSubscription work{describe(globals, command.lock_key.value_or("")), command.options};
    auto& options = work.options;
    if (options.order && orders_by_queue(*options.order) &&
        work.table.claim() == ClaimStrategy::advisory)
        throw UsageError(
            "--order: a lock key and order by queue exclude each other; put the queue column into the key");
    if (options.all_queues && !orders_by_queue(options.order.value_or(work.table.order())))
        throw UsageError(
            "--all-queues needs order by queue: add --order queue or queue-relaxed, or else repeat --queue");
    // The limit of the job's own workers is unknown here, and a trial must not kill the job.
    if (command.id && !options.max_attempts) options.max_attempts = unlimited_attempts;
    if (options.all_queues) return {work};
    if (command.queues.empty()) {
        const bool looks_up = command.id && work.table.has(Role::queue);
        options.queue = resolve_queue(
            work.table, looks_up ? queue_of_job(broker, work.table, *command.id, command.nowait)
                                 : std::nullopt);
        return {work};
    }
    if (command.queues.size() > 1 && !command.relays)
        options.worker_pool = WorkerPool{"main", options.workers.value_or(1)};
    std::vector<WorkSubscription> all;
    for (const auto& queue : command.queues) {
        if (std::ranges::count(command.queues, queue) > 1)
            throw UsageError(fmt::format("--queue: {} is given twice", queue));
        options.queue = resolve_queue(work.table, queue);
        options.share.priority = static_cast<int>(all.size());
        all.push_back(work);
    }
    return all;
}

std::vector<WorkSubscription> from_file(const GlobalOptions& globals, const WorkCommand& command) {
    const char* const entry = command.relays ? "[[relay]]" : "[[subscription]]";
    if (globals.config.empty())
        throw UsageError(fmt::format(
            "nothing to run: pass {}, or --config with a {}",
            command.relays ? "--to" : "--exec, --post", entry));
    const auto& config = load_config(globals);
    std::vector<WorkSubscription> all;
    for (const auto& one : command.relays ? config.relays : config.subscriptions) {
        if (globals.table_given && one.table != globals.table) continue;
        if (!command.queues.empty() && std::ranges::count(command.queues, one.queue) == 0) continue;
        if (command.id && !all.empty() && all.front().options.table != one.table)
            throw UsageError("--id: the subscriptions read several tables; name one with --table");
        all.push_back({configured_table(globals, one.table), one});
    }
    if (all.empty() && globals.table_given && command.queues.empty())
        throw UsageError(fmt::format(
            "--table {}: {} has no {} to this table", globals.table, config.file, entry));
    for (const auto& queue : command.queues) {
        if (std::ranges::none_of(all, [&](const auto& one) { return one.options.queue == queue; }))
            throw UsageError(
                fmt::format("--queue {}: {} has no {} to this queue", queue, config.file, entry));
    }
    if (all.empty() && command.relays)
        throw UsageError(config.file + " has no [[relay]]: add one, or pass --to");
    if (all.empty() && (config.schedules.empty() || command.id))
        throw UsageError(fmt::format(
            "{} has no [[subscription]] to serve: add one, or pass --exec", config.file));
    if (all.empty() && command.drain)
        throw UsageError(
            "--drain needs a [[subscription]]; to only store a schedule, use \"rowq schedule add\"");
    return all;
}

// Requests get the creation time as a header of the job. It then counts towards the idempotency key,
// and tells apart equal jobs with a reused id or from different databases.
Table<void> table_to_read(const WorkSubscription& work) {
    auto table = work.table.to_table();
    if (work.options.row_json) table = table.row_json();
    const bool posts = std::ranges::any_of(
        all_job_options(work.options), [](const auto& one) { return bool(one.handler.post); });
    const bool fetches = work.options.sql && !work.options.sql->fetch.empty();
    const auto created_at = work.table.column(Role::created_at);
    if (!posts || fetches || created_at.empty() || work.table.is_header_column(created_at))
        return table;
    return table.implicit_header_column(created_at);
}

// A command that calls rowq must find the same files from its own working directory.
void pass_on_locations(const GlobalOptions& globals, handlers::Command& command) {
    if (globals.config.starts_with("/dev/fd/"))
        return; // it can read neither that file nor its `db`
    if (std::filesystem::is_regular_file(globals.config))
        command.environment["ROWQ_CONFIG"] = std::filesystem::absolute(globals.config).string();
    const auto file = database_info(globals.db).file;
    if (command.cwd.empty() || file.empty()) return;
    std::string url = "sqlite:";
    for (const char c : file) url += c == '%' ? "%25" : c == '?' ? "%3F" : std::string(1, c);
    command.environment["ROWQ_DB"] =
        url + globals.db.substr(std::min(globals.db.find('?'), globals.db.size()));
}

handlers::ShellHandler shell_handler(
    const WorkSubscription& work, const Config::JobOptions& options, const HandlerContext& context,
    std::shared_ptr<handlers::resident::JobTable> table) {
    auto command = command_of(options, context.globals);
    command.timeout = options.timeout;
    if (context.globals.log_format == LogFormat::json) command.json_line = LogLine();
    return {
        context.watchdog,
        context.calls,
        {std::move(command), context.grace, context.is_stopping, std::move(table),
         work.options.row_json, options.handler.with_parents}};
}

// A URL and the certificates to trust there. Both are empty for a command.
using EndpointKey = std::pair<std::optional<std::string>, std::optional<std::string>>;

EndpointKey endpoint_key(const Config::JobOptions& options) {
    if (options.handler.exec) return {};
    return {options.handler.post, options.handler.ca_file};
}

// The endpoints and resident commands of one subscription. While all its jobs need one that is down, its claims stop
// and leave the backlog untouched. Otherwise the claims go on, for the sake of the other kinds.
class Endpoints {
public:
    Endpoints(const Config::Subscription& subscription, const Residents& residents) {
        std::set<EndpointKey> keys;
        std::set<const handlers::resident::Supervisor*> supervisors;
        const auto handlers = all_job_options(subscription);
        for (const auto& one : handlers) {
            keys.insert(endpoint_key(one));
            if (is_resident(one) && supervisors.insert(&residents.of(one)).second)
                problems_.push_back(residents.of(one).problem_reader());
        }
        stops_claims_ =
            keys.size() == 1 && (supervisors.empty() || std::ranges::all_of(handlers, is_resident));
        for (const auto& one : handlers) try {
                if (!one.handler.exec && !all_.contains(endpoint_key(one)))
                    all_[endpoint_key(one)] = std::make_shared<handlers::post::Reachability>(
                        one.handler.post.value(), one.handler.ca_file, stops_claims_);
            } catch (const UsageError& error) {
                reject_options(one, error.what());
            }
        for (const auto& [key, endpoint] : all_)
            problems_.emplace_back([one = endpoint] { return one->problem(); });
    }

    [[nodiscard]] const std::shared_ptr<handlers::post::Reachability>& of(
        const Config::JobOptions& options) const {
        return all_.at(endpoint_key(options));
    }

    Subscription report_to(Subscription subscription) const {
        if (problems_.empty()) return subscription;
        subscription.destination_error([readers = problems_] {
            std::string text;
            for (const auto& read : readers) {
                if (const auto problem = read(); !problem.empty())
                    text += (text.empty() ? "" : "; ") + problem;
            }
            return text;
        });
        if (!stops_claims_) return subscription;
        const auto check = [readers = problems_] {
            std::string problem;
            if (std::ranges::none_of(
                    readers, [&](const auto& read) { return (problem = read()).empty(); }))
                throw Error(ErrorCode::connect, problem);
        };
        return subscription.readiness_check(check, /*while_idle=*/false);
    }

private:
    std::map<EndpointKey, std::shared_ptr<handlers::post::Reachability>> all_;
    std::vector<std::function<std::string()>> problems_;
    bool stops_claims_ = false;
};

JobHandler command_or_endpoint(
    const WorkSubscription& work, const Config::JobOptions& options, const HandlerContext& context,
    const Endpoints& endpoints, const std::shared_ptr<handlers::resident::JobTable>& table) try {
    if (options.handler.exec)
        return [shell = shell_handler(work, options, context, table)](
                   const auto& payload, const auto& job) { return shell.run(payload, job); };
    const auto endpoint =
        std::make_shared<handlers::post::PostHandler>(handlers::post::PostHandler::Config{
            .options = options.handler,
            .table = std::string(work.table.name()),
            .timeout = options.timeout,
            .grace = context.grace,
            .is_stopping = context.is_stopping,
            .reachability = endpoints.of(options)});
    return [endpoint](const auto& payload, const auto& job) {
        return endpoint->run(payload ? *payload : std::string_view(), job);
    };
} catch (const UsageError& error) {
    reject_options(options, error.what());
}

JobHandler job_handler(
    const WorkSubscription& work, const Config::JobOptions& options, const HandlerContext& context,
    const Endpoints& endpoints, const std::shared_ptr<handlers::resident::JobTable>& table) {
    auto handler = command_or_endpoint(work, options, context, endpoints, table);
    if (!options.handler.with_parents) return handler;
    return [handler, is_row = work.options.row_json](
               const handlers::ShellHandler::Payload& payload, const Delivery& job) {
        const auto own = !payload ? R"("payload":null)"
                         : is_row ? R"("row":)" + *payload
                                  : handlers::bytes_json_member("payload", *payload);
        return handler(fmt::format("{{{},{}}}", own, handlers::parents_json_member(job)), job);
    };
}

} // namespace

std::vector<Config::JobOptions> all_job_options(const Config::Subscription& subscription) {
    std::vector<Config::JobOptions> all(subscription.kinds.begin(), subscription.kinds.end());
    if (has_handler(subscription) || all.empty()) all.push_back(subscription);
    return all;
}

void check_job_options(const WorkSubscription& work, const Config::JobOptions& options) {
    const auto& handler = options.handler;
    if (!has_handler(options))
        reject_options(
            options,
            fmt::format(
                R"(a {} needs the command that it runs, or a URL: exec = ".." or post = "..")",
                work.options.kinds.empty() ? "subscription" : "kind"));
    if (handler.exec && !handler.cwd.empty() && access((handler.cwd + "/.").c_str(), X_OK) != 0)
        reject_options(
            options, fmt::format("cwd: {} is not a folder that this user can enter", handler.cwd));
    if (is_resident(options) && (work.options.batch || handler.with_parents))
        reject_options(
            options,
            "a resident process takes one job at a time, and asks for its parents: remove batch and with_parents");
    if (work.table.has_dead_state() || !work.options.dead_letter.empty()) return;
    if (!handler.post && options.max_attempts.value_or(unlimited_attempts) == unlimited_attempts)
        return;
    reject_options(
        options,
        fmt::format(
            "{} has no failed_at column or dead status to keep the jobs that {}: describe one, or set {}",
            work.table.name(), handler.post ? "the server rejects" : "use up their attempts",
            options.location.empty() ? "--dead-letter" : "dead_letter"));
}

handlers::Command command_of(const Config::JobOptions& options, const GlobalOptions& globals) {
    handlers::Command command;
    command.shell_text = options.handler.exec.value();
    command.cwd = options.handler.cwd;
    command.stdout_to_stderr = globals.json;
    pass_on_locations(globals, command);
    for (const auto& name : secret_variables(globals)) command.environment[name].reset();
    for (const auto& [name, value] : options.handler.env) command.environment[name] = value;
    return command;
}

void reject_options(const Config::JobOptions& options, const std::string& problem) {
    if (options.location.empty()) throw UsageError(problem);
    throw std::runtime_error(options.location + ": " + problem);
}

AnyTable configured_table(GlobalOptions globals, const std::string& name) {
    globals.table = name;
    return describe(globals);
}

std::vector<WorkSubscription> work_subscriptions(
    Broker& broker, const GlobalOptions& globals, const WorkCommand& command) {
    // A description can be tried before there is a handler for its jobs.
    if (command.dry_run && !command.relays && !command.has_handler() &&
        (globals.config.empty() || load_config(globals).subscriptions.empty())) {
        WorkCommand trial = command;
        trial.options.handler.exec = "false";
        if (!globals.config.empty()) // a constraint of the table may call for this limit
            trial.options.max_attempts = load_config(globals).defaults.max_attempts;
        return work_subscriptions(broker, globals, trial);
    }
    auto all = command.has_handler() ? from_command_line(broker, globals, command)
                                     : from_file(globals, command);
    if (!command.kinds.empty()) select_kinds(all, command.kinds);
    return all;
}

Subscription add_subscription(
    Broker& broker, const WorkSubscription& given, const HandlerContext& context,
    const Residents& residents) {
    const auto limit = residents.limit_of(given);
    auto work = given;
    auto& options = work.options;
    for (const auto& one : all_job_options(options)) check_job_options(work, one);
    if (!work.table.has(Role::payload)) options.row_json = true;
    const Endpoints endpoints(options, residents);
    const auto jobs = std::make_shared<handlers::resident::JobTable>(broker, work.table);
    const auto handler_of = [&](const Config::JobOptions& one,
                                const std::string& kind) -> JobHandler {
        if (!is_resident(one)) return job_handler(work, one, context, endpoints, jobs);
        return residents.of(one).workers->handler(kind, one, jobs, limit);
    };
    const auto subscribe = [&, table = table_to_read(work)](const auto& handler, auto codec) {
        const auto added = without_timeout(options).apply_to(
            options.all_queues ? broker.subscribe(table, all_queues, handler, codec)
                               : broker.subscribe(table, options.queue, handler, codec));
        if (limit) limit->apply_to(worker_limit_of(broker, added));
        return endpoints.report_to(added);
    };
    if (options.batch) {
        const auto run_batch = [shell = shell_handler(work, options, context, jobs)](
                                   std::span<const handlers::ShellHandler::Payload> payloads,
                                   std::span<const Delivery> deliveries) {
            return shell.run_batch(payloads, deliveries);
        };
        return subscribe(run_batch, handlers::Utf8Text{});
    }
    if (options.kinds.empty()) return subscribe(handler_of(options, ""), nullptr);
    Kinds kinds;
    for (const auto& kind : options.kinds)
        without_timeout(kind).apply_to(kinds.add(kind.name, handler_of(kind, kind.name)));
    if (has_handler(options)) kinds.otherwise(handler_of(options, ""));
    return subscribe(kinds, nullptr);
}

void check_programs(const WorkSubscription& work) {
    for (const auto& options : all_job_options(work.options)) {
        auto text = options.handler.exec.value_or("");
        text.erase(0, text.find_first_not_of(" \t\n"));
        const auto word = text.substr(0, text.find_first_of(" \t\n;|&<>"));
        const bool is_plain_path = word.find('/') != std::string::npos &&
                                   word.find_first_of("$`'\"\\=~*?[({#") == std::string::npos;
        const auto program = std::filesystem::path(options.handler.cwd) / word;
        if (!is_plain_path) continue;
        if (access(program.c_str(), X_OK) != 0 || std::filesystem::is_directory(program))
            reject_options(
                options,
                program.lexically_normal().string() +
                    " is missing or not executable: check the command's path, and its permissions (chmod +x)");
    }
}

} // namespace rowq::cli
