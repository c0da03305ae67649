// rowq retry and rowq move: change when and where queued jobs run.
#include "admin_session.hpp"
#include "bulk_run.hpp"
#include "commands/commands.hpp"
#include "error_variants.hpp"
#include "job_selection.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <memory>

namespace rowq::cli {

namespace {

struct RetryCommand {
    JobSelection jobs;
    BulkRun bulk;
};

// Says why a job that is neither retrying nor scheduled cannot be retried.
std::string retry_obstacle(
    const std::string& table, const Id& id, const std::optional<JobDetails>& found) {
    const auto name = shell_word(to_string(id));
    const auto command = [&](std::string_view verb) {
        return fmt::format(
            "rowq {}{} {}", verb, table == "rowq_jobs" ? "" : " --table " + shell_word(table),
            shell_operand(to_string(id)));
    };
    if (!found)
        return fmt::format(
            "there is no job {}; if it has finished, use \"{}\", and for a queue, --queue", name,
            command("push-again"));
    switch (found->job.state) {
    case JobState::due:
        return fmt::format("job {} is due already; see \"{}\"", name, command("explain"));
    case JobState::deferred:
        return fmt::format("job {} waits for its unique key; see \"{}\"", name, command("explain"));
    case JobState::waiting:
        return fmt::format(
            "job {} is waiting, and must not run before its wait has ended; see \"{}\"", name,
            command("explain"));
    case JobState::dead:
    case JobState::cancelled:
    case JobState::expired:
        return fmt::format(
            "job {} is {}; use \"{}\"", name, to_string(found->job.state), command("redrive"));
    case JobState::other: return fmt::format("job {} has a status that rowq does not know", name);
    default: return fmt::format("job {} is {}", name, to_string(found->job.state));
    }
}

void run(const GlobalOptions& globals, const RetryCommand& command) {
    command.jobs.require_any();
    static_cast<void>(resolve_queue(describe(globals), command.jobs.queue));
    const AdminSession session(globals);
    require_choice_of_variants(session.admin, command.jobs, JobState::retrying);
    const auto filter = command.jobs.filter();
    // Looks first, because a worker may take a job as soon as it is due.
    std::int64_t due = 0;
    for (const auto& id : filter.ids.list()) {
        const auto found = session.admin.show(id);
        if (found &&
            (found->job.state == JobState::retrying || found->job.state == JobState::scheduled))
            continue;
        if (found && found->job.state == JobState::waiting &&
            session.admin.retry_now({.ids = {id}}, {.dry_run = true}) > 0)
            continue; // it sleeps
        if (found && found->job.state == JobState::due) ++due;
        print_note(globals, retry_obstacle(globals.table, id, found));
    }
    const auto retried = command.bulk.run(globals, "retried", [&](const BulkOptions& options) {
        return session.admin.retry_now(filter, options);
    });
    if (filter.ids.is_any() && !filter.state && retried == 0)
        print_note(
            globals,
            "no retrying job matches; for scheduled jobs, pass --state scheduled, and for dead jobs, use \"rowq redrive\" with the same filters");
    if (const auto named = std::ssize(filter.ids.list()); retried + due < named)
        throw std::runtime_error(fmt::format(
            "{} of {} jobs were not retried, since they are locked, or neither retrying, scheduled nor sleeping",
            named - retried - due, named));
}

struct MoveCommand {
    JobSelection jobs;
    std::string to;
    BulkRun bulk;
};

void run(const GlobalOptions& globals, const MoveCommand& command) {
    command.jobs.require_any();
    const AdminSession session(globals);
    require_choice_of_variants(session.admin, command.jobs, JobState::retrying);
    const auto filter = command.jobs.filter();
    const auto moved = command.bulk.run(globals, "moved", [&](const BulkOptions& options) {
        return session.admin.move(filter, command.to, options);
    });
    if (const auto named = std::ssize(filter.ids.list()); moved < named)
        throw std::runtime_error(fmt::format(
            "{} of {} jobs were not moved, since they are missing, running, locked, finished or in that queue already",
            named - moved, named));
}

} // namespace

void add_retry(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<RetryCommand>();
    auto* retry =
        app.add_subcommand("retry", "Make retrying jobs due now; for dead jobs, see redrive");
    retry->footer(
        "Scheduled jobs stay as they are, unless you pass their ids or --state scheduled.\n"
        "Passing the id of a job that sleeps between its steps ends that sleep.\n"
        "Example:\n  rowq retry 17 18\n  rowq retry --queue emails --dry-run");
    command->jobs.add_filters(*retry, {"retrying", "scheduled"});
    command->bulk.add_options(*retry);
    command->jobs.add_ids(*retry);
    retry->callback([&globals, command] { run(globals, *command); });
}

void add_move(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<MoveCommand>();
    auto* parser =
        app.add_subcommand("move", "Move queued jobs to another queue; for dead jobs, see redrive");
    parser->footer(
        "The jobs keep their due times and attempts. Running jobs stay where they are.\n"
        "Example:\n  rowq move --queue emials --to emails\n  rowq move --kind report --to slow");
    parser->add_option("--to", command->to, "The destination queue")->required();
    command->jobs.add_filters(*parser, {"due", "deferred", "scheduled", "retrying", "waiting"});
    command->bulk.add_options(*parser);
    command->jobs.add_ids(*parser);
    parser->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
