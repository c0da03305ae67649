// rowq redrive: makes dead jobs due again.
#include "admin_session.hpp"
#include "bulk_run.hpp"
#include "commands/commands.hpp"
#include "dashboard/admin_json.hpp"
#include "error_variants.hpp"
#include "job_selection.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <memory>

namespace rowq::cli {

namespace {

struct RedriveCommand {
    JobSelection jobs;
    std::optional<std::string> from, to, from_step;
    BulkRun bulk;
};

void check_source_and_destination(const RedriveCommand& command, const AnyTable& table) {
    const bool has_queues = table.has(Role::queue);
    if (!has_queues && command.to)
        throw UsageError("--to: the table has no queue column; leave --to out");
    if (command.from && command.from == (has_queues ? command.to : std::string(table.name())))
        throw UsageError(fmt::format(
            "--from: {} is also the destination; name the dead-letter queue or table",
            *command.from));
}

// Given a destination, a dry run also counts the jobs of unknown origin.
void report_jobs_without_origin(
    const GlobalOptions& globals, const RedriveCommand& command, const Admin& admin,
    std::int64_t moved) {
    const auto& from = command.from.value();
    const auto left =
        admin.redrive_from(from, command.jobs.filter(), {.dry_run = true}, from + "-redriven") -
        (command.bulk.dry_run ? moved : 0);
    if (left > 0)
        print_note(
            globals,
            fmt::format(
                "skipped {} jobs that are locked or whose failure history names no "
                "queue; only if {} is a dead letter, and no queue that workers serve, pass --to for those",
                left, from));
}

void report_skipped_states(
    const GlobalOptions& globals, const RedriveCommand& command, const Admin& admin) {
    auto filter = command.jobs.filter();
    for (const JobState state : {JobState::cancelled, JobState::expired}) {
        filter.state = state;
        if (const auto skipped = admin.redrive(filter, {.dry_run = true}, command.to); skipped > 0)
            print_note(
                globals, fmt::format(
                             "skipped {0} {1} job{2}; to revive those, pass --state {1}", skipped,
                             to_string(state), skipped == 1 ? "" : "s"));
    }
}

void redrive_from_step(
    const GlobalOptions& globals, const RedriveCommand& command, const Admin& admin) {
    const bool dry_run = command.bulk.dry_run;
    for (const auto& id : command.jobs.distinct_ids()) {
        const auto forgotten =
            admin.redrive_from_step(id, command.from_step.value(), dry_run, command.from);
        if (globals.json)
            print_json(
                {{"id", dashboard::AdminJson().id(id)},
                 {"forgotten", forgotten},
                 {"dry_run", dry_run}});
        else if (!globals.quiet)
            print_line(printable(on_one_line(fmt::format(
                "job {} {}: {}", to_string(id),
                dry_run ? "would forget" : "was redriven, and has forgotten",
                fmt::join(forgotten, ", ")))));
        flush_output();
    }
}

void run(const GlobalOptions& globals, const RedriveCommand& command) {
    const JobSelection& jobs = command.jobs;
    const auto description = describe(globals);
    static_cast<void>(resolve_queue(description, jobs.queue));
    check_source_and_destination(command, description);
    if (!command.from) jobs.require_any();
    const AdminSession session(globals);
    const auto table = session.admin.info();
    if (!command.from && !table.has_dead_state)
        throw UsageError("--from is required: the table has no failed_at column or dead status, "
                         "so name its dead-letter queue or table");
    if (command.from_step) return redrive_from_step(globals, command, session.admin);
    if (!command.from) require_choice_of_variants(session.admin, jobs, JobState::dead);
    const auto filter = jobs.filter();
    const auto moved = command.bulk.run(globals, "moved", [&](const BulkOptions& options) {
        return command.from ? session.admin.redrive_from(*command.from, filter, options, command.to)
                            : session.admin.redrive(filter, options, command.to);
    });
    const auto named = std::ssize(filter.ids.list());
    const bool needs_origin = command.from && table.has_queues && !command.to;
    if (named == 0 && !globals.quiet && moved != command.bulk.limit) {
        if (needs_origin) report_jobs_without_origin(globals, command, session.admin, moved);
        if (command.from && moved == 0 && table.records_errors)
            print_note(globals, "--from takes only jobs that have failed");
        if (!command.from && !filter.state && table.records_errors)
            report_skipped_states(globals, command, session.admin);
    }
    if (moved >= named) return;
    throw std::runtime_error(fmt::format(
        "{} of {} jobs were not moved, since they are missing, not {}, running, "
        "locked or finished{}",
        named - moved, named, command.from ? "failed jobs in " + *command.from : "dead",
        needs_origin   ? ", or need --to"
        : command.from ? ""
                       : "; for a job in a dead letter, pass --from"));
}

} // namespace

void add_redrive(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<RedriveCommand>();
    auto* redrive = app.add_subcommand(
        "redrive", "Make dead jobs due now, at attempt 1; they keep their failure history");
    redrive->footer("Example:\n  rowq redrive 17 18\n  rowq redrive --search timeout --dry-run\n"
                    "  rowq redrive --from failed");
    command->jobs.add_filters(*redrive, {"dead", "cancelled", "expired"});
    redrive
        ->add_option(
            "--from", command->from,
            "Bring jobs back from this dead-letter queue (a table if there is no queue column)")
        ->excludes("--queue")
        ->excludes("--state");
    redrive->add_option(
        "--to", command->to, "The destination queue. Default: the one in which each job failed");
    command->bulk.add_options(*redrive);
    command->jobs.add_ids(*redrive);
    auto* from_step = redrive->add_option(
        "--from-step", command->from_step,
        "Run this step, and all after it, again. Name it as \"rowq show\" does");
    from_step->needs("ids")->excludes("--to");
    redrive->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
