// The options of `rowq work`, which runs a shell command or sends an HTTP request for each job, and
// those of `rowq relay`, which publishes it.
#include "commands/commands.hpp"
#include "commands/work_command.hpp"
#include "core/foundation/platform/memory.hpp"
#include "handlers/parsing.hpp"
#include "option_flags.hpp"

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
    "or \"drop\" to the file $ROWQ_OUTCOME. \"snooze 5m pause=key\" also pauses the job's partition key.\n"
    "With --resident, the command stays, and gets its jobs through a client of the handler protocol.\n"
    "With --post, a 2xx status completes the job; 408, 409, 429, 5xx and a missing or incomplete response\n"
    "retry it; any other status makes it dead. While rowq cannot connect, jobs wait and use no attempts.\n"
    "If a job keeps its result, that is the command's standard output, or the response's body.\n"
    "With --id, rowq exits with 0 (done), 65 (dead), 75 (will be retried), 4 (no such unfinished job),\n"
    "5 (cannot be claimed), 6 (interrupted), 7 (dropped), 8 (snoozed) or 9 (waiting).\n"
    "Examples:\n"
    "  rowq work --exec ./resize.sh --queue images --workers 4 --max-attempts 5 --backoff 10s..1h\n"
    "  rowq work --exec 'node worker.mjs' --resident --workers 8 --max-memory 500MB\n"
    "  rowq work --post https://example.org/hook --queue urgent --queue bulk --workers 8\n"
    "  rowq work --config rowq.toml --id 17";

constexpr const char* relay_footer =
    "A job is done once the message broker has confirmed it. If its message is invalid or too large, the\n"
    "job is dead. While the broker is unavailable, or a stream, queue or topic is missing, forbidden or\n"
    "full, the jobs for it wait and use no attempts.\n"
    "Without --to, rowq runs the [[relay]] entries of the --config file. Only those can set\n"
    "workers, batch, timeout, lease and other keys for tuning.\n"
    "Examples:\n"
    "  rowq relay --to nats://localhost --topic 'orders.{kind}'\n"
    "  rowq relay --to 'amqps://app@mq.example.org?exchange=events' --secret-file /run/secrets/mq\n"
    "  rowq relay --to kafka://k1,k2 --config rowq.toml --table outbox";

// Whether a flag also applies to a configuration file. All others describe --exec, --post or --to.
bool applies_to_file(const std::string& flag) {
    auto name = flag.substr(2);
    std::ranges::replace(name, '-', '_');
    for (const auto& option : declared_options()) {
        if (option.name == name)
            return option.scope == Option::Scope::worker || option.scope == Option::Scope::service;
    }
    constexpr std::array own{"queue", "kind", "drain", "id", "nowait", "dry_run"};
    return std::ranges::count(own, name) > 0;
}

void add_common_work_options(CLI::App& work, WorkCommand& command) {
    auto& handler = command.options.handler;
    work.add_option("--exec", handler.exec, "The command for each job, run by sh -c");
    work.add_option("--post", handler.post, "Send each job to this http or https URL instead")
        ->excludes("--exec");
    work.add_option(
            "--queue", command.queues,
            "The queue to consume. Default: default. If repeated, the queues\n"
            "share the workers, and earlier ones go first")
        ->allow_extra_args(false);
    work.add_option("--kind", command.kinds, "Take only jobs of this kind; may be repeated")
        ->allow_extra_args(false);
    work.add_flag(
        "--drain", command.drain,
        "Exit when all jobs have finished, even delayed and waiting ones");
    work.add_flag(
        "--dry-run", command.dry_run,
        "Check the configuration, show which rows would run and what\nis written, and exit");
}

void add_one_job_options(CLI::App& work, WorkCommand& command) {
    work.option_defaults()->group("One job");
    work.add_option("--id", command.id, "Run this job once, even if it is not due, and exit")
        ->excludes("--drain", "--dry-run");
    work.add_flag(
            "--nowait", command.nowait, "Fail instead of waiting if the job cannot be claimed")
        ->needs("--id");
}

// The flags that `work` and `relay` have in common.
void add_subscription_options(CLI::App& work, WorkCommand& command) {
    using enum Option::Scope;
    add_option_flags(work, {worker, service, subscription, batch, kind}, command.declared);
    work.get_option("--batch-wait")->needs("--batch");
    work.add_flag(
            "--all-queues", command.options.all_queues,
            "Consume every queue of the table; needs order by queue")
        ->excludes("--queue")
        ->group("Order and fairness");
    work.add_option(
            "--lock-key", command.lock_key,
            "Advisory lock key, e.g. \"account-{account}\". Default: as registered")
        ->group("Claiming");
}

void add_input_options(CLI::App& work, Config::Subscription& options) {
    work.option_defaults()->group("Input");
    work.get_option("--batch")->excludes("--post", "--kind");
    work.add_flag(
        "--row-json", options.row_json,
        "Pass all columns as JSON. Default: only without a payload column");
    work.add_flag(
        "--with-parents", options.handler.with_parents,
        "Pass a JSON object with the payload and the parents' results");
}

void add_resident_options(CLI::App& work, Config::Handler& handler) {
    work.option_defaults()->group("Resident processes");
    work.add_flag(
            "--resident", handler.resident,
            "Keep the command running, and send it one job after the other")
        ->needs("--exec")
        ->excludes("--batch", "--with-parents");
    const auto add = [&](const char* flag, const char* type, auto& member, auto parse,
                         const char* help) {
        const auto store = [&member, flag, parse](const std::string& given) {
            member = parse_option(flag, parse, given);
        };
        work.add_option_function<std::string>(flag, store, help)
            ->type_name(type)
            ->needs("--resident");
    };
    const auto parse_count = +[](std::string_view text) {
        if (const auto count = handlers::parse_number<std::size_t>(text); count > 0U) return *count;
        throw Error(ErrorCode::invalid_config, "write a whole number of at least 1");
    };
    add("--processes", "INT", handler.processes, parse_count,
        "Spread the workers over this many processes. Default: one for each");
    add("--max-jobs", "INT", handler.max_jobs, parse_count,
        "Replace a process after this many jobs. Default: never");
    add("--max-memory", "SIZE", handler.max_memory, rowq::parse_size,
        "Replace a process that uses more after a job, such as 500MB.\nDefault: never");
    add("--kill-after", "DURATION", handler.kill_after, &rowq::parse_duration,
        "Kill a process this long after asking it to stop a job. Default: 5s");
}

void add_request_options(CLI::App& work, Config::Handler& handler) {
    work.option_defaults()->group("HTTP requests");
    work.add_option(
            "--header", handler.headers,
            "\"Name: value\", or @FILE with one per line; may be repeated")
        ->allow_extra_args(false)
        ->needs("--post");
    work.add_option(
            "--success-statuses", handler.success_statuses,
            "The statuses that complete a job, such as 201,204. Any other 2xx\nretries it. Default: 2xx")
        ->needs("--post");
    work.add_option(
            "--ca-file", handler.ca_file, "Trust these PEM certificates instead of the system's")
        ->needs("--post");
    work.add_option(
            "--secret-file", handler.secret_file,
            "Sign requests (Standard Webhooks) with the secret in this file")
        ->needs("--post");
}

void add_relay_options(CLI::App& relay, WorkCommand& command) {
    auto& options = command.options;
    auto& handler = options.handler;
    relay.add_option(
        "--to", handler.to,
        "The message broker's URL: nats://, amqp:// or kafka://, or with TLS\nnats+tls://, amqps:// or kafka+tls://");
    relay.add_option(
        "--topic", handler.topic,
        "The topic, subject or routing key, with {queue}, {kind},\n{partition_key} or {COLUMN}. Default: the queue's name");
    relay
        .add_option(
            "--queue", command.queues, "The queue to relay; may be repeated. Default: default")
        ->allow_extra_args(false);
    relay.add_flag(
        "--row-json", options.row_json, "Publish all columns as JSON instead of the payload");
    relay.add_flag("--drain", command.drain, "Exit when no job is left to publish");
    relay.add_flag(
        "--dry-run", command.dry_run,
        "Validate the configuration, look for the destinations, and exit");

    relay.option_defaults()->group("Security");
    relay.add_option(
        "--secret-file", handler.secret_file,
        "A file with the password, token or NATS credentials");
    relay.add_option(
        "--secret-env", handler.secret_env, "The name of a variable with the password or token");
    relay.add_option(
        "--ca-file", handler.ca_file, "Trust these PEM certificates instead of the system's");
    relay.add_option("--cert-file", handler.cert_file, "A PEM client certificate");
    relay.add_option("--key-file", handler.key_file, "Its private key, if that has its own file");
}

// A relay is tuned in the configuration file. Some other options have a meaning of their own in it.
void adapt_for_relay(CLI::App& relay) {
    for (const char* flag : relay_tuning) {
        if (auto* option = relay.get_option_no_throw(flag)) relay.remove_option(option);
    }
    relay.get_option("--dead-letter")
        ->group("Publishing")
        ->description("Move dead jobs to this queue or table, so that their keys continue");
    relay.get_option("--lock-key")->group("Publishing");
    relay.get_option("--order")->description(
        "Which jobs run one after another. Default: that of the table,\nor else key if it has a partition key");
}

void check_work_options(const CLI::App& work, const WorkCommand& command) {
    for (const auto* option : work.parse_order()) {
        const auto name = option->get_name();
        if (!command.has_handler() && !applies_to_file(name))
            throw UsageError(name + " requires " + (command.relays ? "--to" : "--exec or --post"));
    }
    const auto& exec = command.options.handler.exec;
    if (exec && exec->find_first_not_of(" \t\n") == std::string::npos)
        throw UsageError("--exec: the command is empty");
    const auto& handler = command.options.handler;
    if (handler.ca_file && handler.post.value_or("").starts_with("http:"))
        throw UsageError("--ca-file needs TLS: start the URL with https://");
}

void run_parsed(const CLI::App& parser, const GlobalOptions& globals, WorkCommand& command) {
    check_work_options(parser, command);
    command.options.set(command.declared);
    if (const int status = run_work(globals, command)) throw CLI::RuntimeError(status);
}

} // namespace

void add_work(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<WorkCommand>();
    auto* work = app.add_subcommand(
        "work", "Run a command or send an HTTP request for each job, until stopped");
    work->footer(work_footer);
    add_common_work_options(*work, *command);
    add_subscription_options(*work, *command);
    add_one_job_options(*work, *command);
    add_input_options(*work, command->options);
    add_resident_options(*work, command->options.handler);
    add_request_options(*work, command->options.handler);
    for (const char* common : {"--max-attempts", "--timeout"})
        work->get_option(common)->group(work->get_option("--exec")->get_group());
    work->callback([&globals, command, work] { run_parsed(*work, globals, *command); });
}

void add_relay(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<WorkCommand>();
    command->relays = true;
    auto* relay = app.add_subcommand(
        "relay", "Publish each job to NATS JetStream, RabbitMQ or Kafka, until stopped");
    relay->footer(relay_footer);
    add_relay_options(*relay, *command);
    add_subscription_options(*relay, *command);
    adapt_for_relay(*relay);
    relay->callback([&globals, command, relay] {
        // Any worker thread may claim the next batch. A million events took 119 MB with glibc's 16
        // arenas for two cores, and 81 MB with two arenas.
        platform::limit_malloc_arenas(2);
        run_parsed(*relay, globals, *command);
    });
}

} // namespace rowq::cli
