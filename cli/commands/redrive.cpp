// rowq redrive: moves dead letters back to a queue.
#include "commands/commands.hpp"
#include "progress.hpp"

#include <rowq/clock.hpp>

#include <fmt/format.h>

#include <memory>

namespace rowq::cli {

namespace {

struct RedriveCommand {
    std::string from;
    std::string to;
    std::vector<std::string> ids;
    std::int64_t limit = detail::admin::no_limit;
};

void check_source_and_destination(
    const GlobalOptions& globals, const RedriveCommand& command, bool has_queues) {
    if (has_queues && command.to.empty())
        throw UsageError("--to is required: dead letters do not record their original queue");
    if (!has_queues && !command.to.empty())
        throw UsageError(fmt::format(
            "--to: the table has no queue column, so jobs move from table {} to {}: leave --to out",
            command.from, globals.table));
    if (command.from == (has_queues ? command.to : globals.table))
        throw UsageError(fmt::format(
            "--from: {} is also the destination; name the dead-letter queue or table",
            command.from));
}

void run(const GlobalOptions& globals, const RedriveCommand& command) {
    const detail::Table table(describe(globals));
    check_source_and_destination(globals, command, table.has(detail::Role::queue));
    const detail::admin::Redrive redrive{
        command.from, command.to, {command.ids.begin(), command.ids.end()}, command.limit};
    const auto database = open_database(globals);
    const auto moved = run_with_progress(globals, "moved", [&](const auto& progress) {
        return detail::admin::redrive(*database, table, redrive, database_time(database), progress);
    });
    const auto named = static_cast<std::int64_t>(redrive.ids.size());
    if (moved < named)
        throw std::runtime_error(fmt::format(
            "--id: {} of {} jobs were not moved, since they are not in {} or are running, "
            "locked or finished",
            named - moved, named, command.from));
}

} // namespace

void add_redrive(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<RedriveCommand>();
    auto* redrive = app.add_subcommand(
        "redrive", "Move dead letters back to a queue, due now and reset to attempt 1");
    redrive->footer(
        "Example:\n  rowq ls --state dead --dead-letter failed\n  rowq redrive --from failed --to default");
    redrive
        ->add_option(
            "--from", command->from, "The dead-letter queue (a table if there is no queue column)")
        ->required();
    redrive->add_option(
        "--to", command->to, "The destination queue; omit it if the table has no queue column");
    auto* id =
        redrive->add_option("--id", command->ids, "Only the job with this id; may be repeated")
            ->allow_extra_args(false);
    redrive
        ->add_option("--limit", command->limit, "Maximum number of jobs, in id order. Default: all")
        ->check(CLI::Range(1, 1'000'000'000))
        ->excludes(id);
    redrive->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
