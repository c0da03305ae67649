#include "commands/work_subscriptions.hpp"

#include "commands/commands.hpp"
#include "connection_options.hpp"
#include "exec/shell_handler.hpp"
#include "post/post_handler.hpp"

#include <fmt/format.h>

#include <optional>
#include <span>
#include <utility>

namespace rowq::cli {

namespace {

using namespace std::chrono_literals;

std::vector<WorkSubscription> from_command_line(
    const GlobalOptions& globals, const WorkCommand& command) {
    const auto& options = command.options;
    if (!options.post.url && options.exec.find_first_not_of(" \t\n") == std::string::npos)
        throw UsageError("--exec: the command is empty");
    if (command.lock_key && command.lock_key->empty()) throw UsageError("--key: the key is empty");
    if (options.all_queues && !command.queues.names.empty())
        throw UsageError("--all-queues reads every queue: leave --queue out");
    auto description = describe(globals, command.lock_key.value_or(""));
    if (options.max_attempts && options.dead_letter.empty() &&
        !detail::TableSpec(description).has_dead_state())
        throw UsageError(
            "--max-attempts needs --dead-letter, because the table has no failed_at column or dead status");
    std::vector<WorkSubscription> subscriptions;
    for (const auto& one : command.queues.options_of_each(options)) {
        auto queue = one.all_queues ? "" : resolve_queue(description, one.queue);
        subscriptions.push_back(
            {{detail::Access::make<Table<void>>(description), std::move(queue)}, one});
    }
    return subscriptions;
}

std::vector<WorkSubscription> from_file(const GlobalOptions& globals, bool drains) {
    if (globals.config.empty())
        throw UsageError(
            "nothing to run: pass --exec, --post, or --config with a [[subscription]]");
    if (globals.table_given)
        throw UsageError(
            "--table requires --exec or --post: each [[subscription]] names its own table");
    std::vector<WorkSubscription> subscriptions;
    for (const auto& one : load_config(globals).subscriptions) {
        GlobalOptions with_table = globals;
        with_table.table = one.table;
        if (one.options.all_queues) {
            auto description = describe(with_table);
            subscriptions.push_back(
                {{detail::Access::make<Table<void>>(description), {}}, one.options});
        } else {
            subscriptions.push_back(
                {resolve_route(with_table, one.route, one.options.queue), one.options});
        }
    }
    if (subscriptions.empty() && load_config(globals).schedules.empty())
        throw UsageError(fmt::format(
            "{} has no [[subscription]] to serve: add one, or pass --exec", globals.config));
    if (subscriptions.empty() && drains)
        throw UsageError(
            "--drain needs a [[subscription]]; to only store a schedule, use \"rowq schedule add\"");
    return subscriptions;
}

// Makes the subscription deliver whole rows if it asks for them or the table has no payload.
WorkSubscription with_input_format(WorkSubscription work) {
    auto description = detail::Access::description(work.route.table);
    if (!detail::TableSpec(description).has(detail::Role::payload)) work.options.row_json = true;
    description.row_json = work.options.row_json;
    if (work.options.post.url && work.options.sql.fetch.empty())
        post::add_creation_time_header(description);
    work.route.table = detail::Access::make<Table<void>>(description);
    return work;
}

template <class Handler, class Codec>
Subscription subscribe(
    Broker& broker, const WorkSubscription& work, const Handler& handler, const Codec& codec) {
    const auto& route = work.route;
    return work.options.all_queues ? broker.subscribe(route.table, all_queues, handler, codec)
                                   : broker.subscribe(route, handler, codec);
}

Subscription subscribe(Broker& broker, const WorkSubscription& work, const ShellHandler& shell) {
    if (!work.options.batch)
        return subscribe(
            broker, work,
            [shell](const ShellHandler::Payload& payload, const Delivery& delivery) {
                return shell.run(payload, delivery);
            },
            nullptr);
    const auto run_batch = [shell](
                               std::span<const ShellHandler::Payload> payloads,
                               std::span<const Delivery> deliveries) {
        return shell.run_batch(payloads, deliveries);
    };
    return subscribe(broker, work, run_batch, Utf8Text{}).batch(*work.options.batch);
}

Subscription subscribe_to_post(
    Broker& broker, const WorkSubscription& work, const WorkCommand& command,
    const std::shared_ptr<WorkObserver>& observer) {
    const detail::TableSpec table(detail::Access::description(work.route.table));
    if (!table.has_dead_state() && work.options.dead_letter.empty())
        throw UsageError(fmt::format(
            "{} has no failed_at column or dead status to keep the jobs that the server rejects: "
            "describe one, or set --dead-letter",
            table.name()));
    const auto handler = std::make_shared<post::PostHandler>(post::PostHandler::Config{
        .options = work.options.post,
        .table = table.name(),
        .timeout = work.options.timeout,
        .grace = command.grace,
        .is_stopping = [observer] { return observer->stopping(); }});
    const auto send = [handler](const ShellHandler::Payload& payload, const Delivery& delivery) {
        return handler->run(payload ? *payload : std::string_view(), delivery);
    };
    return subscribe(broker, work, send, nullptr).on_failure(post::PostHandler::on_failure);
}

} // namespace

std::vector<WorkSubscription> work_subscriptions(
    const GlobalOptions& globals, const WorkCommand& command) {
    return command.has_handler ? from_command_line(globals, command)
                               : from_file(globals, command.drain);
}

void add_subscription(
    Broker& broker, const WorkSubscription& declared, const WorkCommand& command,
    const GlobalOptions& globals, const Watchdog& watchdog,
    const std::shared_ptr<WorkObserver>& observer) {
    const auto work = with_input_format(declared);
    const auto& options = work.options;
    if (options.timeout == 0ms)
        throw UsageError("a timeout of 0 would fail every job: leave it out, or make it positive");
    const detail::TableSpec table(detail::Access::description(work.route.table));
    const ShellHandler shell(
        watchdog, {.text = options.exec,
                   .grace = command.grace,
                   .is_stopping = [observer] { return observer->stopping(); },
                   .row_json = options.row_json,
                   .timeout = options.timeout,
                   .stdout_to_stderr = globals.json,
                   .captures_stderr = table.records_failures(),
                   .hidden_variables = secret_variables(globals)});
    auto subscription = options.post.url ? subscribe_to_post(broker, work, command, observer)
                                         : subscribe(broker, work, shell);
    subscription.workers(options.workers).drain(command.drain).sql(options.sql);
    if (options.worker_pool) subscription.workers(*options.worker_pool, options.share);
    if (options.batch_wait) subscription.batch_wait(*options.batch_wait);
    if (options.order) subscription.order(*options.order);
    if (options.fair) subscription.fair(options.key_weights);
    if (options.lease) subscription.lease(*options.lease);
    if (options.poll_interval) subscription.poll_interval(*options.poll_interval);
    if (options.keep_done) subscription.keep_done(*options.keep_done);
    if (options.keep_dead) subscription.keep_dead(*options.keep_dead);
    if (options.max_attempts) subscription.max_attempts(*options.max_attempts);
    if (!options.dead_letter.empty()) subscription.dead_letter(options.dead_letter);
}

} // namespace rowq::cli
