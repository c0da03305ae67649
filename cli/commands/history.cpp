// rowq history lists runs and changes what is kept of them. rowq push-again repeats a finished job.
#include "admin_session.hpp"
#include "bulk_run.hpp"
#include "commands/commands.hpp"
#include "dashboard/admin_json.hpp"
#include "dashboard/job_runs.hpp"
#include "job_selection.hpp"
#include "option_values.hpp"
#include "progress_line.hpp"
#include "run_output.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <memory>

namespace rowq::cli {

namespace {

struct HistoryCommand {
    RunFilter filter;
    std::optional<std::string> id, outcomes, since, until;
    std::size_t limit = 20;
    std::string cursor;
    bool logs = false;
};

RunFilter run_filter_of(const HistoryCommand& command, const Admin& admin) {
    auto filter = command.filter;
    if (command.id) filter.job = *command.id;
    if (command.outcomes)
        filter.outcomes =
            parse_option("--outcome", dashboard::parse_run_outcomes, *command.outcomes);
    if (!command.since && !command.until) return filter;
    const auto now = admin.info().now;
    if (command.since) filter.since = parse_past_time("--since", *command.since, now);
    if (command.until) filter.until = parse_past_time("--until", *command.until, now);
    if (filter.since && filter.until && *filter.since >= *filter.until)
        throw UsageError(
            "--since must be before --until; a day stands for its start, so for all of "
            "yesterday, write --since yesterday --until today");
    return filter;
}

RunPage search_runs(const GlobalOptions& globals, const Admin& admin, RunQuery query) {
    ProgressLine line(globals);
    query.progress = [&](Timestamp time) {
        line.show("searched back to " + format_local_time(time));
        return true;
    };
    return admin.history(query);
}

std::vector<std::string> run_cells(const RunRecord& run) {
    const auto text = [](std::string_view value) {
        return value.empty() ? "-" : shortened(value, 60);
    };
    const auto span = [](auto time) { return time ? format_duration(*time) : "-"; };
    return {
        format_local_time(run.ended_at),
        to_string(run.job),
        text(run.queue),
        text(run.kind),
        run.attempt > 0 ? std::to_string(run.attempt) : "-",
        std::string(to_string(run.outcome)),
        span(run.wait_time),
        span(run.run_time),
        text(
            is_failure(run.outcome) && !run.error.empty() ? error_summary(run.error)
                                                          : run.payload.value_or(""))};
}

void print_whole_run(const RunRecord& run) {
    print_line(
        fmt::format("job {} {}", printable(on_one_line(to_string(run.job))), run_summary(run)));
    print_job_of_run(run);
    print_run_output(run);
    print_line("");
}

void print_history(
    const GlobalOptions& globals, const HistoryCommand& command, const Admin& admin) {
    constexpr std::size_t max_page = 200; // a record can have 2 MiB
    const auto filter = run_filter_of(command, admin);
    std::vector<std::vector<std::string>> cells;
    std::size_t count = 0;
    bool hides_logs = false, searched_cut_payloads = false;
    RunPage page{.next_cursor = command.cursor};
    do {
        page = search_runs(
            globals, admin, {filter, std::min(command.limit - count, max_page), page.next_cursor});
        count += page.runs.size();
        searched_cut_payloads |= page.searched_cut_payloads;
        for (const auto& one : page.runs) {
            if (globals.json) {
                print_json(dashboard::AdminJson().of(one));
            } else if (command.logs || command.id) {
                print_whole_run(one);
            } else {
                cells.push_back(run_cells(one));
                hides_logs = hides_logs || !one.log.empty();
            }
        }
    } while (count < command.limit && !page.next_cursor.empty());
    if (!cells.empty())
        print_table(
            {"ENDED", "JOB", "QUEUE", "KIND", "ATTEMPT", "OUTCOME", "WAITED", "RAN",
             "ERROR OR PAYLOAD"},
            std::move(cells));
    flush_output();
    if (count == 0)
        print_note(globals, "no run matches; " + history_extent(admin, filter.queue, page.oldest));
    if (searched_cut_payloads)
        print_note(
            globals,
            "some payloads were cut or not kept, so the search may have missed runs: see \"rowq history settings\"");
    if (hides_logs) print_note(globals, "to see what these runs have logged, add --logs");
    if (!page.next_cursor.empty())
        print_note(globals, "for older runs, repeat the command with --cursor " + page.next_cursor);
}

struct HistorySettingsCommand {
    HistorySettings changes;
    std::optional<std::string> max_age;
    bool enable = false, disable = false, reset = false;
};

void print_history_settings(const GlobalOptions& globals, const Admin& admin) {
    std::vector<std::vector<std::string>> cells;
    for (const auto& one : admin.history_settings()) {
        if (globals.json) print_json(dashboard::AdminJson::of(one));
        const bool is_table = one.queue.empty();
        cells.push_back(
            {is_table ? "(table)" : one.queue, one.enabled.value() ? "yes" : "no",
             std::to_string(one.payload_bytes.value()), std::to_string(one.log_bytes.value()),
             is_table ? format_duration(one.max_age.value()) : "-",
             is_table ? std::to_string(one.max_bytes.value()) : "-"});
    }
    if (!globals.json)
        print_table(
            {"QUEUE", "ENABLED", "PAYLOAD BYTES", "LOG BYTES", "MAX AGE", "MAX BYTES"},
            std::move(cells));
    flush_output();
}

void run_history_settings(const GlobalOptions& globals, const HistorySettingsCommand& command) {
    auto changes = command.changes;
    if (command.enable || command.disable) changes.enabled = command.enable;
    if (command.max_age)
        changes.max_age =
            std::chrono::ceil<std::chrono::seconds>(parse_duration("--max-age", *command.max_age));
    const bool sets = changes != HistorySettings{.queue = changes.queue};
    if (sets && command.reset) throw UsageError("--reset takes no other option than --queue");
    const AdminSession session(globals);
    if (command.reset) session.admin.reset_history(changes.queue);
    if (sets) session.admin.set_history(changes);
    if (globals.json || !globals.quiet || !(sets || command.reset))
        print_history_settings(globals, session.admin);
}

void add_history_settings(CLI::App& history, const GlobalOptions& globals) {
    const auto command = std::make_shared<HistorySettingsCommand>();
    auto& changes = command->changes;
    auto* parser = history.add_subcommand("settings", "Show or change what the history keeps");
    parser->footer(
        "Values that are not given stay as they are. Running workers follow within 2 s.\n"
        "Examples:\n  rowq history settings --enable --max-age 30d\n"
        "  rowq history settings --queue payments --payload-bytes 0 --log-bytes 0");
    parser->add_option("--queue", changes.queue, "Change only this queue. Default: the table");
    parser->add_flag("--enable", command->enable, "Record runs. Default for the standard table");
    parser->add_flag("--disable", command->disable, "Record nothing more")->excludes("--enable");
    parser
        ->add_option(
            "--payload-bytes", changes.payload_bytes,
            "How much of each payload to keep; 0 for none. Default: 8192")
        ->type_name(bytes_type);
    parser
        ->add_option(
            "--log-bytes", changes.log_bytes,
            "How much of the end of each log to keep; 0 for none. Default: 4096")
        ->type_name(bytes_type);
    parser->add_option("--max-age", command->max_age, "Delete older records. Default: 7d")
        ->excludes("--queue");
    parser
        ->add_option(
            "--max-bytes", changes.max_bytes,
            "The approximate bound on the size, such as 500MB. Default: 1GB")
        ->type_name(bytes_type)
        ->excludes("--queue");
    parser->add_flag(
        "--reset", command->reset,
        "Let the queue follow the table again, or the table the defaults");
    parser->callback([&globals, &history, command] {
        // Otherwise `rowq history --queue a settings --disable` would disable the whole table.
        if (!history.parse_order().empty())
            throw UsageError(
                "the settings take no filter; for one queue, write \"rowq history settings --queue NAME\"");
        blame_arguments([&] { run_history_settings(globals, *command); });
    });
}

void run_push_again(const GlobalOptions& globals, const JobSelection& jobs) {
    AdminSession session(globals);
    for (const auto& id : jobs.distinct_ids()) {
        const auto pushed = push_again(session.broker, describe(globals), id);
        if (globals.json)
            print_json(dashboard::AdminJson().of(pushed));
        else if (!globals.quiet)
            print_line(
                printable(to_string(pushed.id)) +
                (pushed.outcome == PushOutcome::duplicate ? " duplicate" : ""));
        flush_output();
    }
}

} // namespace

void add_history(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<HistoryCommand>();
    auto* parser = app.add_subcommand(
        "history", "List past runs and finished jobs with their times and logs, newest first");
    parser->footer(
        "A time is 2h, 7d, today, yesterday, 2026-11-30 or '2026-11-30 15:04', in the local time zone.\n"
        "Examples:\n  rowq history --search ada@example.org --since yesterday --logs\n"
        "  rowq history --kind invoice --outcome failures");
    parser->add_option("id", command->id, "Only the runs of this job; implies --logs");
    const auto add_filter = [&](const char* name, std::optional<std::string>& value,
                                const char* help) {
        parser->add_option(name, value, help)->group("Filters");
    };
    add_filter(
        "--search", command->filter.search,
        "Only runs with this text in the payload, error or log;\nA to Z match in either case");
    add_filter("--since", command->since, "Only runs that ended at or after this time");
    add_filter("--until", command->until, "Only runs that ended before this time");
    add_filter("--queue", command->filter.queue, "Only runs in this queue");
    add_filter("--kind", command->filter.kind, "Only runs of this kind");
    add_filter(
        "--outcome", command->outcomes,
        "Only these outcomes, such as succeeded or dead,crashed; or all failures");
    add_filter("--key", command->filter.key, "Only jobs with this partition key or unique key");
    add_filter("--host", command->filter.host, "Only runs on this host");
    parser->add_flag("--logs", command->logs, "Print each run with its payload, error and log");
    parser->add_option("--limit", command->limit, "Maximum number of runs. Default: 20")
        ->check(CLI::Range(1, 1'000'000'000));
    parser->add_option(
        "--cursor", command->cursor, "Continue after the page that printed this value");
    add_history_settings(*parser, globals);
    parser->callback([&globals, parser, command] {
        if (parser->got_subcommand("settings")) return;
        static_cast<void>(resolve_queue(describe(globals), command->filter.queue));
        const AdminSession session(globals);
        blame_arguments([&] { print_history(globals, *command, session.admin); });
    });
}

void add_push_again(CLI::App& app, const GlobalOptions& globals) {
    const auto jobs = std::make_shared<JobSelection>();
    auto* parser = app.add_subcommand(
        "push-again", "Enqueue a copy of a finished job from the history, and print its id");
    parser->footer("Example:\n  rowq push-again 17");
    parser->add_option("ids", jobs->ids, "The ids of the finished jobs")->required();
    parser->callback([&globals, jobs] { run_push_again(globals, *jobs); });
}

} // namespace rowq::cli
