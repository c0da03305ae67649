// rowq explain: says why a job is not running, and what to do about it.
#include "admin_session.hpp"
#include "commands/commands.hpp"
#include "dashboard/admin_json.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <memory>
#include <string>

namespace rowq::cli {

namespace {

struct ExplainCommand {
    std::string id;
};

// Stored text must not start a line of its own, where it could pass for a fix.
void print_explanation_line(std::string line) {
    print_line(printable(on_one_line(std::move(line))));
}

void print_reason(const Reason& reason) {
    print_explanation_line(fmt::format("{}: {}", reason.code, reason.message));
    std::size_t width = 0;
    for (const auto& fact : reason.evidence) width = std::max(width, fact.first.size());
    for (const auto& [name, value] : reason.evidence)
        print_explanation_line(fmt::format("    {:<{}}  {}", name, width, value));
    if (!reason.fix.empty()) print_explanation_line("  -> " + reason.fix);
}

void print_explanation(const std::string& id, const Explanation& explanation) {
    auto heading = "Job " + id;
    if (const auto& job = explanation.job) {
        heading += fmt::format(": {}", to_string(job->state));
        if (!job->queue.empty()) heading += ", queue " + job->queue;
        if (!job->kind.empty()) heading += ", kind " + job->kind;
        if (job->attempt) heading += fmt::format(", attempt {}", *job->attempt);
    }
    print_explanation_line(heading);
    for (const auto& reason : explanation.reasons) {
        print_line("");
        print_reason(reason);
    }
    if (!explanation.notes.empty()) print_line("");
    for (const auto& note : explanation.notes) print_explanation_line("Note: " + note);
}

void run_explain(const GlobalOptions& globals, const ExplainCommand& command) {
    const AdminSession session(globals);
    const auto explanation = session.admin.explain(command.id);
    if (globals.json)
        print_json(dashboard::AdminJson().of(explanation));
    else
        print_explanation(command.id, explanation);
    flush_output();
}

} // namespace

void add_explain(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<ExplainCommand>();
    auto* explain =
        app.add_subcommand("explain", "Say why a job is not running, and what to do about it");
    explain->footer("Example:\n  rowq explain 17");
    explain->add_option("id", command->id, "The job's id")->required();
    explain->callback([&globals, command] { run_explain(globals, *command); });
}

} // namespace rowq::cli
