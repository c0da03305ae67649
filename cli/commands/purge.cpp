// rowq purge: deletes old finished jobs.
#include "commands/commands.hpp"
#include "progress.hpp"

#include <rowq/clock.hpp>

#include <fmt/format.h>

#include <memory>

namespace rowq::cli {

namespace {

struct PurgeCommand {
    std::string older_than;
    std::optional<std::string> queue;
    std::int64_t limit = detail::admin::no_limit;
};

void run(const GlobalOptions& globals, const PurgeCommand& command) {
    const auto age = parse_duration("--older-than", command.older_than);
    const auto description = describe(globals);
    const detail::Table table(description);
    if (!table.has(detail::Role::processed_at))
        throw UsageError(fmt::format(
            "cannot purge {}: no processed_at column is declared, and without one finished jobs "
            "are deleted at once; if the column exists, declare it in the --config file",
            globals.table));
    if (command.queue) static_cast<void>(resolve_queue(description, command.queue));
    const auto database = open_database(globals);
    run_with_progress(globals, "deleted", [&](const auto& progress) {
        return detail::admin::purge(
            *database, table, {database_time(database) - age, command.queue, command.limit},
            progress);
    });
}

} // namespace

void add_purge(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<PurgeCommand>();
    auto* purge = app.add_subcommand(
        "purge", "Delete old finished jobs from a table with a processed_at column");
    purge->footer("Example:\n  rowq --config rowq.toml --table email_jobs purge --older-than 168h\n"
                  "where rowq.toml names the completion time column: processed_at = \"..\"");
    purge
        ->add_option(
            "--older-than", command->older_than,
            "Minimum time since completion, by the database's clock: 500ms, 30s, 5m, 2h")
        ->required();
    purge->add_option("--queue", command->queue, "Only jobs in this queue. Default: all queues");
    purge->add_option("--limit", command->limit, "Maximum number of jobs. Default: all")
        ->check(CLI::Range(1, 1'000'000'000));
    purge->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
