// rowq cancel and rowq delete: end jobs by id, even running ones, or many jobs by filter.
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

struct CancelCommand {
    bool deletes = false, with_children = false;
    JobSelection jobs;
    BulkRun bulk;
    std::string wait = "3s";
    std::optional<std::chrono::milliseconds> older_than;
};

CancelResult predict_cancel(const CancelCommand& command, const Admin& admin, const Id& id) {
    const auto found = admin.show(id);
    if (!found) return CancelResult::not_found;
    if (command.deletes) return CancelResult::deleted;
    if (is_finished(found->job.state)) return CancelResult::finished;
    const auto table = admin.info();
    return table.has_dead_state || table.keeps_done_jobs ? CancelResult::cancelled
                                                         : CancelResult::deleted;
}

std::string cancel_sentence(const CancelCommand& command, const Id& id, CancelResult result) {
    const auto job = "job " + to_string(id);
    switch (result) {
    case CancelResult::cancelled:
    case CancelResult::deleted:
        return fmt::format(
            "{} {} {}", job, command.bulk.dry_run ? "would be" : "was", to_string(result));
    case CancelResult::requested:
        return fmt::format(
            "{} is still running or locked; it will not start again, and a worker will {} it once "
            "it is free",
            job, command.deletes ? "delete" : "cancel");
    case CancelResult::finished: return job + " has finished already";
    case CancelResult::not_found: break;
    }
    return "there is no " + job;
}

void cancel_by_id(const GlobalOptions& globals, const CancelCommand& command, const Admin& admin) {
    const auto wait = parse_duration("--timeout", command.wait);
    const auto ids = command.jobs.distinct_ids();
    std::vector<std::string> failures;
    for (const auto& id : ids) {
        const auto result = command.bulk.dry_run ? predict_cancel(command, admin, id)
                            : command.deletes    ? admin.delete_job(id, wait)
                                                 : admin.cancel(id, wait);
        const auto sentence = cancel_sentence(command, id, result);
        const bool failed = result == CancelResult::finished || result == CancelResult::not_found;
        if (failed) failures.push_back(sentence);
        if (globals.json) {
            nlohmann::json object{
                {"id", dashboard::AdminJson().id(id)}, {"result", to_string(result)}};
            if (command.bulk.dry_run) object["dry_run"] = true;
            print_json(object);
        } else if (!globals.quiet && !failed) {
            print_line(printable(on_one_line(sentence)));
        }
        flush_output();
    }
    if (!failures.empty()) throw std::runtime_error(fmt::format("{}", fmt::join(failures, "; ")));
}

void cancel_with_children(
    const GlobalOptions& globals, const CancelCommand& command, const Admin& admin) {
    for (const auto& id : command.jobs.distinct_ids()) {
        const auto counts =
            admin.cancel_with_children(id, parse_duration("--timeout", command.wait));
        if (globals.json)
            print_json(
                {{"id", dashboard::AdminJson().id(id)},
                 {"cancelled", counts.cancelled},
                 {"requested", counts.requested}});
        else if (!globals.quiet)
            print_line(printable(fmt::format(
                "job {} and its children: {} cancelled", to_string(id), counts.cancelled)));
        flush_output();
        if (counts.requested > 0)
            print_note(
                globals,
                fmt::format(
                    "{} jobs are still running or locked, and will not start again; repeat the command for "
                    "any children that they push meanwhile",
                    counts.requested));
    }
}

std::int64_t change_all(const CancelCommand& command, const Admin& admin, const BulkOptions& how) {
    const auto filter = command.jobs.filter();
    if (command.older_than) return admin.purge(*command.older_than, filter, how);
    return command.deletes ? admin.delete_all(filter, how) : admin.cancel_all(filter, how);
}

void run(const GlobalOptions& globals, const CancelCommand& command) {
    if (!command.older_than) command.jobs.require_any();
    if (const auto state = command.jobs.filter().state;
        command.older_than && state && !is_finished(*state))
        throw UsageError(
            "--older-than takes only finished jobs: use --state done, dead, cancelled or expired");
    static_cast<void>(resolve_queue(describe(globals), command.jobs.queue));
    const AdminSession session(globals);
    if (command.with_children) return cancel_with_children(globals, command, session.admin);
    if (!command.jobs.ids.empty()) return cancel_by_id(globals, command, session.admin);
    require_choice_of_variants(
        session.admin, command.jobs,
        command.deletes ? std::nullopt : std::optional(JobState::retrying));
    command.bulk.run(
        globals, command.deletes ? "deleted" : "cancelled",
        [&](const BulkOptions& options) { return change_all(command, session.admin, options); });
}

void add_cancel_options(
    CLI::App& app, const GlobalOptions& globals, bool deletes,
    const std::vector<std::string>& states) {
    const auto command = std::make_shared<CancelCommand>();
    command->deletes = deletes;
    command->jobs.add_filters(app, states);
    command->bulk.add_options(app);
    command->jobs.add_ids(app);
    app.add_option(
        "--timeout", command->wait, "With ids: how long to wait for a running job. Default: 3s");
    if (deletes)
        app.add_option_function<std::string>(
               "--older-than",
               [command](const std::string& given) {
                   command->older_than = parse_duration("--older-than", given);
               },
               "Only jobs that ended at least this long ago, such as 30d.\n"
               "Without --state, only done ones")
            ->type_name("DURATION")
            ->group("Filters")
            ->excludes("ids", "--all");
    else
        app.add_flag(
               "--with-children", command->with_children,
               "Also cancel the jobs and job groups that it has pushed or awaits")
            ->needs("ids")
            ->excludes("--dry-run");
    app.callback([&globals, command] { run(globals, *command); });
}

} // namespace

void add_cancel(CLI::App& app, const GlobalOptions& globals) {
    auto* cancel = app.add_subcommand(
        "cancel", "End jobs without running them again; given ids, stops running jobs too");
    cancel->footer(
        "Example:\n  rowq cancel 17\n  rowq cancel --queue emails --search acme --dry-run");
    add_cancel_options(
        *cancel, globals, false, {"due", "deferred", "scheduled", "retrying", "waiting"});
}

void add_delete(CLI::App& app, const GlobalOptions& globals) {
    auto* remove =
        app.add_subcommand("delete", "Delete jobs in any state; given ids, stops running jobs too");
    remove->footer("Example:\n  rowq delete 17\n  rowq delete --older-than 7d\n"
                   "  rowq delete --state dead --queue emails --dry-run");
    add_cancel_options(
        *remove, globals, true,
        {"due", "deferred", "scheduled", "retrying", "waiting", "done", "dead", "cancelled",
         "expired", "other"});
}

} // namespace rowq::cli
