// The options of `rowq work`, which runs a shell command or sends an HTTP request for each job, and
// those of `rowq relay`, which publishes it.
#include "commands/commands.hpp"
#include "commands/work_command.hpp"
#include "parsing.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <vector>

namespace rowq::cli {

namespace {

constexpr const char* work_footer =
    "Without --exec or --post, rowq runs the subscriptions of the --config file. --table, --queue and\n"
    "--kind then select some of them.\n"
    "The command gets the payload on standard input, and ROWQ_ID, ROWQ_KIND, ROWQ_ATTEMPT, ROWQ_QUEUE\n"
    "and ROWQ_HEADERS in its environment. Exit status 0 completes the job and 65 makes it dead. Any\n"
    "other status retries it with backoff. For another outcome, write \"retry_after 5m\", \"snooze 5m\"\n"
    "or \"drop\" to the file $ROWQ_OUTCOME.\n"
    "With --post, a 2xx status completes the job; 408, 409, 429, 5xx and network errors retry it; any\n"
    "other status makes it dead.\n"
    "If a job keeps its result, that is the command's standard output, or the response's body.\n"
    "With --id, rowq exits with 0 (done), 65 (dead), 75 (will be retried), 4 (no such unfinished job),\n"
    "5 (cannot be claimed), 6 (interrupted), 7 (dropped), 8 (snoozed) or 9 (waiting).\n"
    "Examples:\n"
    "  rowq work --exec ./resize.sh --queue images --workers 4 --max-attempts 5 --backoff 10s..1h\n"
    "  rowq work --post https://example.org/hook --queue urgent --queue bulk --workers 8\n"
    "  rowq work --config rowq.toml --id 17";

constexpr const char* relay_footer =
    "A job is done once the message broker has confirmed it. If its message is invalid or too large, the\n"
    "job is dead. While the broker is unavailable, or a stream, queue or topic is missing, forbidden or\n"
    "full, the jobs for it wait and use no attempts.\n"
    "Without --to, rowq runs the [[relay]] entries of the --config file.\n"
    "Examples:\n"
    "  rowq relay --to nats://localhost --topic 'orders.{kind}'\n"
    "  rowq relay --to 'amqps://app@mq.example.org?exchange=events' --secret-file /run/secrets/mq\n"
    "  rowq relay --to kafka://k1,k2 --config rowq.toml --table outbox";

// The options that also apply to a configuration file. All others describe --exec, --post or --to.
constexpr std::array process_options{"--queue",      "--kind",   "--drain", "--check",
                                     "--id",         "--nowait", "--grace", "--listen",
                                     "--log-format", "--dry-run"};

int parse_max_attempts(const std::string& text) {
    if (text == "unlimited") return unlimited_attempts;
    const auto count = parse_number<int>(text);
    if (!count || *count < 1 || *count > 1'000'000)
        throw UsageError("--max-attempts must be from 1 to 1000000, or unlimited");
    return *count;
}

// Splits each value at the last "=", because the key may contain one.
std::map<std::string, int> parse_key_weights(const std::vector<std::string>& values) {
    std::map<std::string, int> weights;
    for (const auto& given : values) {
        if (given.empty()) continue;
        const auto equals = given.rfind('=');
        const auto weight = equals == std::string::npos
                                ? std::nullopt
                                : parse_number<int>(given.substr(equals + 1));
        if (!weight || *weight < 1)
            throw UsageError(fmt::format("--fair {}: write KEY=N, where N is at least 1", given));
        if (!weights.emplace(given.substr(0, equals), *weight).second)
            throw UsageError(fmt::format("--fair {}: this key already has a weight", given));
    }
    return weights;
}

// Unlike an option that is bound to a std::optional, this keeps an empty value.
template <class T, class Parse = std::identity>
CLI::Option* add_work_option(
    CLI::App& work, const char* name, T& value, const char* help, Parse parse = {}) {
    return work.add_option_function<std::string>(
        name, [&value, parse](const std::string& given) { value = parse(given); }, help);
}

CLI::Option* add_work_duration(
    CLI::App& work, const char* name, std::optional<std::chrono::milliseconds>& value,
    const char* help) {
    const auto parse = [name](const std::string& given) { return parse_duration(name, given); };
    return add_work_option(work, name, value, help, parse)->type_name("DURATION");
}

void add_common_work_options(CLI::App& work, WorkCommand& command) {
    auto& handler = command.options.handler;
    add_work_option(work, "--exec", handler.exec, "The command for each job, run by sh -c");
    add_work_option(work, "--post", handler.post, "Send each job to this http or https URL instead")
        ->excludes("--exec");
    work.add_option(
            "--queue", command.queues,
            "The queue to consume. Default: default. If repeated, the queues\n"
            "share the workers, and earlier ones go first")
        ->allow_extra_args(false);
    work.add_option("--kind", command.kinds, "Take only jobs of this kind; may be repeated")
        ->allow_extra_args(false);
    work.add_option(
            "--workers", command.options.workers,
            "Number of concurrent commands or requests. Default: 1")
        ->check(CLI::Range(1, 10'000));
    work.add_flag(
        "--drain", command.drain, "Exit when no job is due, running, scheduled or retrying");
    work.add_flag(
        "--check", command.check, "Validate the configuration and exit, without running jobs");
    work.add_flag(
        "--dry-run", command.dry_run,
        "Like --check, and show which rows would run and what is written");
}

void add_failure_options(CLI::App& work, Config::Subscription& options) {
    work.option_defaults()->group("Failures");
    add_work_option(
        work, "--max-attempts", options.max_attempts,
        "Attempts before a job is dead, or unlimited. Default: 25, if the\ntable can count attempts and keep dead jobs",
        parse_max_attempts);
    add_work_option(
        work, "--backoff", options.backoff,
        "MIN..MAX: the retry delay doubles from MIN up to MAX.\nDefault: 1s..1d on such a table, and otherwise 1s..5m",
        [](const std::string& given) { return parse_option("--backoff", parse_backoff, given); });
    add_work_duration(
        work, "--timeout", options.timeout,
        "Fail a job that takes longer. Default: none, or 30s with --post");
    work.add_option(
        "--dead-letter", options.dead_letter,
        "Move dead jobs to this queue (a table if there is no queue column)");
}

void add_one_job_options(CLI::App& work, WorkCommand& command) {
    work.option_defaults()->group("One job");
    add_work_option(work, "--id", command.id, "Run this job once, even if it is not due, and exit")
        ->excludes("--drain", "--check", "--dry-run");
    work.add_flag(
            "--nowait", command.nowait, "Fail instead of waiting if the job cannot be claimed")
        ->needs("--id");
}

void add_order_options(CLI::App& work, Config::Subscription& options, const char* default_order) {
    work.option_defaults()->group("Order and fairness");
    add_work_option(
        work, "--order", options.order,
        fmt::format("Which jobs run one after another. Default: {}", default_order).c_str(),
        parse_ordering)
        ->check([](const std::string& name) { return std::string(removed_ordering_hint(name)); })
        ->check(CLI::IsMember(
            {"none", "key", "key-skip-dead", "key-relaxed", "queue", "queue-skip-dead",
             "queue-relaxed"}));
    work.add_flag(
            "--all-queues", options.all_queues,
            "Consume every queue of the table; needs order by queue")
        ->excludes("--queue");
    work.add_option_function<std::vector<std::string>>(
            "--fair", [&options](const auto& values) { options.fair = parse_key_weights(values); },
            "Take jobs from the partition keys in turn. Optional values KEY=N\nlet a key start N jobs per turn")
        ->expected(0, -1);
}

void add_input_options(CLI::App& work, Config::Subscription& options) {
    work.option_defaults()->group("Input");
    work.add_option(
            "--batch", options.batch, "Pass up to this many jobs to one command, as lines of JSON")
        ->check(CLI::Range(1, 1'000'000))
        ->excludes("--post", "--kind");
    add_work_duration(
        work, "--batch-wait", options.batch_wait, "Maximum wait for a batch to fill. Default: 0s")
        ->needs("--batch");
    work.add_flag(
        "--row-json", options.row_json,
        "Pass all columns as JSON. Default: only without a payload column");
    work.add_flag(
        "--with-parents", options.handler.with_parents,
        "Pass a JSON object with the payload and the parents' results");
}

void add_request_options(CLI::App& work, Config::Handler& handler) {
    work.option_defaults()->group("HTTP requests");
    work.add_option(
            "--header", handler.headers,
            "\"Name: value\", or @FILE with one per line; may be repeated")
        ->allow_extra_args(false)
        ->needs("--post");
    add_work_option(
        work, "--ca-file", handler.ca_file, "Trust these PEM certificates instead of the system's")
        ->needs("--post");
    add_work_option(
        work, "--secret-file", handler.secret_file,
        "Sign requests (Standard Webhooks) with the secret in this file")
        ->needs("--post");
}

void add_service_options(CLI::App& work, WorkCommand& command) {
    auto& options = command.options;
    work.option_defaults()->group("Running as a service");
    add_work_option(
        work, "--listen", command.listen, "Serve /metrics, /healthz and /readyz on HOST:PORT");
    add_work_option(
        work, "--log-format", command.log_format,
        "The format of the log on standard error. Default: text",
        [](const std::string& name) { return name == "json" ? LogFormat::json : LogFormat::text; })
        ->check(CLI::IsMember({"text", "json"}));
    add_work_duration(
        work, "--grace", command.grace,
        "How long jobs may continue after SIGINT or SIGTERM. Default: 30s");
    add_work_duration(
        work, "--keep-done", options.keep_done, "Delete done jobs at this age. Default: never");
    add_work_duration(
        work, "--keep-dead", options.keep_dead, "Delete dead jobs at this age. Default: never");
    work.option_defaults()->group("Claiming");
    add_work_duration(
        work, "--lease", options.lease,
        "Time until a crashed worker's jobs are redelivered. Default: 30s");
    add_work_duration(
        work, "--poll-interval", options.poll_interval,
        "Poll interval while the queue is idle. Default: 1s");
    add_work_option(
        work, "--lock-key", command.lock_key,
        "Advisory lock key, e.g. \"account-{account}\". Default: as registered");
}

void add_relay_options(CLI::App& relay, WorkCommand& command) {
    auto& options = command.options;
    auto& handler = options.handler;
    add_work_option(
        relay, "--to", handler.to,
        "The message broker's URL: nats://, amqp:// or kafka://, or with TLS\nnats+tls://, amqps:// or kafka+tls://");
    add_work_option(
        relay, "--topic", handler.topic,
        "The topic, subject or routing key, with {queue}, {kind},\n{partition_key} or {COLUMN}. Default: the queue's name");
    relay
        .add_option(
            "--queue", command.queues, "The queue to relay; may be repeated. Default: default")
        ->allow_extra_args(false);
    relay.add_flag(
        "--row-json", options.row_json, "Publish all columns as JSON instead of the payload");
    relay.add_flag("--drain", command.drain, "Exit when no job is left to publish");
    relay.add_flag(
        "--check", command.check,
        "Validate the configuration, look for the destinations, and exit");

    relay.option_defaults()->group("Security");
    add_work_option(
        relay, "--secret-file", handler.secret_file,
        "A file with the password, token or NATS credentials");
    add_work_option(
        relay, "--secret-env", handler.secret_env,
        "The name of a variable with the password or token");
    add_work_option(
        relay, "--ca-file", handler.ca_file,
        "Trust these PEM certificates instead of the system's");
    add_work_option(relay, "--cert-file", handler.cert_file, "A PEM client certificate");
    add_work_option(
        relay, "--key-file", handler.key_file, "Its private key, if that has its own file");

    relay.option_defaults()->group("Publishing");
    relay
        .add_option(
            "--workers", options.workers,
            "Number of batches that are published at once. Default: 4")
        ->check(CLI::Range(1, 1'000));
    relay.add_option("--batch", options.batch, "Maximum number of jobs in a batch. Default: 2500")
        ->check(CLI::Range(1, 50'000));
    add_work_duration(
        relay, "--timeout", options.timeout,
        "Maximum wait for a connection or a confirm. Default: 10s");
    relay.add_flag(
        "--allow-unroutable", handler.allow_unroutable,
        "RabbitMQ: discard messages that no queue receives. Default: they wait");
    relay.add_option(
        "--dead-letter", options.dead_letter,
        "Move dead jobs to this queue or table, so that their keys continue");
}

void check_work_options(const CLI::App& work, const WorkCommand& command) {
    for (const auto* option : work.parse_order()) {
        const auto name = option->get_name();
        if (!command.has_handler() && std::ranges::count(process_options, name) == 0)
            throw UsageError(name + " requires " + (command.relays ? "--to" : "--exec or --post"));
    }
    const auto& exec = command.options.handler.exec;
    if (exec && exec->find_first_not_of(" \t\n") == std::string::npos)
        throw UsageError("--exec: the command is empty");
    const auto& handler = command.options.handler;
    if (handler.ca_file == "") throw UsageError("--ca-file: the file's name is empty");
    if (handler.ca_file && handler.post.value_or("").starts_with("http:"))
        throw UsageError("--ca-file needs TLS: start the URL with https://");
    if (command.lock_key == "") throw UsageError("--lock-key: the key is empty");
    if (command.options.timeout == std::chrono::milliseconds(0))
        throw UsageError("a timeout of 0 would fail every job: leave it out, or make it positive");
}

void run_parsed(const CLI::App& parser, const GlobalOptions& globals, WorkCommand& command) {
    check_work_options(parser, command);
    command.check |= command.dry_run;
    if (const int status = run_work(globals, command)) throw CLI::RuntimeError(status);
}

} // namespace

void add_work(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<WorkCommand>();
    auto* work = app.add_subcommand(
        "work", "Run a command or send an HTTP request for each job, until stopped");
    work->footer(work_footer);
    add_common_work_options(*work, *command);
    add_failure_options(*work, command->options);
    add_one_job_options(*work, *command);
    add_order_options(*work, command->options, "that of the table");
    add_input_options(*work, command->options);
    add_request_options(*work, command->options.handler);
    add_service_options(*work, *command);
    work->callback([&globals, command, work] { run_parsed(*work, globals, *command); });
}

void add_relay(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<WorkCommand>();
    command->relays = true;
    auto* relay = app.add_subcommand(
        "relay", "Publish each job to NATS JetStream, RabbitMQ or Kafka, until stopped");
    relay->footer(relay_footer);
    add_relay_options(*relay, *command);
    add_order_options(
        *relay, command->options, "that of the table,\nor else key if it has a partition key");
    add_service_options(*relay, *command);
    relay->callback([&globals, command, relay] { run_parsed(*relay, globals, *command); });
}

} // namespace rowq::cli
