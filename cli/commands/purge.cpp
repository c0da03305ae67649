// rowq purge: deletes old done or dead jobs.
#include "admin_session.hpp"
#include "bulk_run.hpp"
#include "commands/commands.hpp"
#include "job_selection.hpp"

#include <memory>

namespace rowq::cli {

namespace {

struct PurgeCommand {
    std::string older_than;
    JobSelection jobs;
    BulkRun bulk;
};

void run(const GlobalOptions& globals, const PurgeCommand& command) {
    const auto age = parse_duration("--older-than", command.older_than);
    static_cast<void>(resolve_queue(describe(globals), command.jobs.queue));
    const AdminSession session(globals);
    command.bulk.run(globals, "deleted", [&](const BulkOptions& options) {
        return session.admin.purge(age, command.jobs.filter(), options);
    });
}

} // namespace

void add_purge(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<PurgeCommand>();
    auto* purge = app.add_subcommand(
        "purge", "Delete old done jobs or, with --state, dead, cancelled or expired ones");
    purge->footer(
        "Example:\n  rowq purge --older-than 168h\n  rowq purge --state dead --older-than 720h");
    purge
        ->add_option(
            "--older-than", command->older_than,
            "Minimum time since completion, by the database's clock: 500ms, 30s, 5m, 2h")
        ->required();
    command->jobs.add_filters(*purge, {"done", "dead", "cancelled", "expired"});
    command->bulk.add_options(*purge);
    purge->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
