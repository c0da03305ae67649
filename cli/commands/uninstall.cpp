// rowq uninstall: drops rowq's own tables.
#include "commands/setup_options.hpp"
#include "table_lookup.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace rowq::cli {

namespace {

struct UninstallCommand {
    DdlOptions ddl;
    bool dry_run = false;
    bool discard_jobs = false;
};

void report_uninstall(const GlobalOptions& globals, bool dry_run, const UninstallResult& result) {
    if (globals.json)
        return print_json(
            {{"database", database_name(globals)},
             {"dry_run", dry_run},
             {"dropped", result.dropped},
             {"kept", result.kept},
             {"losing_jobs", result.losing_jobs}});
    if (globals.quiet) return;
    if (result.dropped.empty()) print_line("rowq has no tables in " + database_name(globals));
    const auto list = [](const char* action, const std::vector<std::string>& tables) {
        for (const auto& table : tables) print_line(fmt::format("{} {}", action, printable(table)));
    };
    list(dry_run ? "would drop" : "dropped", result.dropped);
    list(dry_run ? "would keep" : "kept", result.kept);
    if (dry_run) list("needs --discard-jobs for the jobs of", result.losing_jobs);
}

void run_uninstall(const GlobalOptions& globals, const UninstallCommand& command) {
    auto existing = globals;
    existing.db = without_file_creation(globals.db);
    auto broker = command.ddl.open(existing);
    const auto result = uninstall(
        broker, {globals.table, command.ddl.lock_timeout, command.dry_run, command.discard_jobs});
    report_uninstall(globals, command.dry_run, result);
    flush_output();
}

} // namespace

void add_uninstall(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<UninstallCommand>();
    auto* subcommand = app.add_subcommand(
        "uninstall", "Drop the control tables and rowq_jobs, but no other job table");
    subcommand->footer(
        "Applies to the whole schema of --table, with its schedules, results and history.\n"
        "Example:\n  rowq uninstall --dry-run");
    subcommand->add_flag("--dry-run", command->dry_run, "List the tables, and change nothing");
    subcommand->add_flag(
        "--discard-jobs", command->discard_jobs,
        "Go ahead although rowq_jobs has jobs, or another table has waiting ones");
    command->ddl.add_lock_timeout(*subcommand);
    subcommand->callback([&globals, command] { run_uninstall(globals, *command); });
}

} // namespace rowq::cli
