// rowq result prints what jobs have returned, and rowq event and rowq signal send them what they wait for.
#include "commands/result.hpp"

#include "commands/commands.hpp"
#include "job_selection.hpp"

#include <rowq/broker.hpp>
#include <rowq/internal/input.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <memory>

namespace rowq::cli {

namespace {

struct EventCommand {
    std::string name;
    std::string value;
    std::string keep;
};

std::string read_value_to_send() {
    auto value = Input::standard().bytes(max_value_bytes);
    if (value.size() > max_value_bytes)
        throw UsageError("the value exceeds 1 MiB: store it elsewhere, and send its location");
    return value;
}

void run(const GlobalOptions& globals, const EventCommand& command) {
    std::optional<std::chrono::milliseconds> keep;
    if (!command.keep.empty()) keep = parse_duration("--keep", command.keep);
    const auto value = command.value == "-" ? read_value_to_send() : command.value;
    Broker broker(without_file_creation(globals.db), broker_options(globals).clock(database_clock));
    const WorkflowClient client(broker, describe(globals));
    bool sent = false;
    blame_arguments([&] { sent = client.send_event(command.name, value, keep); });
    if (globals.json)
        print_json({{"name", command.name}, {"sent", sent}});
    else if (!globals.quiet)
        print_line(sent ? "sent" : "sent before; the first value stays");
    flush_output();
}

struct SignalCommand {
    std::string job, name, value;
};

void run(const GlobalOptions& globals, const SignalCommand& command) {
    const auto value = command.value == "-" ? read_value_to_send() : command.value;
    Broker broker(without_file_creation(globals.db), broker_options(globals).clock(database_clock));
    const WorkflowClient client(broker, describe(globals));
    blame_arguments([&] { client.send_signal(command.job, command.name, value); });
    if (globals.json)
        print_json({{"name", command.name}, {"sent", true}});
    else if (!globals.quiet)
        print_line("sent");
    flush_output();
}

} // namespace

void ResultOptions::add_to(CLI::App& command, const char* wait_help) {
    command.add_flag("--wait", wait, wait_help);
    command.add_option_function<std::string>(
        "--timeout",
        [this](const std::string& given) { timeout = parse_duration("--timeout", given); },
        "Stop waiting after this time, and exit with 75. Default: never");
    command.add_flag("--raw", raw, "Add no newlines between the values of several jobs");
}

CommandOutput ResultOptions::read(
    const GlobalOptions& globals, const WorkflowClient& client, const std::vector<Id>& jobs) const
    try {
    return result_output(
        client.results(jobs, timeout.value_or(std::chrono::years(wait ? 100 : 0))),
        globals.json ? ResultFormat::json
        : raw        ? ResultFormat::raw
                     : ResultFormat::lines);
} catch (const Error& error) {
    if (error.code() != ErrorCode::not_found) throw;
    return {job_not_found, "", fmt::format("rowq: {}\n", on_one_line(error.what()))};
}

void add_result(CLI::App& app, const GlobalOptions& globals) {
    const auto options = std::make_shared<ResultOptions>();
    const auto ids = std::make_shared<std::vector<std::string>>();
    auto* result = app.add_subcommand("result", "Print the results of jobs, or wait for them");
    result->footer(
        "rowq exits with 0 (done), 65 (dead), 75 (not ended), 4 (no result is kept), 6 (cancelled,\n"
        "expired or deleted) or 7 (dropped). Of several jobs, the first that has failed decides.\n"
        "Example:\n  rowq result 17 18 --wait --timeout 30s");
    result->add_option("ID", *ids, "Jobs that were pushed with --result or --job-group")
        ->required();
    options->add_to(*result, "Wait until all the jobs have ended. Implied by --timeout");
    result->callback([&globals, options, ids] {
        Broker broker(
            without_file_creation(globals.db), broker_options(globals).clock(database_clock));
        const WorkflowClient client(broker, describe(globals));
        exit_with(options->read(globals, client, std::vector<Id>(ids->begin(), ids->end())));
    });
}

void add_event(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<EventCommand>();
    auto* event = app.add_subcommand("event", "Store an event, and wake the jobs that wait for it");
    event->footer("Example:\n  rowq event approved:order-17 ada");
    event->add_option("NAME", command->name, "The event's name. Only its first sending counts")
        ->required();
    event->add_option(
        "VALUE", command->value, "Up to 1 MiB; - reads standard input. Default: empty");
    event->add_option(
        "--keep", command->keep,
        "How long it stays. Default: 7d, and while jobs pushed by then may run");
    event->callback([&globals, command] { run(globals, *command); });
}

void add_signal(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<SignalCommand>();
    auto* signal = app.add_subcommand("signal", "Send a message to one job");
    signal->footer("Signals queue in order, are consumed once, and last as long as their job.\n"
                   "Example:\n  rowq signal 17 review approved");
    signal->add_option("ID", command->job, "The job's id")->required();
    signal->add_option("NAME", command->name, "The signal's name")->required();
    signal->add_option(
        "VALUE", command->value, "Up to 1 MiB; - reads standard input. Default: empty");
    signal->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
