// rowq pause and rowq resume: stop and restart a queue or a whole table in every process.
#include "admin_session.hpp"
#include "commands/commands.hpp"
#include "mistakes.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <memory>
#include <optional>
#include <string>

namespace rowq::cli {

namespace {

using PauseTarget = std::optional<std::string>; // a queue; empty: the whole table

void print_pause_state(
    const GlobalOptions& globals, const PauseTarget& queue, bool paused, bool changed) {
    if (globals.json) {
        nlohmann::json object{{"table", globals.table}, {"paused", paused}, {"changed", changed}};
        if (queue) object["queue"] = *queue;
        print_json(object);
    } else if (!globals.quiet) {
        const auto target = queue ? "queue " + *queue : "table " + globals.table;
        const auto text = !changed ? target + (paused ? " is paused already" : " is not paused")
                          : paused ? "paused " + target + "; running jobs will finish"
                                   : "resumed " + target;
        print_line(printable(on_one_line(text)));
    }
    flush_output();
}

void run_pause(const GlobalOptions& globals, const PauseTarget& queue) {
    static_cast<void>(resolve_queue(describe(globals), queue));
    const AdminSession session(globals);
    print_pause_state(globals, queue, true, session.admin.pause(queue));
    warn_if_unused(globals, session.admin, queue);
}

void run_resume(const GlobalOptions& globals, const PauseTarget& queue) {
    static_cast<void>(resolve_queue(describe(globals), queue));
    const AdminSession session(globals);
    print_pause_state(globals, queue, false, session.admin.resume(queue));
}

} // namespace

void add_pause(CLI::App& app, const GlobalOptions& globals) {
    const auto queue = std::make_shared<PauseTarget>();
    auto* pause = app.add_subcommand(
        "pause", "Stop all workers from starting jobs until \"rowq resume\"; running jobs finish");
    pause->footer("Example:\n  rowq pause --queue emails");
    pause->add_option("--queue", *queue, "The queue to pause. Default: the whole table");
    pause->callback([&globals, queue] { run_pause(globals, *queue); });
}

void add_resume(CLI::App& app, const GlobalOptions& globals) {
    const auto queue = std::make_shared<PauseTarget>();
    auto* resume = app.add_subcommand("resume", "End a pause");
    resume->footer("Example:\n  rowq resume --queue emails");
    resume->add_option("--queue", *queue, "The queue to resume. Default: every pause of the table");
    resume->callback([&globals, queue] { run_resume(globals, *queue); });
}

} // namespace rowq::cli
