// rowq pause and rowq resume: stop and restart a queue, a partition key or a whole table in every process.
#include "admin_session.hpp"
#include "commands/commands.hpp"
#include "handlers/parsing.hpp"
#include "mistakes.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>

namespace rowq::cli {

namespace {

struct PauseCommand {
    std::optional<std::string> queue; // empty: the whole table
    std::optional<std::string> partition_key;
    std::optional<std::string> duration;
};

void print_pause_state(
    const GlobalOptions& globals, const PauseCommand& command, bool paused, bool changed) {
    const auto& [queue, key, duration] = command;
    if (globals.json) {
        nlohmann::json object{{"table", globals.table}, {"paused", paused}, {"changed", changed}};
        if (queue) object["queue"] = *queue;
        if (key) object["partition_key"] = *key;
        print_json(object);
    } else if (!globals.quiet) {
        const auto target = (key ? "key " + *key + " of " : "") +
                            (queue ? "queue " + *queue : "table " + globals.table);
        const auto length = duration ? " for " + *duration : "";
        const auto text = !changed ? target + (paused ? " is paused already" : " is not paused")
                          : paused ? "paused " + target + length + "; running jobs will finish"
                                   : "resumed " + target;
        print_line(printable(on_one_line(text)));
    }
    flush_output();
}

void run_pause(const GlobalOptions& globals, const PauseCommand& command) {
    static_cast<void>(resolve_queue(describe(globals), command.queue));
    PauseOptions options{.partition_key = command.partition_key};
    if (command.duration)
        options.duration = std::chrono::ceil<std::chrono::milliseconds>(
            parse_option("--for", rowq::parse_duration, *command.duration));
    const AdminSession session(globals);
    print_pause_state(globals, command, true, session.admin.pause(command.queue, options));
    warn_if_unused(globals, session.admin, command.queue);
}

void run_resume(const GlobalOptions& globals, const PauseCommand& command) {
    static_cast<void>(resolve_queue(describe(globals), command.queue));
    const AdminSession session(globals);
    print_pause_state(
        globals, command, false, session.admin.resume(command.queue, command.partition_key));
    if (globals.quiet) return;
    if (command.partition_key) {
        const JobFilter delayed{
            .state = JobState::scheduled,
            .queue = command.queue,
            .partition_key = command.partition_key};
        if (!session.admin.list({.filter = delayed, .limit = 1}).jobs.empty())
            print_note(
                globals,
                "its snoozed and delayed jobs still wait; \"rowq retry --state scheduled\" with this key starts them now");
        return;
    }
    const auto stays = [&](const Pause& one) {
        return one.partition_key && (!command.queue || !one.queue || one.queue == command.queue);
    };
    if (std::ranges::any_of(session.admin.pauses(), stays))
        print_note(globals, "the pauses of single keys stay; \"rowq stats --keys\" lists them");
}

} // namespace

void add_pause(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<PauseCommand>();
    auto* pause = app.add_subcommand(
        "pause", "Stop all workers from starting jobs until \"rowq resume\"; running jobs finish");
    pause->footer(
        "Examples:\n  rowq pause --queue emails\n  rowq pause --partition-key acme --for 10m");
    pause->add_option("--queue", command->queue, "The queue to pause. Default: the whole table");
    pause->add_option(
        "--partition-key", command->partition_key, "Pause only the jobs with this key");
    pause->add_option("--for", command->duration, "End the pause after this time, such as 10m");
    pause->callback([&globals, command] { run_pause(globals, *command); });
}

void add_resume(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<PauseCommand>();
    auto* resume = app.add_subcommand("resume", "End a pause");
    resume->footer("Examples:\n  rowq resume --queue emails\n  rowq resume --partition-key acme");
    resume->add_option("--queue", command->queue, "The queue to resume. Default: all queues");
    resume->add_option(
        "--partition-key", command->partition_key,
        "End the pause of this key. Default: those of keys stay");
    resume->callback([&globals, command] { run_resume(globals, *command); });
}

} // namespace rowq::cli
