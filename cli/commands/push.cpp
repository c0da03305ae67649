// rowq push: enqueues jobs from an argument or standard input.
#include "assignment.hpp"
#include "commands/commands.hpp"
#include "commands/result.hpp"
#include "job_selection.hpp"
#include "line_spool.hpp"
#include "payload_input.hpp"

#include <rowq/broker.hpp>
#include <rowq/internal/checks.hpp>
#include <rowq/internal/database.hpp>
#include <rowq/internal/input.hpp>
#include <rowq/internal/text.hpp>
#include <rowq/internal/text_publisher.hpp>
#include <rowq/json.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <memory>
#include <optional>

namespace rowq::cli {

namespace {

struct PushCommand {
    std::optional<std::string> queue;
    std::optional<std::string> route;
    std::optional<std::int64_t> priority;
    std::string delay;
    std::vector<std::string> headers;
    std::vector<std::string> columns;
    std::optional<std::string> partition_key;
    std::optional<std::string> kind;
    std::optional<std::string> at;
    std::string payload = "-";
    bool has_payload_argument = false;
    bool null_payload = false;
    bool lines = false;
    std::optional<std::string> unique;
    bool unique_lines = false;
    std::string on_conflict;
    std::string unique_window;
    bool keeps_result = false;
    PushOptions workflow; // only the options for results, dependencies and groups
    ResultOptions results;
};

std::string single_payload(const PushCommand& command) {
    return command.payload == "-" ? read_payload() : command.payload;
}

// Reads all input before the transaction begins, so that a slow producer holds no database locks
// and the transaction can be retried. With --unique-lines, moves the start of each line to `keys`.
LineSpool spool_standard_input(const PushCommand& command, std::vector<std::string>& keys) {
    constexpr std::size_t room_for_key = 256;
    if (command.payload != "-")
        throw UsageError("--lines reads standard input: leave the payload out");
    LineSpool payloads;
    auto input = Input::standard();
    while (const auto line = input.next_line(max_payload_bytes + room_for_key)) {
        std::string_view payload = *line;
        if (command.unique_lines) {
            const auto tab = payload.find('\t');
            if (tab == std::string_view::npos)
                throw UsageError(fmt::format(
                    "--unique-lines: line {} has no tab between its key and its payload, so "
                    "nothing was pushed",
                    input.line_number()));
            keys.emplace_back(payload.substr(0, tab));
            payload.remove_prefix(tab + 1);
        }
        check_payload_size(payload.size());
        payloads.append(payload);
        payloads.append("\n");
    }
    return payloads;
}

std::string id_line(const GlobalOptions& globals, const Id& id) {
    if (!globals.json) return to_string(id) + '\n';
    const auto object = nlohmann::json{{"id", id}};
    return object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + '\n';
}

std::string result_line(const GlobalOptions& globals, const PushResult& result) {
    const auto outcome = to_string(result.outcome);
    if (!globals.json) return fmt::format("{} {}\n", to_string(result.id), outcome);
    const nlohmann::json object{{"id", result.id}, {"outcome", outcome}};
    return object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + '\n';
}

// Returns whether the push is unique.
bool set_unique_options(const PushCommand& command, PushOptions& options) {
    if (!command.unique && !command.unique_lines) {
        if (command.on_conflict.empty() && command.unique_window.empty()) return false;
        throw UsageError(
            "--on-conflict and --unique-window need --unique-key KEY or --unique-lines");
    }
    if (command.on_conflict == "replace") options.on_conflict = OnConflict::replace;
    if (command.on_conflict == "follow") options.on_conflict = OnConflict::follow;
    if (!command.unique_window.empty())
        options.unique_window = parse_duration("--unique-window", command.unique_window);
    return true;
}

// A header takes precedence over the environment.
TraceContext push_trace(const PushCommand& command) {
    const bool has_header = std::ranges::any_of(
        command.headers, [](const auto& header) { return header.starts_with("traceparent="); });
    return has_header ? TraceContext() : TraceContext::from_environment();
}

PushOptions push_options(const PushCommand& command) {
    PushOptions options = command.workflow;
    if (!options.keep_result && (command.keeps_result || command.results.wait))
        options.keep_result = default_keep_result;
    if (options.run_anyway && options.after.empty() && !options.after_job_group)
        throw UsageError("--run-anyway needs --after or --after-job-group");
    options.trace = push_trace(command);
    options.priority = command.priority;
    options.kind = command.kind;
    if (command.at) options.due_at = parse_due_time("--due-at", *command.at);
    if (!command.delay.empty()) options.delay = parse_duration("--delay", command.delay);
    for (const auto& column : command.columns) {
        const auto [name, value] = split_assignment("--column", column);
        if (!options.columns.emplace(name, value).second)
            throw UsageError(fmt::format("--column: column \"{}\" is given twice", name));
    }
    if (command.headers.empty()) return options;
    nlohmann::json headers = nlohmann::json::object();
    for (const auto& header : command.headers) {
        const auto [name, value] = split_assignment("--header", header);
        headers[name] = value;
    }
    try {
        options.headers = headers.dump();
        return options;
    } catch (const nlohmann::json::exception&) {
        throw UsageError("--header: headers must be UTF-8");
    }
}

void set_partition_key(PushOptions& options, const AnyTable& table, const std::string& key) {
    if (!table.has(Role::partition_key))
        throw UsageError("--partition-key: the table's description has no partition_key column");
    if (!options.columns.emplace(table.column(Role::partition_key), key).second)
        throw UsageError("--partition-key and --column name the same column: use only one");
}

// If the queue column is also a header column, its header can take the place of --queue.
std::string push_queue(const PushCommand& command, const AnyTable& table, std::string queue) {
    if (command.queue || command.route) return queue;
    for (const auto& header : command.headers) {
        const auto [name, value] = split_assignment("--header", header);
        if (name == table.column(Role::queue) && table.is_header_column(name)) queue = value;
    }
    return queue;
}

// Without a payload column, a job is a JSON object of columns, which options can replace.
std::string single_job(const PushCommand& command, bool is_row) {
    if (command.lines || command.null_payload) return is_row ? "{}" : "";
    if (!is_row) return single_payload(command);
    const bool has_values =
        !command.columns.empty() || !command.headers.empty() || command.partition_key;
    const auto row = has_values && !command.has_payload_argument ? "" : single_payload(command);
    return row.empty() ? "{}" : row;
}

void print_pushed_ids(LineSpool& ids) try {
    for (std::size_t i = 0; i < ids.size(); ++i) print_line(ids.line(i));
    flush_output();
} catch (const std::exception& error) {
    throw std::runtime_error(fmt::format(
        "the jobs were pushed (do not push them again), but their ids were not printed: {}",
        error.what()));
}

int print_pushed_results(
    const GlobalOptions& globals, const ResultOptions& options, const WorkflowClient& client,
    const std::vector<Id>& jobs) try {
    return options.read(globals, client, jobs).print();
} catch (const std::exception& error) {
    throw std::runtime_error(fmt::format(
        "the jobs were pushed (do not push them again; the first has the id {}), but their results were not printed: {}",
        to_string(jobs.front()), error.what()));
}

void run(const GlobalOptions& globals, const PushCommand& command) {
    auto options = push_options(command);
    const bool unique = set_unique_options(command, options);
    const auto route = resolve_route(globals, command.route, command.queue);
    const AnyTable& table = route.table;
    const bool is_row = !table.has(Role::payload);
    if (command.partition_key) set_partition_key(options, table, *command.partition_key);
    std::vector<std::string> keys;
    auto lines = command.lines ? spool_standard_input(command, keys) : LineSpool();
    const auto single = single_job(command, is_row);
    const std::size_t count = command.lines ? lines.size() : 1;
    if (command.unique) keys.assign(count, *command.unique);
    const auto job = [&](std::size_t row) -> std::optional<std::string> {
        if (command.null_payload) return std::nullopt;
        return command.lines ? lines.line(row) : std::string(single);
    };

    Broker broker(without_file_creation(globals.db), broker_options(globals).clock(database_clock));
    // SQLite would otherwise fill its large page cache with the new rows.
    if (count > 1 && globals.db.starts_with("sqlite:"))
        run_sql(broker, "PRAGMA cache_size = -2048");
    const TextPublisher publisher(broker, table, push_queue(command, table, route.queue));
    LineSpool output; // printed only after the commit
    std::vector<Id> awaited;
    const bool waits = command.results.wait;
    const bool prints = !waits && (globals.json || !globals.quiet);
    blame_arguments([&] {
        if (unique) {
            const auto results = publisher.push_unique(keys, job, options);
            for (std::size_t row = 0; row < count; ++row) {
                const auto result = results.at(row);
                if (waits) awaited.push_back(result.id);
                if (prints) output.append(result_line(globals, result));
            }
        } else {
            publisher.push(count, job, options, [&](std::size_t row, const Id& id) {
                if (row == 0) output = LineSpool();
                if (row == 0) awaited.clear();
                if (waits) awaited.push_back(id);
                if (prints) output.append(id_line(globals, id));
            });
        }
    });
    print_pushed_ids(output);
    if (awaited.empty()) return;
    if (const int status = print_pushed_results(globals, command.results, {broker, table}, awaited))
        throw CLI::RuntimeError(status);
}

void add_workflow_options(CLI::App& push, PushCommand& command) {
    auto& options = command.workflow;
    push.option_defaults()->group("Results");
    push.add_flag(
        "--result", command.keeps_result, "Keep the job's result, for \"rowq result\" and --after");
    push.add_option_function<std::string>(
        "--keep-result",
        [&options](const std::string& given) {
            options.keep_result = parse_duration("--keep-result", given);
        },
        "Like --result, for this long after the job's end. Default: 24h");
    command.results.add_to(
        push, "Print the result instead of the id, and exit like \"rowq result\"");
    for (const char* name : {"--timeout", "--raw"}) push.get_option(name)->needs("--wait");
    push.option_defaults()->group("Dependencies and groups");
    push.add_option_function<std::vector<std::string>>(
            "--after",
            [&options](const auto& ids) { options.after.assign(ids.begin(), ids.end()); },
            "Run when the job with this id has succeeded; may be repeated")
        ->allow_extra_args(false);
    push.add_option(
        "--after-job-group", options.after_job_group,
        "Run when this group is closed and all its members have succeeded");
    push.add_flag("--run-anyway", options.run_anyway, "Also run if those jobs have failed");
    push.add_option(
        "--job-group", options.job_group, "Add the job to this job group, and keep its result");
}

} // namespace

void add_push(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<PushCommand>();
    auto* push = app.add_subcommand("push", "Enqueue a payload, or standard input; prints the ids");
    push->footer(
        "Example:\n  rowq push '{\"to\": \"ada@example.org\"}' --delay 5m\n  ls *.jpg | rowq push --lines --queue images\n  rowq push 42 --unique-key reindex-42 --on-conflict replace --delay 10s");
    auto* payload = push->add_option(
        "PAYLOAD", command->payload,
        "The job's payload, or a JSON object of columns if the table has no payload column; "
        "omit it or pass - to read standard input");
    auto* queue = push->add_option("--queue", command->queue, "Queue name. Default: default");
    push->add_option("--kind", command->kind, "The kind of job, which selects its handler");
    push->add_option(
            "--route", command->route, "A route name from --config, instead of --table and --queue")
        ->excludes(queue);
    push->add_option(
        "--priority", command->priority, "An integer; smaller is claimed first. Default: 0");
    push->add_option("--delay", command->delay, "Time until the job is due: 500ms, 30s, 5m, 2h");
    push->add_option("--due-at", command->at, "When the job is due, such as 2030-01-31T09:00+01:00")
        ->excludes("--delay");
    push->add_option_function<std::string>(
        "--expires",
        [command](const std::string& text) {
            command->workflow.expires = parse_duration("--expires", text);
        },
        "Start no run of the job, not even a retry, after this time from now: 10m");
    push->add_option(
            "--header", command->headers,
            "NAME=VALUE, may be repeated; workers get them as JSON in ROWQ_HEADERS")
        ->allow_extra_args(false);
    push->add_option(
            "--column", command->columns, "COLUMN=VALUE for another column, may be repeated")
        ->allow_extra_args(false);
    push->add_option(
        "--partition-key", command->partition_key, "Groups jobs for order, fairness and limits");

    auto* lines = push->add_flag(
        "--lines", command->lines, "Enqueue one job per line of standard input, atomically");
    push->add_flag("--null-payload", command->null_payload, "Enqueue a job whose payload is NULL")
        ->excludes(payload, lines);
    auto* unique = push->add_option(
        "--unique-key", command->unique,
        "A key that only one unfinished job of the queue may have; prints the id and what happened");
    push->add_flag(
            "--unique-lines", command->unique_lines,
            "Like --lines, but each line is a unique key, a tab and the payload")
        ->excludes(unique, "--null-payload");
    push->add_option(
            "--on-conflict", command->on_conflict,
            "If the key is taken: keep that job, replace it unless it runs, or follow it with one\n"
            "more job if it runs. Default: keep")
        ->check(CLI::IsMember({"keep", "replace", "follow"}));
    push->add_option(
        "--unique-window", command->unique_window,
        "Keep the key taken for this long, even after its job has finished");
    group_options(
        *push, "Timing and order",
        {"--delay", "--due-at", "--expires", "--priority", "--partition-key"});
    group_options(*push, "Other columns", {"--header", "--column", "--null-payload"});
    group_options(
        *push, "Unique jobs",
        {"--unique-key", "--unique-lines", "--on-conflict", "--unique-window"});
    add_workflow_options(*push, *command);
    for (const char* common : {"--priority", "--delay", "--wait"})
        push->get_option(common)->group(push->get_option("--queue")->get_group());
    push->callback([&globals, command, payload] {
        command->lines |= command->unique_lines;
        command->has_payload_argument = payload->count() > 0;
        run(globals, *command);
    });
}

} // namespace rowq::cli
