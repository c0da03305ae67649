// rowq redrive: makes dead jobs due again.
#include "admin/checked_table.hpp"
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
    std::optional<std::string> queue;
    std::vector<std::string> ids;
    std::int64_t limit = detail::admin::no_limit;
};

void check_source_and_destination(
    const GlobalOptions& globals, const RedriveCommand& command, const detail::Table& table) {
    const bool has_queues = table.has(detail::Role::queue);
    if (command.from.empty()) {
        if (!table.has_dead_state())
            throw UsageError(
                "--from is required: the table has no failed_at column or dead status, "
                "so name its dead-letter queue or table");
        if (!has_queues && !command.to.empty())
            throw UsageError("--to: the table has no queue column; leave --to out");
        return;
    }
    if (has_queues && command.to.empty())
        throw UsageError("--to is required with --from: name the queue that the jobs return to");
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
    const auto description = describe(globals);
    const auto database = open_database(globals);
    const auto table = detail::admin::checked_table(*database, detail::Table(description));
    check_source_and_destination(globals, command, table);
    if (command.queue) static_cast<void>(resolve_queue(description, command.queue));
    const detail::admin::Redrive redrive{
        command.from,
        command.to,
        command.queue,
        {command.ids.begin(), command.ids.end()},
        command.limit};
    const auto moved = run_with_progress(globals, "moved", [&](const auto& progress) {
        return detail::admin::redrive(*database, table, redrive, database_time(database), progress);
    });
    const auto named = static_cast<std::int64_t>(redrive.ids.size());
    if (moved < named)
        throw std::runtime_error(fmt::format(
            "--id: {} of {} jobs were not moved, since they are not {} or are running, "
            "locked or finished",
            named - moved, named, command.from.empty() ? "dead" : "in " + command.from));
}

} // namespace

void add_redrive(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<RedriveCommand>();
    auto* redrive = app.add_subcommand(
        "redrive", "Make dead jobs due now, at attempt 1; they keep their failure history");
    redrive->footer(
        "Example:\n  rowq ls --state dead\n  rowq redrive\n  rowq redrive --from failed --to default");
    redrive
        ->add_option(
            "--from", command->from, "The dead-letter queue (a table if there is no queue column)")
        ->check([](const std::string& name) {
            return std::string(name.empty() ? "the name is empty" : "");
        });
    redrive
        ->add_option(
            "--queue", command->queue, "Only the dead jobs of this queue. Default: all queues")
        ->excludes("--from");
    redrive->add_option(
        "--to", command->to, "The destination queue. Default without --from: each job's own");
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
