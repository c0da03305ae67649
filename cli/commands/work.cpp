// The options of `rowq work`, which runs a shell command or sends an HTTP request for each job.
#include "commands/commands.hpp"
#include "commands/fairness_options.hpp"
#include "commands/work_command.hpp"
#include "listen_option.hpp"

#include <memory>
#include <string>
#include <vector>

namespace rowq::cli {

namespace {

// Adds --post, and lets it satisfy the options that need --exec. CLI11 cannot express "needs one
// of", so the caller has to check the returned options.
std::vector<const CLI::Option*> add_post_options(CLI::App& work, post::Options& options) {
    auto* exec = work.get_option("--exec");
    std::vector<const CLI::Option*> need_handler;
    for (auto* option : work.get_options()) {
        if (option->remove_needs(exec)) need_handler.push_back(option);
    }
    auto* url = work.add_option(
                        "--post", options.url,
                        "Send each job to this http or https URL instead of running a command")
                    ->excludes("--exec", "--batch");
    work.add_option(
            "--header", options.headers,
            "\"Name: value\" for each request, or @FILE with one per line; may be repeated")
        ->allow_extra_args(false)
        ->needs(url);
    work.add_option(
            "--retry-statuses", options.retry_statuses,
            "The HTTP statuses that retry a job. Default: " +
                std::string(post::default_retry_statuses))
        ->needs(url);
    work.add_option(
            "--ca-file", options.ca_file, "Trust these PEM certificates instead of the system's")
        ->needs(url);
    work.add_option(
            "--secret-file", options.secret_file,
            "Sign requests (Standard Webhooks) with the secret in this file")
        ->needs(url);
    work.add_option(
            "--secret-env", options.secret_env,
            "Sign requests with the secret in the environment variable of this name")
        ->needs(url)
        ->excludes("--secret-file");
    return need_handler;
}

} // namespace

void add_work(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<WorkCommand>();
    auto* work = app.add_subcommand(
        "work", "Run a command or send an HTTP request for each job, until stopped");
    work->footer(
        "The command gets the payload on standard input, and ROWQ_ID, ROWQ_ATTEMPT, ROWQ_QUEUE and\nROWQ_HEADERS in its environment, and TRACEPARENT if the job has a trace context.\n"
        "Exit status 0 acks the job, 65 drops it and 75 retries it immediately. Any other status, or a\nsignal, retries it with backoff.\n"
        "With --batch, standard input has one JSON object per line, with id, attempt, queue,\n"
        "headers and payload. The exit status applies to the whole batch.\n"
        "With --post, the payload is the request's body. A 2xx status acks the job; --retry-statuses and\n"
        "network errors retry it; any other status makes it dead.\n"
        "Without --exec or --post, rowq runs all subscriptions in the --config file.\n"
        "Examples:\n  rowq work --exec './resize.sh' --queue images --workers 4 --max-attempts 5\n"
        "  rowq work --post https://example.org/hook --queue urgent --queue bulk --workers 8");
    auto& options = command->options;
    auto* exec = work->add_option("--exec", options.exec, "The command, run by sh -c");
    const auto add = [work, exec](const char* name, auto& value, const char* text) {
        return work->add_option(name, value, text)->needs(exec);
    };
    const auto add_duration = [work](const char* name, auto& value, const char* text) {
        return work->add_option_function<std::string>(
            name, [name, &value](const std::string& given) { value = parse_duration(name, given); },
            text);
    };
    add("--queue", command->queues.names,
        "The queue to consume. Default: default. If repeated, the queues share the workers,\n"
        "and each is served only while those before it have no due jobs")
        ->allow_extra_args(false);
    add("--queue-weights", command->queues.weights,
        "Serve the queues in these proportions instead, such as 3,1")
        ->delimiter(',')
        ->allow_extra_args(false)
        ->check(CLI::Range(1, 1'000'000));
    add("--workers", options.workers, "Number of concurrent commands or requests. Default: 1")
        ->check(CLI::Range(1, 10'000));
    add("--batch", options.batch, "Maximum number of jobs per command run")
        ->check(CLI::Range(1, 1'000'000));
    add("--max-attempts", options.max_attempts, "Attempts before a job is dead. Default: unlimited")
        ->check(CLI::Range(1, 1'000'000));
    add("--dead-letter", options.dead_letter,
        "Move dead jobs to this queue (a table if there is no queue column)");
    add_duration(
        "--lease", options.lease,
        "Lease length: time until a crashed worker's jobs are redelivered. Default: 30s")
        ->needs(exec);
    add_duration(
        "--batch-wait", options.batch_wait, "Maximum wait for a batch to fill. Default: 0s")
        ->needs("--batch");
    add_duration(
        "--timeout", options.timeout,
        "Terminate a command or request that takes longer. Default: none, or 30s with --post")
        ->needs(exec);
    add_duration(
        "--poll-interval", options.poll_interval,
        "Poll interval while the queue is idle. Default: 1s")
        ->needs(exec);
    add_duration("--keep-done", options.keep_done, "Delete done jobs at this age. Default: never")
        ->needs(exec);
    add_duration("--keep-dead", options.keep_dead, "Delete dead jobs at this age. Default: never")
        ->needs(exec);
    add_duration(
        "--grace", command->grace,
        "How long running commands may continue after SIGINT or SIGTERM. Default: 30s");
    add("--key", command->lock_key,
        "Advisory lock key, e.g. \"account-{account}\". Default: as registered");
    work->add_flag(
            "--all-queues", options.all_queues,
            "Consume every queue of the table, each in order, up to --workers queues at a time")
        ->needs(exec);
    work->add_option_function<std::string>(
            "--order",
            [&options](const std::string& name) { options.order = parse_ordering(name); },
            "Which jobs run one after another. Default: that of the table, or else key-local")
        ->check(CLI::IsMember(
            {"none", "key-local", "key", "key-skip-dead", "key-relaxed", "queue", "queue-skip-dead",
             "queue-relaxed"}))
        ->needs(exec);
    add_fairness_options(*work, *exec, options);
    work->add_flag(
            "--row-json", options.row_json,
            "Pass all columns as JSON instead of the payload. Default: only without a payload column")
        ->needs(exec);
    work->add_flag(
        "--drain", command->drain,
        "Exit when the queue is empty, counting delayed jobs and jobs running elsewhere");
    auto* listen = work->add_option_function<std::string>(
        "--listen", [command](const std::string& text) { command->listen = listen_endpoint(text); },
        "Serve /metrics, /healthz and /readyz on HOST:PORT. Port 0 logs the chosen port");
    work->add_option_function<std::string>(
            "--backlog-refresh",
            [command](const std::string& text) {
                command->backlog_refresh.reset();
                if (text != "off")
                    command->backlog_refresh = parse_duration("--backlog-refresh", text);
            },
            "Minimum time between counts of the table's jobs for /metrics, or off. Default: 10s")
        ->needs(listen);
    work->add_option_function<std::string>(
            "--log-format",
            [command](const std::string& name) {
                command->log_format = name == "json" ? LogFormat::json : LogFormat::text;
            },
            "The format of the log on standard error. Default: text")
        ->check(CLI::IsMember({"text", "json"}));
    const auto need_handler = add_post_options(*work, options.post);
    work->callback([&globals, command, exec, need_handler] {
        command->has_handler = exec->count() > 0 || command->options.post.url;
        for (const auto* option : need_handler) {
            if (option->count() > 0 && !command->has_handler)
                throw UsageError(option->get_name() + " requires --exec or --post");
        }
        GlobalOptions with_secret = globals;
        with_secret.secret_env = command->options.post.secret_env;
        run_work(with_secret, *command);
    });
}

} // namespace rowq::cli
