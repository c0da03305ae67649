// rowq purge: deletes old done or dead jobs.
#include "admin/checked_table.hpp"
#include "commands/commands.hpp"
#include "progress.hpp"
#include "sql/purge_redrive.hpp"

#include <rowq/clock.hpp>

#include <fmt/format.h>

#include <memory>

namespace rowq::cli {

namespace {

struct PurgeCommand {
    std::string older_than;
    std::string state = "done";
    std::optional<std::string> queue;
    std::int64_t limit = detail::admin::no_limit;
};

void run(const GlobalOptions& globals, const PurgeCommand& command) {
    const auto age = parse_duration("--older-than", command.older_than);
    const auto description = describe(globals);
    const auto database = open_database(globals);
    const auto table = detail::admin::checked_table(*database, detail::Table(description));
    const bool dead = command.state == "dead";
    if (dead && !table.has_dead_state())
        throw UsageError("--state dead: the table has no failed_at column or dead status");
    if (!dead && !table.keeps_done_jobs())
        throw UsageError(fmt::format(
            "cannot purge {}: no processed_at or status is declared, and without one finished jobs "
            "are deleted at once; if the column exists, declare it in the --config file",
            globals.table));
    if (command.queue) static_cast<void>(resolve_queue(description, command.queue));
    detail::admin::Purge purge{
        dead ? detail::Status::dead : detail::Status::done, {}, command.queue, command.limit};
    if (age.count() > 0) {
        if (detail::sql::age_roles(table, purge.state).empty())
            throw UsageError(fmt::format(
                "--older-than: no column tells a job's age; declare {}, locked_at or created_at, "
                "or pass --older-than 0s to delete all {} jobs",
                dead ? "failed_at" : "processed_at", command.state));
        purge.finished_until = database_time(database) - age;
    }
    run_with_progress(globals, "deleted", [&](const auto& progress) {
        return detail::admin::purge(*database, table, purge, progress);
    });
}

} // namespace

void add_purge(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<PurgeCommand>();
    auto* purge = app.add_subcommand("purge", "Delete old done jobs or, if asked, dead ones");
    purge->footer(
        "Example:\n  rowq purge --older-than 168h\n  rowq purge --state dead --older-than 720h");
    purge
        ->add_option(
            "--older-than", command->older_than,
            "Minimum time since completion, by the database's clock: 500ms, 30s, 5m, 2h")
        ->required();
    purge->add_option("--state", command->state, "The jobs to delete: done (default) or dead")
        ->check(CLI::IsMember({"done", "dead"}));
    purge->add_option("--queue", command->queue, "Only jobs in this queue. Default: all queues");
    purge->add_option("--limit", command->limit, "Maximum number of jobs. Default: all")
        ->check(CLI::Range(1, 1'000'000'000));
    purge->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
