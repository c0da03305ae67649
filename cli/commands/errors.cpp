// rowq errors: groups dead and retrying jobs by the cause of their last failure.
#include "admin_session.hpp"
#include "bulk_run.hpp"
#include "commands/commands.hpp"
#include "dashboard/admin_json.hpp"
#include "error_variants.hpp"
#include "job_selection.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <memory>

namespace rowq::cli {

namespace {

struct ErrorsCommand {
    JobSelection jobs;
    std::size_t limit = 50;
};

void print_error_groups(const std::vector<ErrorGroup>& groups, Timestamp now) {
    const auto ago = [&](std::optional<Timestamp> time) {
        return time ? format_relative_time(*time - now) : "-";
    };
    std::vector<std::vector<std::string>> cells;
    for (const auto& group : groups)
        cells.push_back(
            {group.fingerprint, group.kind.empty() ? "-" : shortened(group.kind, 60),
             to_string(group.dead), to_string(group.retrying), ago(group.first_seen),
             ago(group.last_seen), group.summary.empty() ? "-" : shortened(group.summary, 160)});
    print_table(
        {"FINGERPRINT", "KIND", "DEAD", "RETRYING", "FIRST SEEN", "LAST SEEN", "ERROR"},
        std::move(cells));
}

void run(const GlobalOptions& globals, const ErrorsCommand& command) {
    static_cast<void>(resolve_queue(describe(globals), command.jobs.queue));
    const AdminSession session(globals);
    std::vector<ErrorGroup> groups;
    blame_arguments([&] { groups = session.admin.error_groups(command.jobs.filter()); });
    const auto found = groups.size();
    if (found > command.limit) groups.resize(command.limit);
    if (globals.json) {
        for (const auto& group : groups) print_json(dashboard::AdminJson().of(group));
    } else {
        print_error_groups(groups, session.admin.info().now);
        for (const auto& group : groups) {
            if (group.variants.size() > 1) print_line("\n" + variant_lines(group));
        }
    }
    flush_output();
    if (found > command.limit)
        print_note(globals, fmt::format("to see all error groups, pass --limit {}", found));
}

} // namespace

void add_errors(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<ErrorsCommand>();
    auto* errors =
        app.add_subcommand("errors", "Group dead and retrying jobs by cause, the newest first");
    errors->footer(
        "To act on an error group, pass its --fingerprint to ls, redrive, retry or delete.\n"
        "Example:\n  rowq errors\n  rowq errors --state retrying --queue emails");
    command->jobs.add_filters(*errors, {"dead", "retrying"});
    errors->add_option("--limit", command->limit, "Maximum number of error groups. Default: 50")
        ->check(CLI::Range(1, 1'000'000'000));
    errors->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
