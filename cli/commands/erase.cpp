// rowq erase: deletes jobs with all that rowq stores about them.
#include "admin_session.hpp"
#include "bulk_run.hpp"
#include "commands/commands.hpp"
#include "dashboard/admin_json.hpp"
#include "job_selection.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <memory>

namespace rowq::cli {

namespace {

struct EraseCommand {
    JobSelection jobs;
    EraseQuery query;
};

void print_erasure(const GlobalOptions& globals, const EraseReport& report, bool dry_run) {
    if (globals.json) {
        auto object = dashboard::AdminJson().of(report);
        if (dry_run) object["dry_run"] = true;
        return print_json(object);
    }
    if (globals.quiet) return;
    const auto print_job = [&](const Id& id, const std::string& what) {
        print_line(fmt::format(
            "job {} {}{}", printable(on_one_line(to_string(id))), dry_run ? "would be " : "",
            what));
    };
    for (const auto& id : report.erased) print_job(id, "erased");
    for (const auto& job : report.skipped) print_job(job.id, "skipped, because " + job.reason);
    for (const auto& place : report.remaining) print_line(printable(on_one_line(place)));
    if (report.erased.empty() && report.skipped.empty()) print_note(globals, "no job matches");
    for (const auto& note : report.notes) print_note(globals, note);
}

void run_erase(const GlobalOptions& globals, const EraseCommand& command) {
    auto query = command.query;
    query.ids = command.jobs.filter().ids;
    const AdminSession session(globals);
    EraseReport report;
    blame_arguments([&] { report = session.admin.erase(query); });
    print_erasure(globals, report, query.dry_run);
    flush_output();
    if (!(report.skipped.empty() && report.remaining.empty()) && !query.dry_run)
        throw std::runtime_error(
            "something was skipped or remains, so the erasure is not complete");
}

} // namespace

void add_erase(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<EraseCommand>();
    auto* parser = app.add_subcommand(
        "erase", "Delete jobs together with their runs, logs, results, steps and signals");
    parser->footer(
        "Example:\n  rowq erase --search ada@example.org --dry-run\n  rowq erase --key customer-17");
    parser->add_option("ids", command->jobs.ids, "The ids of the jobs");
    parser->add_option(
        "--key", command->query.key,
        "The jobs with this partition key or unique key; Python stores the latter as KIND:KEY");
    parser->add_option(
        "--search", command->query.search,
        "The jobs with this text in the payload; A to Z match in either case");
    parser->add_flag("--dry-run", command->query.dry_run, "Only say what would be erased");
    parser->callback([&globals, command] { run_erase(globals, *command); });
}

} // namespace rowq::cli
